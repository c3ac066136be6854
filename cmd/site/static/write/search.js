// A breadth-first search through all stories, so the first failure that it finds has a shortest story.
//
// A situation is { at, late, plates, step, before }: the replica of each node, the replica in a delayed message, how many
// plates the story has used, and the step that has led here from the situation before.
import { liveEntries, unite } from './replicas.js';

// Counts end the search, not a time, so that all computers give the same answer.
const ENOUGH_SITUATIONS = 15_000; // after these, it adds no further step, which would multiply them by three to seven
const MAX_REPLICAS = 6_000, MAX_CHARACTERS = 3_000_000; // these end it at once, if the code has many or large states

/** Returns the situations that one step leads to. Their order decides between equally short stories. */
function follow(replicas, before) {
  const { at, late, plates } = before, situations = [];
  const add = (step, replica, used = 0) => situations.push({
    at: at.map(old => old.node === replica.node ? replica : old),
    late: step.kind === 'send' ? replica : late,
    plates: Math.max(plates, used),
    step,
    before,
  });
  for (const mine of at) {
    const { node } = mine;
    // Any unused plate would give the same story, so try only one.
    for (let i = Math.min(plates, replicas.task.plates.length - 1); i >= 0; i--) {
      const plate = replicas.task.plates[i], kind = mine.inside.includes(plate) ? 'leave' : 'enter';
      const after = replicas[kind](mine, plate);
      if (after) add({ kind, node, plate }, after, i + 1);
    }
    for (const theirs of at) if (theirs !== mine) add({ kind: 'merge', node, theirs }, replicas.merge(mine, theirs));
    if (!late) add({ kind: 'send', node }, mine);
    // The delayed message remains, so it can arrive again.
    else if (late.node !== node) add({ kind: 'arrive', node, theirs: late }, replicas.merge(mine, late));
  }
  return situations;
}

/** Returns which rule a situation breaks, if any. */
function check(replicas, { at, step }) {
  const { hasLimit, spaces, plates } = replicas.task, wrong = at.find(replica => replica.isWrong);
  if (wrong) return { rule: 'read', wrong };
  if (!hasLimit) return;
  if (step?.kind === 'enter') {
    const entries = liveEntries(at.map(replica => replica.facts).reduce(unite));
    if (entries.length > spaces) return { rule: 'limit', entries };
  }
  const [{ heard, facts, inside }] = at;
  if (at.some(replica => replica.heard !== heard) || liveEntries(facts).length >= spaces) return;
  // Code may need further merges to hand a space over.
  const refuse = (all, plate) => all.every(replica => !replicas.enter(replica, plate));
  const plate = plates.find(plate => !inside.includes(plate) && refuse(at, plate) && refuse(replicas.settle(at), plate));
  if (plate) return { rule: 'progress', plate };
}

/** Returns { situation, failure }, or { steps, situations } with their numbers if no story of that many steps fails. */
export function search(replicas) {
  const first = { at: replicas.nodes.map(node => replicas.start(node)), plates: 0 }, seen = new Set();
  const level = [];
  const visit = situation => {
    const key = String.fromCharCode(situation.late?.id ?? -1, ...situation.at.map(replica => replica.id)); // each ID fits 16 bits
    if (seen.has(key)) return;
    seen.add(key);
    level.push(situation);
    const failure = check(replicas, situation);
    return failure && { situation, failure };
  };
  let found = visit(first), steps = 0;
  for (; !found && level.length && seen.size < ENOUGH_SITUATIONS; steps++) {
    const situations = seen.size;
    for (const situation of level.splice(0)) {
      if (replicas.all.size > MAX_REPLICAS || replicas.characters > MAX_CHARACTERS) return { steps, situations };
      for (const next of follow(replicas, situation)) found ||= visit(next);
      if (found) break;
    }
  }
  return found || { steps, situations: seen.size };
}
