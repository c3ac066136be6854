// Consensus. The page infers votes, entries and commits from what the nodes report. These rounds add what changes no state:
// the acknowledgement of a vehicle's entry.
import { tailOf } from '../page/subjects/logcolumns.js';
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */
/** @typedef {import('../page/subjects/log.js').Entry} Entry */

export class Acknowledgements extends Rounds {
  /** @type {Map<string, number>} by follower: the highest index that it has acknowledged */
  acknowledged = new Map();

  /** @type {Rounds['choose']} */
  choose(m) {
    if (m.type !== 'MsgAppResp' || m.reject) return;
    const reported = this.history.scale.position(m.sent + 1); // the follower reports its log just after it replies
    this.acknowledge(m, tailOf(this.history.node(m.from), reported));
  }

  /**
   * @param {Part} m
   * @param {Entry[]} tail of the follower
   */
  acknowledge(m, tail) {
    const { from, to, index } = m, before = this.acknowledged.get(from) ?? 0;
    const entry = tail.findLast(e => before < e.index && e.index <= index && e.wants[0]?.plate);
    this.acknowledged.set(from, index);
    if (!entry || entry.committed) return;
    this.draw(m, `stored ${entry.index}`, [`${from} told ${to} that it had stored entry ${entry.index}.`], 'soft');
  }
}
