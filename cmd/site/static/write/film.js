// Plays the story of a failure on the lots, with each node's state below its lot.
import { $, create } from '../story/dom.js';
import { draw } from '../story/drawing.js';

const COLOURS = { TAXI: 'yellow', BLUE: 'blue', PINK: 'pink', AB1: 'yellow', AB11: 'blue', '1AB1': 'pink' };
const PLATES = Object.keys(COLOURS);
const WAITS_AT = .4; // the share of its cable at which the delayed message waits
const LONG = 8; // steps; a longer story plays faster, but for its end
const MAX_TEXT = 240; // characters of a state; the call below the film has more
const prefersStills = matchMedia('(prefers-reduced-motion: reduce)');
let timer; // for the next frame

const cut = (text, most) => text.length > most ? `${text.slice(0, most / 2)} … ${text.slice(-most / 2)}` : text;
const toCar = plate => ({ plate: plate.slice(0, 5), colour: COLOURS[plate] ?? 'white' });

/** Returns the frames of a step, each { lots, messages, arrival, isDone, duration }. Step 0 is the start. */
function toFrames({ start, steps }, number) {
  const { kind, node, plate, from, lots = start } = steps[number - 1] ?? {}, before = steps[number - 2]?.lots ?? start;
  // The delayed message waits on the cable to the node that it reaches first, as long as it will still arrive somewhere.
  const next = steps.slice(number).find(step => step.kind === 'arrive' || step.kind === 'send');
  const isWaiting = next?.kind === 'arrive' && steps.slice(0, number).some(step => step.kind === 'send');
  const waiting = isWaiting ? [{ from: next.from, to: next.node, colour: 'pink', share: WAITS_AT }] : [];
  const end = { lots, messages: waiting, isDone: true, duration: number ? 1300 : 500 };
  if (kind === 'refuse') return [{ ...end, arrival: () => ({ ...toCar(plate), isRefused: true }) }];
  if (kind === 'enter') return [{ lots: before, messages: waiting, arrival: at => at === node && toCar(plate), duration: 500 }, end];
  if (!from) return [end];
  const [colour, first, others] = kind === 'arrive' ? ['pink', WAITS_AT, []] : ['white', 0, waiting];
  const toFrame = share => ({ lots: before, messages: [...others, { from, to: node, colour, share }], duration: 60 });
  return [...Array.from({ length: 16 }, (_, i) => toFrame(first + (1 - first) * i / 15)), end];
}

function toPicture({ lots, messages, arrival }, step, blame, task) {
  const toNote = ({ node, got }) => {
    const isBlamed = node === blame?.node, text = task.counts ? `counts ${got}` : isBlamed && blame.note;
    return text && { text, tone: isBlamed && 'bad' };
  };
  return {
    isRow: true,
    lots: lots.map((lot, i) => ({
      name: lot.node,
      spaces: task.spaces,
      cars: lot.plates.toSorted((a, b) => PLATES.indexOf(a) - PLATES.indexOf(b)).slice(0, task.spaces + 2).map(toCar),
      gates: [{ number: i + 1, isOpen: lot.node === step?.node && Boolean(step.plate) }],
      arrival: arrival?.(lot.node),
      note: toNote(lot),
    })),
    cables: lots.flatMap(({ node: from }, i) => lots.slice(i + 1).map(({ node: to }) => ({ from, to }))),
    messages,
  };
}

/** Writes a state as JavaScript. A long object gets a line for each field. */
function formatState(state) {
  const formatFields = object => Object.entries(object).map(([key, value]) => `${/^\w+$/.test(key) ? key : write(key)}: ${write(value)}`);
  function write(value) {
    if (Array.isArray(value)) return `[${value.map(write).join(', ')}]`;
    return value && typeof value === 'object' ? `{${formatFields(value).join(', ')}}` : JSON.stringify(value);
  }
  const text = write(state);
  return text.length > 30 && text.startsWith('{') ? `{${formatFields(state).join(',\n ')}}` : text;
}

/** Shows one of an element's children. The others keep their room, so that nothing below them jumps. */
const showOnly = (parent, index) => [...parent.children].forEach((child, i) => child.classList.toggle('shown', i === index));

export function stopFilm() {
  clearTimeout(timer);
  $('#film').hidden = true;
}

/** Shows a story of tell.js, and plays it once. */
export function showFilm(story, task) {
  const { start, steps, blame } = story, svg = $('.lots'), last = steps.length;
  function play(number, until, [frame, ...rest] = toFrames(story, number).slice(prefersStills.matches ? -1 : 0)) {
    clearTimeout(timer);
    draw(svg, toPicture(frame, steps[number - 1], number === last && frame.isDone ? blame : undefined, task));
    svg.ariaLabel = frame.lots.map(({ node, got }) => `${node} reads ${JSON.stringify(got)}.`).join(' ');
    showOnly($('#states'), frame.isDone ? number : number - 1);
    showOnly($('#calls'), number - 1);
    $('#steps').querySelectorAll('button').forEach((button, i) => { button.ariaCurrent = i + 1 === number ? 'step' : null; });
    if (until === last) $('#steps').scrollTop = ($('#steps [aria-current]')?.offsetTop ?? 0) - $('#steps').clientHeight / 2;
    const duration = frame.duration * (number < until - 3 ? Math.min(1, LONG / last) : 1);
    if (rest.length) timer = setTimeout(play, duration, number, until, rest);
    else if (number < until) timer = setTimeout(play, duration, number + 1, until);
  }
  const toState = ({ node, state }, step) =>
    create('pre', { className: node === step.node ? 'changed' : '' }, cut(formatState(state), MAX_TEXT));
  $('#states').replaceChildren(...[{ lots: start }, ...steps].map(step => create('div', {}, ...step.lots.map(lot => toState(lot, step)))));
  $('#calls').replaceChildren(...steps.map(({ call }, i) =>
    create('p', {}, call ? `Your code in step ${i + 1}:` : '', create('samp', {}, cut(call ?? '', 3 * MAX_TEXT)))));
  $('#legend').textContent = task.counts
    ? 'Each lot shows the cars that the node has heard of, and its count. Below it is the node’s state.'
    : 'Each lot shows what read returns. Below it is the node’s state.';
  $('#steps').replaceChildren(...steps.map(({ sentence }, i) =>
    create('li', {}, create('button', { onclick: () => play(i + 1, i + 1) }, sentence))));
  $('#replay').onclick = () => play(0, last);
  svg.replaceChildren();
  svg.setAttribute('viewBox', `0 0 ${360 * start.length} 440`);
  $('#film').style.setProperty('--lots', start.length);
  $('#film').hidden = false;
  play(prefersStills.matches ? last : 0, last);
}
