// Shows the result of an attack.
import { $, create } from '../story/dom.js';
import { showFilm, stopFilm } from './film.js';
import { STORIES } from './stories.js';
import { TASKS } from './tasks.js';

const LAWS = {
  idempotent: 'merging a state with itself must change nothing',
  commutative: 'the order of two states must not matter',
  associative: 'it must not matter which two of three states merge first',
};

/** Returns the nodes for a text in which backticks mark code. */
export const format = text => text.split('`').map((part, i) => i % 2 ? create('code', {}, part) : part);

const paragraph = (text, ...more) => create('p', {}, ...format(text), ...more);
const number = n => n.toLocaleString('en');

function reportError({ sentence, line, call, isBlocked }, name, source) {
  const quote = (label, text) => create('p', {}, label, create('samp', {}, text.length > 400 ? `${text.slice(0, 400)}…` : text));
  return [
    create('h2', {}, isBlocked ? 'The attack can’t start' : 'The attack cannot use this code'),
    paragraph(sentence),
    line ? quote(`Line ${line}:`, source.split('\n')[line - 1]?.trim() ?? '') : [],
    call ? quote('The call:', call) : [],
  ];
}

function describeCost([, { admitters }]) {
  if (admitters.length === 1) {
    return `The limit has a cost: ${admitters[0]} is the only gatekeeper. While it is dead or cut off, no car gets in at the other ` +
      'nodes, even if the lot is empty.';
  }
  return 'The limit has a cost, as with all escrow: a node may refuse a car while a space is free, because another node holds ' +
    'that space. If that node dies, nobody can use its spaces.';
}

function reportSizes({ cars, yours, small }) {
  const row = (label, size) => create('tr', {}, create('th', {}, label), create('td', {}, `${number(size)} bytes`),
    create('td', {}, create('i', { style: `width: ${100 * size / Math.max(yours, small)}%` })));
  const lesson = create('a', { href: 'lesson-5.html' }, 'Lesson 5');
  return [
    create('table', {}, create('caption', {}, `The size of a state after ${number(cars)} different cars have come and gone:`),
      row('your code', yours), row('code without tombstones', small)),
    yours < cars
      ? paragraph('Your state keeps nothing for a car that has left. ', lesson, ' shows how parking does that.')
      : paragraph('Your state remembers the cars that have left. ', lesson, ' shows how to forget them.'),
  ];
}

/** Completes a success with the sizes, which come later, or not at all. */
export function showSizes(sizes) {
  $('#sizes').replaceChildren(...sizes ? reportSizes(sizes) : ['The attack could not measure the size of your state.']);
}

const describeSearch = ({ nodes, isNarrow, steps, situations }) => create('li', {}, `${nodes} nodes` +
  `${isNarrow ? ', one car, no delay' : ''}: every story of up to ${steps} steps (${number(situations)} distinct outcomes)`);

function reportSuccess({ searches }, name) {
  const stories = STORIES.reduce((sum, { count }) => sum + count, 0);
  const task = TASKS[name], names = Object.keys(TASKS), next = names[names.indexOf(name) + 1];
  const [href, text] = next ? [`#${next}`, `Next task: ${TASKS[next].title}`] : ['lesson-10.html', 'Lesson 10 lets a majority decide'];
  return [
    create('h2', {}, 'Your code survived'),
    paragraph('The attack tried a few cars, with late and duplicate messages:'),
    create('ul', {}, ...searches.map(describeSearch), create('li', {}, `${stories} random stories of ${STORIES[0].steps} steps or more`)),
    paragraph('This isn’t a proof. More steps, cars or nodes could still break your code.'),
    task.hasLimit ? paragraph(describeCost(searches)) : [],
    task.smallAnswer ? create('div', { id: 'sizes' }, 'Measuring the size of your state…') : [],
    create('p', {}, create('a', { href }, text)),
  ];
}

function reportFailure(story, name) {
  const { ending, law, proof } = story;
  $('#ending').replaceChildren(...ending.map(text => paragraph(text)));
  if (law) $('#ending').append(create('p', {}, create('b', {}, `Your merge is not ${law}:`), ...format(` ${LAWS[law]}. ${proof}`)));
  showFilm(story, TASKS[name]);
  return [create('h2', {}, `Broken in ${story.steps.length} ${story.steps.length === 1 ? 'step' : 'steps'}: ${story.title}`)];
}

/** Says that the result on the page is about earlier code. */
export function markOutdated() {
  delete $('#outcome').dataset.outcome;
  $('#result').prepend(paragraph('You have changed the code since this result. Attack again to test it.'));
}

/** Shows the result for the task with this name. Without a result, it removes the last one. */
export function report(name, result, source) {
  stopFilm();
  const tell = { kept: reportSuccess, broken: reportFailure, error: reportError }[result?.outcome];
  $('#result').replaceChildren(...tell?.(result, name, source).flat() ?? []);
  if (result) $('#outcome').dataset.outcome = result.outcome;
  else delete $('#outcome').dataset.outcome;
}
