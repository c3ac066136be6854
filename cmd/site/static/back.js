// Goes back to an earlier moment: the worker repeats the run from its beginning, with the inputs until that moment.
import { START } from './clock.js';
import { $, isolatePlates, make, makeVerbatim } from './page/dom.js';
import { clock } from './page/words.js';

const ACTIONS = { lose: 'lose', hold: 'hold back', release: 'release' };

/** Lists the moments to which the viewer can go back: the one that the picture shows, and the one before each input. */
export function listMoments(page) {
  const { past } = page.stream, list = $('#moments ol');
  const addButton = (row, text, scenario) => Object.assign(make('button', 'key', row), {
    textContent: text,
    onclick() {
      $('#moments').hidePopover();
      page.visit.keepRun();
      page.stream.open(scenario);
    },
  });
  const addMoment = (text, until) => {
    const row = make('li', '', list);
    makeVerbatim('code', '', row).textContent = `${clock(START + until / 1000)}  ${isolatePlates(text)}`;
    addButton(row, 'Go back', { ...past, until, inputs: past.inputs.filter(input => input.at <= until) });
    return row;
  };
  list.replaceChildren();
  const shown = Math.floor((page.history.scale.time(page.position) - START) * 1000);
  if (page.mode !== 'live') addMoment('the moment shown in the picture', Math.max(1, Math.min(shown, past.until)));
  for (const input of past.inputs.toReversed()) {
    const { kind, at, node, line, about, slide } = input, { command } = page.show.slides.find(s => s.number === slide) ?? {};
    if (kind === 'next' && !command) continue;
    const row = addMoment('before ' + (kind === 'command' ? `${node}> ${line}` : command ?? `you ${ACTIONS[kind]}: ${about}`), at - 1);
    // Without this input, the nodes send other messages. So the later actions on messages have no meaning any more.
    const inputs = past.inputs.filter(other => other.at < at || other !== input && !ACTIONS[other.kind]);
    if (kind !== 'next') addButton(row, 'Repeat without it', { ...past, inputs });
  }
  $('#moments p').hidden = list.children.length > 0;
}
