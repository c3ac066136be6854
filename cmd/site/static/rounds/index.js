import { Arrivals } from './arrivals.js';
import { Elections } from './elections.js';
import { Acknowledgements } from './log.js';
import { Probes } from './probes.js';
import { Digests, Pushes } from './pushes.js';
import { Repairs } from './repairs.js';

/** @type {Record<string, (typeof import('./rounds.js').Rounds)[]>} by the names in cmd/internal/session/subject.go */
const SUBJECTS = {
  gossip: [Pushes],
  'anti-entropy': [Digests],
  'failure detection': [Probes],
  consensus: [Arrivals, Acknowledgements, Elections, Repairs],
};

/** @type {WeakMap<object, import('./rounds.js').Rounds[]>} by the subject of a history, which each new run replaces */
const all = new WeakMap();

/**
 * Gives an event to the rounds of the present subject.
 * @param {import('./rounds.js').History} history
 * @param {import('./rounds.js').Event} event
 */
export function drawRounds(history, event) {
  const { subject } = history, rounds = all.get(subject) ?? (SUBJECTS[subject.name] ?? []).map(Kind => new Kind(history));
  all.set(subject, rounds);
  for (const round of rounds) round.hear(event);
}
