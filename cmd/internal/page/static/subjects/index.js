import { Detection } from './detection.js';
import { Dots } from './dots.js';
import { Gossip } from './gossip.js';
import { Log } from './log.js';
import { Subject } from './subject.js';

/**
 * @typedef {object} Choice a subject that the viewer can choose. A slide has the same fields subject and hidden.
 * @property {string} label
 * @property {string} subject its name in cmd/internal/session/subject.go
 * @property {string} hidden see hidden.js
 * @property {typeof Subject} type
 * @property {string} [ledger] the only one under which it shows anything
 * @property {boolean} [needsDetails] see watch.Hub.WantDetails
 */

/** @type {Choice[]} */
export const CHOICES = [
  { label: 'Vehicles', subject: '', hidden: '', type: Subject },
  { label: 'Gossip', subject: 'gossip', hidden: 'digests gates members', type: Gossip, ledger: 'crdt', needsDetails: true },
  { label: 'Dots', subject: 'dots', hidden: 'digests gates members', type: Dots, ledger: 'crdt' },
  { label: 'Failure detection', subject: 'failure detection', hidden: 'digests gates', type: Detection },
  { label: 'Logs', subject: 'consensus', hidden: 'digests gates members', type: Log, ledger: 'raft', needsDetails: true },
];

/** @type {(name?: string) => Choice} Returns the choice that draws a subject. The further subjects of lessons hide other things. */
export const choiceOf = name => CHOICES.find(({ subject }) => subject === (name === 'anti-entropy' ? 'gossip' : name)) ?? CHOICES[0];
