// Looks among the states of a failed story for proof that the merge breaks one of its three laws.
//
// Two states may differ and still mean the same: by the order of a list, a clock, or the name of their node. So only
// what read returns tells them apart, or a size that keeps doubling.
import { Mistake, freeze } from './code.js';

/** @typedef {{ json: string, name: string }} State */

const MAX_IN_PAIRS = 30, MAX_IN_TRIPLES = 9; // the latest states that commutativity and associativity combine
const DOUBLINGS = 6;

/**
 * Returns the first sentence that a test makes. The code may fail on states that no story would have merged.
 * @param {State[][]} cases
 * @param {(...states: string[]) => string | false} test
 */
function findProof(cases, test) {
  for (const states of cases) {
    try {
      const proof = test(...states.map(({ json }) => json));
      if (proof) return `If ${states.map(({ name }, i) => `\`${'abc'[i]}\` is ${name}`).join(', and ')}, then ${proof}.`;
    } catch (error) {
      if (!(error instanceof Mistake)) throw error;
    }
  }
}

/**
 * Returns the first law that is broken and a sentence with the proof, or nothing.
 * @param {import('./replicas.js').Replicas} replicas
 * @param {State[]} states of one story, in its order
 */
export function findBrokenLaw(replicas, states) {
  const parse = (/** @type {string} */ json) => freeze(JSON.parse(json)); // anew each time: a message shares no objects
  /** @type {(a: string, b: string) => string} */
  const merge = (a, b) => replicas.code.call('merge', parse(a), parse(b));
  /** @type {(left: string, x: string, right: string, y: string) => string | false} */
  const differ = (left, x, right, y) => {
    const [got, other] = [x, y].map(json => JSON.stringify(replicas.read(parse(json))));
    return got !== other && `reading \`${left}\` gives \`${got}\`, but reading \`${right}\` gives \`${other}\``;
  };
  const doubles = (/** @type {string} */ a) => {
    const sizes = [a.length];
    while (sizes.length <= DOUBLINGS) sizes.push((a = merge(a, a)).length);
    const [x, y, z] = sizes.slice(-3);
    return y - x >= 2 ** (DOUBLINGS - 2) && z - y > 1.9 * (y - x) &&
      `repeating \`a = merge(a, a)\` makes it grow from ${sizes[0]} characters to ${sizes.slice(1).join(', then ')}`;
  };
  const pairsOf = (/** @type {State[]} */ some) => some.flatMap(a => some.map(b => [a, b]));
  const singles = states.map(a => [a]), last = states.slice(-MAX_IN_TRIPLES), pairs = pairsOf(states.slice(-MAX_IN_PAIRS));
  const triples = pairsOf(last).flatMap(pair => last.map(c => [...pair, c]));
  const laws = Object.entries({
    idempotent: () => findProof(singles, a => differ('a', a, 'merge(a, a)', merge(a, a)) || doubles(a)),
    commutative: () => findProof(pairs, (a, b) => differ('merge(a, b)', merge(a, b), 'merge(b, a)', merge(b, a))),
    associative: () => findProof(triples, (a, b, c) =>
      differ('merge(merge(a, b), c)', merge(merge(a, b), c), 'merge(a, merge(b, c))', merge(a, merge(b, c)))),
  });
  for (const [law, prove] of laws) {
    const proof = prove();
    if (proof) return { law, proof };
  }
}
