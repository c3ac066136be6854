import { Acknowledgements } from './log.js';
import { Probes } from './probes.js';
import { Digests, Pushes } from './pushes.js';
import { Rounds } from './rounds.js';

/** @type {Record<string, typeof Rounds>} by the names in repl/lab/session/subject.go */
const SUBJECTS = { gossip: Pushes, 'anti-entropy': Digests, 'failure detection': Probes, consensus: Acknowledgements };

/** @type {WeakMap<object, Rounds>} by the subject of a history, which each new run replaces */
const all = new WeakMap();

/**
 * Gives an event to the rounds of the present subject.
 * @param {import('./rounds.js').History} history
 * @param {import('./rounds.js').Event} event
 */
export function drawRounds(history, event) {
  const { subject } = history, rounds = all.get(subject) ?? new (SUBJECTS[subject.name] ?? Rounds)(history);
  all.set(subject, rounds);
  rounds.hear(event);
}
