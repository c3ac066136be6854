// Log matching: a follower rejects an append that doesn't continue its log, and the leader retries from an earlier entry.
import { findEntry, tailOf } from '../page/subjects/logcolumns.js';
import { entryRange } from '../page/words.js';
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */

const MOST_APPENDS = 500; // enough to cover the round trip on a slow link

export class Repairs extends Rounds {
  /** @type {Part[]} the latest appends */
  appends = [];
  /** @type {Map<string, {append: Part, reply: Part, reason: string, retry?: Part}>} by follower: its last rejection, until it is repaired */
  rejections = new Map();

  /** @type {Rounds['choose']} */
  choose(m) {
    if (m.type === 'MsgAppResp' && m.reject) this.drawRejection(m);
    if (m.type !== 'MsgApp') return;
    if (this.appends.push(m) > MOST_APPENDS) this.appends.shift();
    const rejection = this.rejections.get(m.to);
    if (rejection && m.term === rejection.append.term && m.index < rejection.append.index && m.entries) rejection.retry = m;
  }

  /** @param {Part} reply */
  drawRejection(reply) {
    const { history } = this, { from: follower, to: leader, index, term } = reply, earlier = this.rejections.get(follower)?.append;
    if (earlier && earlier.term === term && earlier.index <= index) return; // the leader sent this one before it knew
    const append = this.appends.findLast(m => m.to === follower && m.term === term && m.index === index && m.at <= reply.sent);
    const node = history.node(follower), then = history.scale.position(reply.sent + 1), end = tailOf(node, then).at(-1)?.index;
    if (!append || !end) return; // a new member has no log to compare
    const own = findEntry(history, node, then, index), ownTerm = own ? `term ${own.term}` : 'another term';
    if (own?.term === append.logTerm) return; // this was a duplicate, which arrived together with the retry
    const what = append.entries ? entryRange(index + 1, index + append.entries) : 'an empty append';
    const reason = end < index ? `its log ended at ${end}` : `its own was from ${ownTerm}`;
    const text = [`${follower} rejected ${what}.`, `It needed entry ${index} from term ${append.logTerm} first, but ${reason}.`];
    const { x } = this.draw(append, append.entries ? what : `have ${index}?`, [`${leader} sent ${follower} ${what}.`], 'soft');
    this.draw(reply, 'rejected', text, 'bad');
    history.addNote(follower, x, end < index ? `${index} missing` : `${index} differs`, 'bad', text);
    history.headlines.add(history.scale.place(reply.at), 6, 'note', { text, indexes: [index] });
    const problem = end < index ? `it had no entry ${index}` : `its entry ${index} was from ${ownTerm}, not ${append.logTerm}`;
    this.rejections.set(follower, { append, reply, reason: `${follower} rejected ${what} because ${problem}.` });
  }

  /** @type {Rounds['hear']} Announces the repair once the follower has stored the retry. */
  hear(event) {
    super.hear(event);
    const { kind, node, group, at } = event, { append, reply, reason, retry } = this.rejections.get(node) ?? {};
    if (kind !== 'group' || !append || group.tail?.at(-1).term !== append.term || group.tail.at(-1).index < append.index) return;
    this.rejections.delete(node);
    if (!retry || !reply) return; // it got a snapshot instead
    const { history } = this, { scale } = history, { from, index, entries, sent } = retry;
    const remedy = `The logs matched at ${index}, so ${from} sent ${entryRange(index + 1, index + entries)}.`;
    const text = [`${from}, the leader, repaired ${node}’s log.`, `${reason} ${remedy}`];
    for (const time of [sent, at]) scale.mark(time);
    history.addNote(from, scale.position(sent), 'retries', 'ink', text);
    history.headlines.add(scale.place(at), 6, 'note', { text, indexes: [index + 1, append.index, index + entries] });
    event.isRetry = true;
    event.whyResent = this.explainRetry(reply, retry);
  }

  /**
   * Says how the leader chose where to resume. A rejection carries the index and term of the follower's last entry that
   * might match, and the leader skips its own entries from later terms: see findConflictByTerm in go.etcd.io/raft.
   * @type {(reply: Part, retry: Part) => string}
   */
  explainRetry({ from: follower, to: leader, rejectHint, logTerm }, { index, sent }) {
    const { history } = this, hint = `${follower} had replied that nothing after its entry ${rejectHint} (term ${logTerm}) could match.`;
    if (index === rejectHint) return `${hint} ${leader} has the same entry, so it resumed after that one.`;
    const own = findEntry(history, history.node(leader), history.scale.position(sent), rejectHint);
    if (!own || own.term <= logTerm) return `${hint} To be safe, ${leader} went back further, and resumed after ${index}.`;
    return `${hint} ${leader}’s entry ${rejectHint} is from term ${own.term}, so it went back to ${index}, ` +
      `its last entry from term ${logTerm} or earlier, and resumed after that one.`;
  }
}
