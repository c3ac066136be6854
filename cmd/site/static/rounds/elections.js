// What leads up to an election: the timers, the reason why a node gives up on its leader, and the pre-votes.
import { duration } from '../page/words.js';
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */
/** @typedef {import('../page/timers.js').Timer} Timer */

const TIMED_OUT = 'timed out';

export class Elections extends Rounds {
  /** @type {Map<string, Part>} by candidate and voter: the latest request for a pre-vote */
  requests = new Map();
  /** @type {Map<string, {part: unknown, text?: string}>} by node: why it last lost its leader */
  causes = new Map();

  /** @type {Rounds['hear']} */
  hear(event) {
    super.hear(event);
    const { kind, node, group } = event, { subject: { timers }, consensus, headlines, scale } = this.history;
    if (kind === 'timer') (timers.get(node) ?? timers.set(node, []).get(node))?.push(/** @type {Timer} */ (event));
    if (kind !== 'group') return;
    if (!group.leader && consensus.before(node).leader) this.causes.set(node, { part: this.part, text: this.markCause(event) });
    const cause = this.causes.get(node);
    if (cause?.part === this.part) event.cause = cause?.text; // for the headline, if the node wins
    const { item } = headlines.all.at(-1) ?? {};
    if (group.leader && item?.label === TIMED_OUT && item.node === node) {
      headlines.add(scale.place(event.at), 4, 'note', { text: [`${node} heard from ${group.leader} and stopped asking.`], isAside: true });
    }
  }

  /** @type {(event: import('./rounds.js').Event) => string | undefined} Marks why a node has lost its leader, and returns the reason. */
  markCause({ node, group, at }) {
    const { history } = this, { leader, term } = history.consensus.before(node);
    if (group.term !== term || !group.voters.includes(node)) return; // the election has already begun, or isn't its business
    // A lost majority, a commit and a finished election are bigger news.
    const hasMajority = 2 * history.running().filter(n => group.voters.includes(n.name)).length > group.voters.length;
    const isNews = hasMajority && !history.headlines.showsResult && history.headlines.all.at(-1)?.kind !== 'note';
    /** @type {(label: string, text: string[]) => string} */
    const mark = (label, text) => {
      history.scale.mark(at);
      const note = history.addNote(node, history.scale.place(at), label, leader === node ? 'soft' : 'bad', text);
      if (isNews) history.headlines.add(note.x, 4, 'note', { ...note, isAside: true });
      return text[0];
    };
    if (leader === node) return mark('steps down', [`${node} stepped down.`, "It hadn't heard from a majority in time."]);
    // The report of the next timer may have overtaken this event.
    const timer = history.subject.timers.get(node)?.findLast(setting => setting.at < at - 1);
    if (timer?.due && timer.due <= at) {
      const silence = duration(at - timer.at);
      return mark(TIMED_OUT, [`${node}'s election timeout expired.`, `It had heard nothing from ${leader} for ${silence}.`]);
    }
    if (history.node(leader).now.state === 'dead') {
      const cause = `${node} lost its connection to ${leader}.`;
      return mark('disconnected', [cause, "Unlike in the Raft paper, it doesn't wait for its election timeout."]);
    }
  }

  /** @type {Rounds['choose']} Pre-votes repeat until a node wins, so this draws one of each kind, and again after a fault changes. */
  choose(m) {
    const { type, from, to } = m, { consensus, faults } = this.history, { leader, term, tail = [] } = consensus.before(from);
    if (type === 'MsgPreVote' && this.isRedundant(m)) this.requests.delete(`${from}>${to}`);
    else if (type === 'MsgPreVote') {
      this.requests.set(`${from}>${to}`, m);
      if (!leader && this.isFirst(type, from, to, term, faults.size)) {
        this.drawRequest(m);
        this.markIgnored(m, term);
      }
    }
    const request = this.requests.get(`${to}>${from}`), last = tail.at(-1);
    if (type !== 'MsgPreVoteResp' || !request || !this.isFirst(type, from, to, term, faults.size, m.reject)) return;
    this.drawRequest(request);
    const refusal = `${from} refused ${to} its pre-vote.`;
    if (!m.reject) this.draw(m, 'I would', [`${from} would vote for ${to}.`, "A pre-vote doesn't use up its vote."], 'faint');
    else if (!leader && last && (request.logTerm - last.term || request.index - last.index) < 0) {
      const reason = `Its log ends at entry ${last.index} (term ${last.term}), and ${to}'s at ${request.index} (term ${request.logTerm}).`;
      this.announce(m, 'no: old log', [refusal, reason], 'bad');
    } else if (term > consensus.before(to).term) this.draw(m, 'no: old term', [refusal, `Term ${term} has already begun.`], 'faint');
    else this.draw(m, 'no', [refusal], 'faint');
  }

  /** @type {(request: Part) => boolean} When a node that missed an election returns, the leader's refusal stands for its followers'. */
  isRedundant({ from, to, logTerm }) {
    const { consensus, faults } = this.history, { leader, term } = consensus.before(to);
    if (faults.size || !leader || [from, to].includes(leader)) return false;
    return term > logTerm;
  }

  /** @type {(request: Part, term: number) => void} Explains the silence of a node that still has the leader of the sender's term. */
  markIgnored({ from, to, at }, term) {
    const { history } = this, voter = history.consensus.before(to);
    if (!voter.leader || [from, to].includes(voter.leader) || voter.term !== term) return;
    const text = [`${to} ignored ${from}'s pre-vote.`, `It hasn't given up on its leader, ${voter.leader}.`];
    history.addNote(to, history.scale.place(at), 'has a leader', 'soft', text);
  }

  /** @param {Part} m */
  drawRequest(m) {
    const text = [`${m.from} asked whether ${m.to} would vote for it.`, 'A new term starts only if a majority would.'];
    m.arrow ??= this.draw(m, 'pre-vote?', text, 'faint');
  }
}
