// A breadth-first search through all stories, so the first failure that it finds has a shortest story.
//
// In one step, a node admits a car that it doesn't list, lets out one that it does, merges another node's state, or sends or
// receives the single delayed message. The task's rules are checked after every step.
//
// A situation is { at, late, plates, length, step, before }: the replica of each node, the replica in a delayed message,
// how many plates and steps the story has used, and the step that has led here from the situation before.
import { liveEntries, unite } from './replicas.js';

// Counts end the search, not a time, so that all computers give the same answer.
const ENOUGH_SITUATIONS = 15_000; // after these, it adds no further step, which would multiply them by three to seven
const MAX_REPLICAS = 6_000, MAX_CHARACTERS = 3_000_000; // these end it at once, if the code has many or large states

/** Returns the characters of JSON that a state may have after some steps. A log fits easily, but no state that keeps doubling. */
const maxSize = steps => 10_000 + 1_000 * steps;

export const begin = replicas => ({ at: replicas.nodes.map(node => replicas.start(node)), plates: 0, length: 0 });

/** Returns the situation after a step, if the step is possible. The kind 'gate' stands for 'enter' or 'leave', whichever is. */
export function take(replicas, before, step) {
  const { node, plate, from } = step, { at, late } = before, mine = at.find(replica => replica.node === node);
  if (!mine) return;
  let { kind } = step, after = mine, theirs;
  if (plate) {
    const possible = mine.inside.includes(plate) ? 'leave' : 'enter';
    if (kind === 'gate') kind = possible;
    after = kind === possible && replicas[kind](mine, plate);
  } else if (kind !== 'send') {
    theirs = kind === 'arrive' ? late : at.find(replica => replica.node === from); // a delayed message can arrive again
    after = theirs && theirs.node !== node && replicas.merge(mine, theirs);
  }
  return after && {
    at: at.map(old => old === mine ? after : old),
    late: kind === 'send' ? mine : late,
    plates: Math.max(before.plates, replicas.task.plates.indexOf(plate) + 1),
    length: before.length + 1,
    step: { kind, node, plate, from, theirs },
    before,
  };
}

/** Returns the situations that one step leads to. Their order decides between equally short stories. */
function follow(replicas, before, isNarrow) {
  const { nodes, task } = replicas, situations = [];
  // Any unused plate would give the same story, so try only one.
  const plates = task.plates.slice(0, isNarrow ? 1 : before.plates + 1).reverse();
  for (const node of nodes) {
    for (const plate of plates) situations.push(take(replicas, before, { kind: 'gate', node, plate }));
    for (const from of nodes) situations.push(take(replicas, before, { kind: 'merge', node, from }));
    if (!isNarrow) situations.push(take(replicas, before, { kind: before.late ? 'arrive' : 'send', node }));
  }
  return situations.filter(Boolean);
}

/** Returns which rule a situation breaks, if any. */
export function check(replicas, { at, step, length }) {
  const { hasLimit, spaces, plates } = replicas.task, wrong = at.find(replica => replica.isWrong);
  if (wrong) return { rule: 'read', wrong };
  const large = at.find(({ size }) => size > maxSize(length));
  if (large) return { rule: 'size', large, limit: maxSize(length) };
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

/**
 * Returns { replicas, situation, failure }, or { steps, situations } with their numbers if no story of that many steps fails.
 * A narrow search has one car and no delayed message, and so gets further.
 */
export function search(replicas, { isNarrow }) {
  const first = begin(replicas), seen = new Set();
  const level = [];
  const visit = situation => {
    const key = String.fromCharCode(situation.late?.id ?? -1, ...situation.at.map(replica => replica.id)); // each ID fits 16 bits
    if (seen.has(key)) return;
    seen.add(key);
    level.push(situation);
    const failure = check(replicas, situation);
    return failure && { replicas, situation, failure };
  };
  let found = visit(first), steps = 0;
  for (; !found && level.length && seen.size < ENOUGH_SITUATIONS; steps++) {
    const situations = seen.size;
    for (const situation of level.splice(0)) {
      if (replicas.all.size > MAX_REPLICAS || replicas.characters > MAX_CHARACTERS) return { steps, situations };
      for (const next of follow(replicas, situation, isNarrow)) found ||= visit(next);
      if (found) break;
    }
  }
  return found || { steps, situations: seen.size };
}
