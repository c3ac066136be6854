import { Detection } from './detection.js';
import { Dots } from './dots.js';
import { Gossip } from './gossip.js';
import { Log } from './log.js';
import { Subject } from './subject.js';

/** @type {Record<string, typeof Subject>} by the names in repl/lab/session/subject.go */
const SUBJECTS = { gossip: Gossip, 'anti-entropy': Gossip, dots: Dots, 'failure detection': Detection, consensus: Log };

/** @type {(name: string, history: import('./subject.js').History) => Subject} */
export const makeSubject = (name, history) => new (SUBJECTS[name] ?? Subject)(name, history);
