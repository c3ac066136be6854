// The selected node, and the buttons. Each button shows the command that does the same.
import { findActions } from './actions.js';
import { $, isolatePlates, make, makeVerbatim, setText } from './dom.js';
import { setNameLabel } from './namelabel.js';

export class Controls {
  constructor(page) {
    this.page = page;
    this.chosen = page.info.node; // the node that the viewer has selected
    this.turn = 0; // the number of clicks on the buttons
    this.closedVerdict = null;
    $('#pause').onclick = () => page.togglePause();
    $('#live').onclick = () => page.goLive();
    $('#nearer').onclick = () => page.zoomBy(1.4);
    $('#farther').onclick = () => page.zoomBy(1 / 1.4);
  }

  select(name) {
    this.chosen = name;
    this.page.isDirty = true;
  }

  /** The node that the viewer has selected: at first the one that serves the page or, in a demo, the first node. */
  get selected() {
    const { names } = this.page.rows;
    return names.includes(this.chosen) ? this.chosen : names[0] ?? '';
  }

  /** The node whose prompt runs the commands: the selected one or, if it cannot answer, another one. */
  get speaker() {
    const answers = name => this.page.history.nodes.get(name)?.now.state === 'up';
    return answers(this.selected) ? this.selected : this.page.rows.names.find(answers) ?? this.selected;
  }

  render() {
    const { page, selected, speaker, turn } = this;
    if (selected) this.renderActions(findActions(page.history, { selected, speaker, turn, info: page.info }));
    setText($('#pause'), page.isPaused ? 'Play' : 'Pause');
    setText($('#live'), page.stream.isLive ? 'Live' : 'Latest');
    $('#live').setAttribute('aria-pressed', page.mode === 'live');
    this.renderVerdict();
  }

  renderActions(actions) {
    const bar = $('#actions'), key = JSON.stringify(actions);
    if (this.shown === key) return;
    this.shown = key;
    while (bar.children.length < actions.length) {
      const button = make('button', '', bar);
      make('b', '', button);
      makeVerbatim('code', '', button);
    }
    actions.forEach(({ label, node, line, plate, isOff }, i) => {
      const button = bar.children[i];
      setNameLabel(button.querySelector('b'), label, this.page.rows.names);
      setText(button.querySelector('code'), isolatePlates(line));
      button.setAttribute('aria-disabled', !!isOff); // a disabled button would lose the focus
      button.onclick = ({ detail }) => {
        const isDoubleClick = detail === 2 || detail > 2 && plate === this.sentPlate; // further clicks may hurry on to other plates
        if (isOff || isDoubleClick) return;
        this.sentPlate = plate;
        this.turn++;
        this.page.prompt.run(node, line);
      };
    });
  }

  /** A verdict takes the place of the buttons until something else happens, or the viewer closes it. */
  renderVerdict() {
    const { history, position } = this.page, box = $('#verdict');
    const verdict = history.verdicts.findLast(v => v.x <= position), later = history.stops.findLast(x => x <= position);
    const isShown = verdict && later <= verdict.x && this.closedVerdict !== verdict;
    box.hidden = !isShown;
    $('#actions').hidden = !!isShown;
    if (!isShown || this.shownVerdict === verdict) return;
    this.shownVerdict = verdict;
    box.replaceChildren();
    const checks = makeVerbatim('div', '', box);
    for (const check of verdict.checks) {
      const element = make('div', 'check ' + check.level, checks);
      make('span', '', element).textContent = check.name;
      make('b', '', element).textContent = check.word;
      element.title = check.text;
      make('small', '', element).textContent = reasonOf(check);
    }
    const close = make('button', 'key', box);
    close.textContent = 'Close';
    close.onclick = () => {
      this.closedVerdict = verdict;
      this.page.isDirty = true;
    };
  }
}

/** Returns what a viewer must know about a check: nothing if the nodes have kept the promise, or what they did instead. */
function reasonOf({ level, text }) {
  if (level === 'kept') return '';
  if (level !== 'allowed') return text;
  const [first] = text.split(/[,;] (?![\d-]+(?:,| and) )/); // but not within "gates 1, 2 and 4"
  return text.includes(', and ') ? first.split(' after ')[0] : first; // the first of several causes would seem to be the only one
}
