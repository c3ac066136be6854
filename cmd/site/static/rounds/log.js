// Consensus. The page infers votes, entries and commits from what the nodes report. These rounds add what changes no state:
// the acknowledgement of a vehicle's entry.
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */
/** @typedef {import('../page/subjects/log.js').Entry} Entry */

const REACTION = 2; // milliseconds in which a node stores an entry, and carries it out

export class Acknowledgements extends Rounds {
  /** @type {Map<string, number>} by follower: the highest index that it has acknowledged */
  acknowledged = new Map();
  /** @type {Map<string, Part>} by follower: the latest message of the leader with entries, or with news of a commit */
  appends = new Map();

  /** @type {Rounds['hear']} Tells the page when the leader has sent what a follower reports. */
  hear(event) {
    super.hear(event);
    const append = this.appends.get(event.node);
    if (append && event.at - append.at < REACTION && ['group', 'change', 'merge'].includes(event.kind)) event.sent = append.sent;
  }

  /** @type {Rounds['choose']} */
  choose(m) {
    if (m.type === 'MsgApp') this.appends.set(m.to, m);
    else if (m.type === 'MsgAppResp' && !m.reject) this.acknowledge(m, this.history.node(m.from).now.group?.tail ?? []);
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
