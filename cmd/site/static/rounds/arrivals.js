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
      const messages = arrow.fields ? [] : this.findMessages(arrow);
      if (!messages.length) return;
      const sent = Math.max(...messages.map(m => m.sent));
      Object.assign(arrow, { start: Math.min(arrow.x, this.history.scale.position(sent)), fields: messages.map(formatRPC).join('\n') });
    };
  }

  /** @type {(arrow: Arrow) => Part[]} An arrow with a range of entries can stand for several appends. */
  findMessages({ from, to, message, entry, isLogged, indexes = entry && [entry.index] }) {
    // If appends overlap, the follower has accepted the one that reaches furthest back.
    const all = this.recent.filter(m => m.from === from && m.to === to).sort((a, b) => (a.index ?? 0) - (b.index ?? 0));
    if (isLogged) return all.filter(m => m.commit >= this.history.node(to).now.group.commit).slice(0, 1);
    const typed = all.filter(m => m.type === TYPES[message]);
    if (!indexes) return typed.slice(0, 1);
    /** @type {Part[]} */
    const appends = indexes.flatMap((/** @type {number} */ i) => typed.find(m => m.index < i && i <= m.index + m.entries) ?? []);
    return [...new Set(appends)];
  }
}
