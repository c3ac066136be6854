// An attack judges the learner's code for one task. It needs no browser.
import { Code, Mistake } from './code.js';
import { Replicas } from './replicas.js';
import { search } from './search.js';
import { playStories } from './stories.js';
import { tell } from './tell.js';

const NODES = Object.freeze(['larry', 'gary', 'harry']);
const SEARCHES = [{ nodes: NODES.slice(0, 2) }, { nodes: NODES }, { nodes: NODES, isNarrow: true }];
const CARS = 1000; // that come and go before the state is measured

/** Returns the size in bytes of a state that has heard of CARS entries and exits, which took turns at the nodes. */
function measure(task, code) {
  const states = NODES.map(node => code.run('start', node, NODES, task.spaces));
  for (let car = 0; car < CARS; car++) {
    const i = car % NODES.length, plate = `CAR${car}`;
    states[i] = code.run('leave', code.run('enter', states[i], NODES[i], plate), NODES[i], plate);
  }
  return new Blob([JSON.stringify(states.reduce((mine, theirs) => code.run('merge', mine, theirs)))]).size;
}

function judge(task, code) {
  const searches = [];
  for (const { nodes, isNarrow } of SEARCHES) {
    const replicas = new Replicas(task, code, nodes), found = search(replicas, { isNarrow });
    code.checkPurity();
    if (found.failure) return { outcome: 'broken', ...tell(found) };
    searches.push({ nodes: nodes.length, isNarrow, ...found, admitters: [...replicas.admitters] });
  }
  const found = playStories(task, code, NODES);
  return found ? { outcome: 'broken', ...tell(found) } : { outcome: 'kept', searches };
}

/**
 * Returns one of these, as plain data:
 *   { outcome: 'kept', searches, sizes }
 *   { outcome: 'broken', ... } with the story of tell.js
 *   { outcome: 'error', sentence, line, call }
 *
 * The measurement of sizes can take long, and decides nothing. So onVerdict gets the result before it, without sizes.
 */
export function attack(task, source, onCall, onVerdict) {
  let verdict;
  try {
    const code = new Code(source, onCall);
    verdict = judge(task, code);
    if (verdict.outcome !== 'kept' || !task.smallAnswer) return verdict;
    onVerdict?.(verdict);
    return { ...verdict, sizes: { cars: CARS, yours: measure(task, code), small: measure(task, new Code(task.smallAnswer)) } };
  } catch (error) {
    if (!(error instanceof Mistake)) throw error;
    return verdict ?? { outcome: 'error', sentence: error.message, line: error.line, call: error.call };
  }
}
