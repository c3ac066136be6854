// Matches the arrows that the page infers from a node's state with the Raft messages that have just reached that node.
import { formatRPC } from '../rpc.js';
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */
/** @typedef {Record<string, any>} Arrow */

const REACTION = 2; // milliseconds within which a node stores and applies what it receives
const MOST_MESSAGES = 1000; // over ten seconds of heartbeats

/** @type {Record<string, string>} by the kind of arrow: see consensus.js */
const TYPES = { question: 'MsgVote', vote: 'MsgVoteResp', entry: 'MsgApp' };

export class Arrivals extends Rounds {
  /** @type {Part[]} */
  latest = [];
  /** @type {Part[]} those that may have caused the current event */
  recent = [];

  /** @type {Rounds['choose']} */
  choose(m) {
    if (!m.type.startsWith('Msg')) return;
    // TCP delivers in order, so whatever has overtaken a held or lost message only takes effect now.
    for (const other of this.latest) if (other.id > m.id && other.from === m.from && other.to === m.to) other.at = m.at;
    if (this.latest.push(m) > MOST_MESSAGES) this.latest.shift();
  }

  /** @type {Rounds['hear']} */
  hear(event) {
    super.hear(event);
    if (!['group', 'change', 'merge'].includes(event.kind)) return;
    this.recent = this.latest.filter(m => event.at - m.at < REACTION);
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
