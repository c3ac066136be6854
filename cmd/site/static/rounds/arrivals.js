// Matches the arrows that the page infers from a node's state with the Raft messages that have just reached that node.
import { formatRPC } from '../rpc.js';
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */
/** @typedef {Record<string, any>} Arrow */

const REACTION = 2; // milliseconds within which a node stores and applies what it receives

/** @type {Record<string, string>} by the kind of arrow: see consensus.js */
const TYPES = { question: 'MsgVote', vote: 'MsgVoteResp', entry: 'MsgApp' };

export class Arrivals extends Rounds {
  /** @type {Part[]} */
  recent = [];

  /** @type {Rounds['choose']} */
  choose(m) { this.recent.push(m); }

  /** @type {Rounds['hear']} */
  hear(event) {
    this.recent = this.recent.filter(m => event.at - m.at < REACTION);
    super.hear(event);
    if (!['group', 'change', 'merge'].includes(event.kind)) return;
    event.sent = this.recent.findLast(m => m.to === event.node && m.type === 'MsgApp')?.sent ?? event.sent;
    event.annotate = (/** @type {Arrow} */ arrow) => {
      const m = !arrow.fields && this.recent.find(m => this.isDrawnAs(m, arrow));
      if (m) Object.assign(arrow, { start: Math.min(arrow.x, this.history.scale.position(m.sent)), fields: formatRPC(m) });
    };
  }

  /** @type {(m: Part, arrow: Arrow) => boolean} */
  isDrawnAs(m, { from, to, message, entry, isLogged }) {
    if (m.from !== from || m.to !== to) return false;
    if (isLogged) return m.commit >= this.history.node(to).now.group.commit;
    if (m.type !== TYPES[message]) return false;
    return !entry || m.index < entry.index && entry.index <= m.index + m.entries;
  }
}
