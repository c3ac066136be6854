// A breadth-first search through all stories, so the first failure that it finds has a shortest story.
//
// A moment is { at, late, plates, step, before }: the replica of each node, the replica in a delayed message, how many
// plates the story has used, and the step that has led here from the moment before.
import { liveEntries, unite } from './replicas.js';

// Counts end the search, not a time, so that all computers give the same answer.
const ENOUGH_MOMENTS = 15_000; // after these, it tries no longer stories; each step multiplies the moments by three to seven
const MAX_REPLICAS = 6_000, MAX_CHARACTERS = 3_000_000; // these end it at once, if the code has many or large states

/** Returns the moments that one step leads to. Of equally short stories, the search prefers those with earlier steps. */
function follow(replicas, before) {
  const { at, late, plates } = before, moments = [];
  const add = (step, replica, used = 0) => moments.push({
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
  return moments;
}

/** Returns which rule a moment breaks, if any. */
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

/** Returns { moment, failure }, or { steps, states } if no story of that many steps fails; states counts their moments. */
export function search(replicas) {
  const first = { at: replicas.nodes.map(node => replicas.start(node)), plates: 0 }, seen = new Set();
  const level = [];
  const visit = moment => {
    const key = String.fromCharCode(moment.late?.id ?? -1, ...moment.at.map(replica => replica.id)); // each ID fits 16 bits
    if (seen.has(key)) return;
    seen.add(key);
    level.push(moment);
    const failure = check(replicas, moment);
    return failure && { moment, failure };
  };
  let found = visit(first), steps = 0;
  for (; !found && level.length && seen.size < ENOUGH_MOMENTS; steps++) {
    const states = seen.size;
    for (const moment of level.splice(0)) {
      if (replicas.all.size > MAX_REPLICAS || replicas.characters > MAX_CHARACTERS) return { steps, states };
      for (const next of follow(replicas, moment)) found ||= visit(next);
      if (found) break;
    }
  }
  return found || { steps, states: seen.size };
}
