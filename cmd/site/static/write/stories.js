// Random long stories, for the faults that lie beyond the search. Their seeds are fixed, so all computers play the same ones.
import { Mistake } from './code.js';
import { Replicas } from './replicas.js';
import { begin, check, take } from './search.js';

/** @typedef {{ kind: string, node: string, plate?: string, from?: string }} Step */
/** @typedef {{ replicas: Replicas, situation: any, failure: object, steps: Step[] }} Found */

const PLATES = ['TAXI', 'BLUE', 'PINK'];
const SIMILAR = ['AB1', 'AB11', '1AB1']; // the first begins the second, and ends the third
const SMALL = 2_000; // characters of a state
const MAX_REMEMBERED = 5_000_000; // characters of the states that the replays of a story share

/** A story ends after `steps`, or goes on up to `most` while its states are small: they may have forgotten too much. */
export const STORIES = [
  { count: 200, steps: 30, most: 30 },
  { count: 30, steps: 100, most: 100 },
  { count: 10, steps: 100, most: 500 },
  { count: 40, steps: 30, most: 30, plates: SIMILAR }, // last, because a story is easier to follow without them
];

/**
 * Makes random steps. Each story has habits of its own, because an even mix hardly ever keeps a node busy or deaf, or a
 * message delayed, for long. Steps that are not possible at their moment are left out later.
 * @param {number} seed
 * @param {readonly string[]} nodes
 * @param {number} length
 * @param {string[]} three plates
 * @returns {Step[]}
 */
function invent(seed, nodes, length, three) {
  let state = Math.imul(seed, 0x9e3779b1) >>> 1;
  const random = () => (state = state * 48271 % 2147483647) / 2147483647;
  const pick = (/** @type {readonly string[]} */ all) => all[Math.floor(random() * all.length)];
  const isLopsided = length > STORIES[0].most && random() < .7, busy = pick(nodes), bias = isLopsided ? Math.sqrt(random()) : 0;
  const cars = isLopsided ? .5 + .45 * random() : .3 + .2 * random(), plates = three.slice(0, 1.7 + 1.6 * random());
  const deaf = pick(nodes), deafUntil = (isLopsided ? .5 : 3) * length * random(); // it hears of nothing before this step
  const firstSend = 2 + Math.floor(8 * random()), sends = random() < .3 ? .15 : 0, arrivals = sends || .05;
  /** @type {Step[]} */
  const steps = isLopsided && random() < .5 ? [{ kind: 'enter', node: busy, plate: three[2] }] : []; // it may stay to the end
  while (steps.length < length) {
    const node = pick(nodes), from = pick(nodes.filter(other => other !== node)), chance = random();
    if (steps.length === firstSend) steps.push({ kind: 'send', node: busy });
    else if (random() < cars) steps.push({ kind: 'gate', node: random() < bias ? busy : node, plate: pick(plates) });
    else if (chance < sends) steps.push({ kind: 'send', node });
    else if (node !== deaf || steps.length > deafUntil) steps.push({ kind: chance > 1 - arrivals ? 'arrive' : 'merge', node, from });
  }
  return steps;
}

/**
 * Plays those steps that are possible, up to the first failure.
 * @param {Replicas} replicas
 * @param {Step[]} wanted
 * @param {number} [enough] the number of steps after which a state that is not small ends the story
 * @returns {Found | undefined}
 */
function play(replicas, wanted, enough = Infinity) {
  const steps = [];
  /** @type {any} */
  let situation = begin(replicas);
  let failure = check(replicas, situation);
  for (const [i, step] of wanted.entries()) {
    if (failure || i >= enough && situation.at.some((/** @type {{ size: number }} */ { size }) => size > SMALL)) break;
    const next = take(replicas, situation, step);
    if (!next) continue;
    situation = next;
    steps.push(next.step);
    failure = check(replicas, situation);
  }
  return failure && { replicas, situation, failure, steps };
}

/**
 * Removes ever shorter runs of steps from a story that fails, until no single step can go.
 * @param {Found} found
 */
function shrink(found) {
  let { replicas } = found;
  const replay = (/** @type {Step[]} */ steps, nodes = found.replicas.nodes) => {
    if (nodes !== replicas.nodes || replicas.characters > MAX_REMEMBERED) replicas = new Replicas(replicas.task, replicas.code, nodes);
    try {
      return play(replicas, steps);
    } catch (error) {
      if (!(error instanceof Mistake)) throw error; // the story that has been found matters more than a Mistake
    }
  };
  for (let before; before !== found;) {
    before = found;
    for (let run = found.steps.length >> 1 || 1; run; run >>= 1) {
      for (let end = found.steps.length; end > 0; end = Math.min(end - run, found.steps.length)) {
        found = replay(found.steps.filter((_, i) => i < end - run || i >= end)) ?? found;
      }
    }
    if (found.replicas.nodes.length > 2) found = replay(found.steps, found.replicas.nodes.slice(0, 2)) ?? found;
  }
  return found;
}

/**
 * Yields the nodes and steps of each story, and its length for large states. Some are written out, because chance rarely finds them.
 * @param {readonly string[]} all the names of three nodes
 * @returns {Generator<[readonly string[], Step[], number]>}
 */
function* listStories(all) {
  const [a, b, c] = all, pair = [a, b], car = { kind: 'gate', node: a, plate: PLATES[0] };
  const merge = (/** @type {string} */ node, /** @type {string} */ from) => ({ kind: 'merge', node, from });
  yield [pair, [car, car, ...Array(15).fill([merge(b, a), merge(a, b)]).flat()], Infinity]; // a state that doubles
  const other = { kind: 'gate', node: b, plate: PLATES[1] }, apart = [...Array(10).fill(car), ...Array(10).fill(other)];
  yield [pair, [car, other, merge(a, b), merge(b, a), ...apart, merge(a, b), merge(b, a)], Infinity]; // the clocks 11, 1 and 1, 11
  let seed = 0;
  for (const { count, steps, most, plates = PLATES } of STORIES) {
    for (let i = 0; i < count; i++) {
      const nodes = ++seed % 6 ? all : pair;
      yield [nodes, invent(seed, nodes, most, plates), steps];
    }
  }
  const traffic = Array(15).fill([...Array(20).fill(car), merge(a, c)]).flat();
  yield [all, [car, merge(b, a), ...traffic, car, merge(a, b), merge(b, a)], 0]; // a node returns after 150 exits
  const [short, ...longer] = SIMILAR.map(plate => ({ ...car, plate }));
  for (const long of longer) { // without a separator, AB11 with the count 1 equals AB1 with the count 11
    for (const first of [[long], [long, long]]) yield [pair, [...first, ...Array(24).fill(short)], Infinity];
  }
}

/**
 * Returns the first story that fails, shrunk.
 * @param {object} task
 * @param {import('./code.js').Code} code
 * @param {readonly string[]} all the names of three nodes
 */
export function playStories(task, code, all) {
  for (const [nodes, steps, enough] of listStories(all)) {
    const found = play(new Replicas(task, code, nodes), steps, enough);
    if (found) return shrink(found);
  }
}
