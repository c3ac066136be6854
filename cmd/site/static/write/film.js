// Plays the story of a failure on the lots, with each node's state below its lot.
import { $, create } from '../story/dom.js';
import { draw } from '../story/drawing.js';

const COLOURS = { TAXI: 'yellow', BLUE: 'blue', PINK: 'pink' };
const prefersStills = matchMedia('(prefers-reduced-motion: reduce)');
let timer; // for the next frame

const toCar = plate => ({ plate: plate.slice(0, 5), colour: COLOURS[plate] ?? 'white' });

/** Returns the frames of a step, each { lots, messages, arrival, isDone, duration }. Step 0 is the start. */
function toFrames({ start, steps }, number) {
  const { kind, node, plate, from, lots = start } = steps[number - 1] ?? {}, before = steps[number - 2]?.lots ?? start;
  // The delayed message waits on the cable to the node that it reaches first, as long as it will still arrive somewhere.
  const sent = steps.findIndex(step => step.kind === 'send'), arrives = steps.slice(number).find(step => step.kind === 'arrive');
  const waiting = arrives && sent < number ? [{ from: arrives.from, to: arrives.node, colour: 'pink', share: .3 }] : [];
  const end = { lots, messages: waiting, isDone: true, duration: number ? 1300 : 500 };
  if (kind === 'refuse') return [{ ...end, arrival: () => ({ ...toCar(plate), isRefused: true }) }];
  if (kind === 'enter') return [{ lots: before, messages: waiting, arrival: at => at === node && toCar(plate), duration: 500 }, end];
  if (!from) return [end];
  const [colour, first, others] = kind === 'arrive' ? ['pink', .3, []] : ['white', 0, waiting];
  const travel = i => ({ lots: before, messages: [...others, { from, to: node, colour, share: first + (1 - first) * i / 15 }], duration: 60 });
  return [...Array.from({ length: 16 }, (_, i) => travel(i)), end];
}

function toPicture({ lots, messages, arrival }, { node: actor, plate }, blamed, task) {
  return {
    isRow: true,
    lots: lots.map(({ node, plates, got }, i) => ({
      name: node,
      spaces: task.spaces,
      cars: plates.slice(0, task.spaces + 2).map(toCar),
      gates: [{ number: i + 1, isOpen: node === actor && Boolean(plate) }],
      arrival: arrival?.(node),
      note: task.counts ? { text: `counts ${got}`, tone: blamed.includes(node) && 'bad' } : blamed.includes(node) && { text: 'wrong', tone: 'bad' },
    })),
    cables: lots.flatMap(({ node: from }, i) => lots.slice(i + 1).map(({ node: to }) => ({ from, to }))),
    messages,
  };
}

/** Returns JSON with spaces, at which a line can break, and with a line for each field of a long object. */
function formatState(state) {
  const short = value => JSON.stringify(value, null, 1).replace(/(?<=[[{])\n *|\n *(?=[\]}])/g, '').replace(/\n */g, ' ');
  if (short(state).length < 30 || Array.isArray(state) || typeof state !== 'object') return short(state);
  return `{ ${Object.entries(state).map(([key, value]) => `${short(key)}: ${short(value)}`).join(',\n  ')} }`;
}

/** Shows one of an element's children. The others keep their room, so that nothing below them jumps. */
const showOnly = (parent, index) => [...parent.children].forEach((child, i) => child.classList.toggle('shown', i === index));

export function stopFilm() {
  clearTimeout(timer);
  $('#film').hidden = true;
}

/** Shows a story of tell.js, and plays it once. */
export function showFilm(story, task) {
  const { start, steps, blamed } = story, svg = $('.lots'), last = steps.length;
  function play(number, until, [frame, ...rest] = toFrames(story, number).slice(prefersStills.matches ? -1 : 0)) {
    clearTimeout(timer);
    draw(svg, toPicture(frame, steps[number - 1] ?? {}, number === last && frame.isDone ? blamed : [], task));
    svg.ariaLabel = frame.lots.map(({ node, got }) => `${node} reads ${JSON.stringify(got)}.`).join(' ');
    showOnly($('#states'), frame.isDone ? number : number - 1);
    showOnly($('#calls'), number - 1);
    $('#steps').querySelectorAll('button').forEach((button, i) => { button.ariaCurrent = i + 1 === number ? 'step' : null; });
    if (rest.length) timer = setTimeout(play, frame.duration, number, until, rest);
    else if (number < until) timer = setTimeout(play, frame.duration, number + 1, until);
  }
  const toState = ({ node, state }, step) => create('pre', { className: node === step.node ? 'changed' : '' }, formatState(state));
  $('#states').replaceChildren(...[{ lots: start }, ...steps].map(step => create('div', {}, ...step.lots.map(lot => toState(lot, step)))));
  $('#calls').replaceChildren(...steps.map(({ call }, i) => create('p', {}, ...call ? [`The call in step ${i + 1}:`, create('samp', {}, call)] : [])));
  $('#steps').replaceChildren(...steps.map(({ sentence }, i) =>
    create('li', {}, create('button', { onclick: () => play(i + 1, i + 1) }, sentence))));
  $('#replay').onclick = () => play(0, last);
  svg.replaceChildren();
  svg.setAttribute('viewBox', `0 0 ${360 * start.length} 440`);
  $('#film').style.setProperty('--lots', start.length);
  $('#film').hidden = false;
  play(prefersStills.matches ? last : 0, last);
}
