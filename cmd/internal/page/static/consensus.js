// With --ledger raft, this module records which node votes for which, which one leads, and which entries wait in each
// node's log. After each change, a node reports its whole state, and this module finds out what is new.

import { isFromUser } from './spread.js';

const NOTHING = { term: 0, leader: '', vote: '', votes: [], voters: [], learners: [], log: [], replaced: [] };
export const isSame = a => b => a.index === b.index && a.term === b.term;
/**
 * Reports whether two entries have the same requests of the same node. A node sends its requests again if a leader does
 * not answer.
 */
const isCopy = a => b => a.from === b.author && JSON.stringify(a.wants) === JSON.stringify(b.wants);

export class Consensus {
  constructor(history) {
    this.history = history;
    this.leaderships = []; // periods in which a node led the group
    this.entries = []; // periods in which a node had an entry in its log without knowing that it is committed
    this.uncommitted = new Map(); // by node: the entries whose periods have not ended
    this.committed = new Map(); // by node: the entries that it has committed last, which it applies next
    this.dots = new Map(); // by index and term of an entry: the changes that the entry has made
    this.votedAt = new Map(); // by node and term, as in "gary/3": the position at which gary voted in term 3
    this.requestedAt = new Map(); // by node: the position at which it sent requests to the leader
  }

  /** Returns whether the diagram needs room for a new state of a node. */
  hasNews({ node, group }) {
    const before = this.before(node);
    return group.term !== before.term || group.vote !== before.vote || group.leader !== before.leader || group.votes.length > before.votes.length ||
      !!group.waiting && !before.waiting || group.log.length < before.log.length || group.log.some(entry => !before.log.some(isSame(entry)));
  }

  before(name) { return this.history.nodes.get(name)?.now.group ?? NOTHING; }

  /** Records the new state of a node, and adds marks, arrows and headlines for what has changed. */
  report({ node, group, sent, cause }, x) {
    const before = this.before(node), isNewTerm = group.term !== before.term;
    if (group.vote && (isNewTerm || !before.vote)) this.vote(node, group, x);
    for (const voter of group.votes) if (isNewTerm || !before.votes.includes(voter)) this.countVote(voter, node, group, x);
    // A node sends its requests again to a new leader.
    if (group.waiting && (!before.waiting || group.leader !== before.leader)) this.requestedAt.set(node, x);
    for (const entry of group.log) if (!before.log.some(isSame(entry))) this.store(node, group, entry, x, sent);
    this.setState(node, group, x);
    if (group.leader === before.leader) return;
    if (group.leader === node) this.history.stops.push(x);
    const leadership = this.leaderships.findLast(r => r.node === node), isReplaced = () => this.history.running().some(n => n.now.group?.leader === n.name);
    if (group.leader === node) leadership.cause = cause; // only a tab knows what started the election
    if (group.leader === node) this.history.headlines.add(x, 6, 'leadership', leadership); // stays longer, because much happens in the next milliseconds
    else if (before.leader === node && !isReplaced()) this.history.headlines.add(x, 4, 'leadership', leadership);
  }

  /** Takes the state of a node from a snapshot. The page misses an election if the leader has served it. */
  catchUp(node, group, x) {
    const { term } = this.before(node);
    this.setState(node, group, x);
    if (group.leader === node && term && term < group.term) this.history.headlines.add(x, 6, 'leadership', this.leaderships.at(-1));
  }

  /** Records the state of a node, but no votes and no messages. A snapshot does not say when these were. */
  setState(node, group, x) {
    this.history.addNode(node).set(x, { group });
    const leadership = this.leaderships.findLast(r => r.node === node && r.to === Infinity);
    if (leadership && (group.leader !== node || group.term !== leadership.term)) leadership.to = x;
    if (group.leader === node && leadership?.to !== Infinity) this.leaderships.push({ node, term: group.term, votes: group.votes, from: x, to: Infinity });
    const open = this.uncommitted.get(node) ?? [], stays = entry => group.log.some(isSame(entry));
    for (const entry of open) if (!stays(entry)) this.end(entry, group.replaced.some(isSame(entry)) ? 'replaced' : 'committed', x);
    const added = group.log.filter(entry => !open.some(isSame(entry)))
      .map(entry => ({ ...entry, node, author: entry.from, from: x, to: Infinity, outcome: '', dots: this.dotsOf(entry), isAgain: open.some(isCopy(entry)) }));
    this.entries.push(...added);
    const committed = open.filter(entry => entry.outcome === 'committed');
    if (committed.length) this.committed.set(node, committed);
    this.uncommitted.set(node, [...open.filter(stays), ...added]);
  }

  end(entry, outcome, x) {
    Object.assign(entry, { to: x, outcome });
    const plate = entry.wants.find(want => want.plate)?.plate;
    if (outcome !== 'replaced' || entry.isAgain || !plate) return;
    const mark = { x, node: entry.node, what: 'dropped', plate, entry, colour: -1, dots: entry.dots };
    this.history.marks.push(mark);
    this.history.stops.push(x);
    this.history.headlines.add(x, 4, 'mark', mark);
  }

  /** Ends the periods of a node without its old log: its process has ended, or it has got a whole state instead. */
  forget(node, x) {
    for (const period of [...this.leaderships.filter(r => r.node === node), ...this.uncommitted.get(node) ?? []]) period.to = Math.min(period.to, x);
    this.uncommitted.delete(node);
    this.requestedAt.delete(node);
  }

  vote(node, { vote, term, voters }, x) {
    const { history } = this, isCandidate = vote === node;
    this.votedAt.set(`${node}/${term}`, x);
    const mark = { x, node, what: isCandidate ? 'candidate' : 'vote', term, vote, voters, colour: -1, dots: [] };
    history.marks.push(mark);
    history.stops.push(x);
    if (isCandidate && voters.length > 1) history.headlines.add(x, 3, 'mark', mark);
    if (!isCandidate) this.send('question', vote, this.votedAt.get(`${vote}/${term}`), node, x, { term });
  }

  countVote(voter, node, { term }, x) { this.send('vote', voter, this.votedAt.get(`${voter}/${term}`), node, x, { term }); }

  /**
   * Records that a node has added an entry to its log. The leader got the entry from the node that made the requests,
   * and all other nodes got it from the leader. Only a tab knows when that has sent it.
   */
  store(node, { leader }, entry, x, sent) {
    const { history } = this, isMinor = !entry.wants.some(isFromUser), more = { entry, isMinor, dots: this.dotsOf(entry) };
    if (node === leader) {
      this.send('request', entry.from, this.requestedAt.get(entry.from), node, x, more);
      this.requestedAt.delete(entry.from);
    } else {
      const stored = this.entries.findLast(e => e.node === leader && isSame(entry)(e))?.from;
      this.send('entry', leader, sent ? history.scale.position(sent) : this.earliest(leader, node, stored), node, x, more);
    }
    history.marks.push({ x, node, what: 'stored', colour: -1, ...more });
    if (node !== leader || isMinor) return;
    history.stops.push(x);
    if (this.entries.some(e => e.to > x && isCopy(entry)(e))) return;
    history.act(x);
    history.headlines.add(x, 2, 'mark', history.marks.at(-1));
  }

  /** Returns the first position at which a leader could send a node what it has had since another position, if that is known. */
  earliest(leader, node, since) {
    const cuts = this.history.allFaults.filter(fault => fault.cut.has(`${leader}>${node}`) && fault.to < Infinity);
    const elected = this.leaderships.findLast(leadership => leadership.node === leader)?.from ?? 0;
    return since === undefined ? since : Math.max(since, elected, ...cuts.map(cut => cut.to));
  }

  /** Returns the list of the changes that an entry makes. The list is empty until a node carries out the entry. */
  dotsOf({ index, term }) {
    const key = `${index}/${term}`;
    if (!this.dots.has(key)) this.dots.set(key, []);
    return this.dots.get(key);
  }

  /** Finds the entry whose requests a node has carried out, and records the changes that the entry has made. */
  carryOut(node, made) {
    const [{ dot, what, plate, gate }] = made, isWanted = want => want?.what === what && want.plate === plate && want.gate === gate;
    // Changes can arrive ahead of their commit.
    const candidates = [...this.committed.get(node) ?? [], ...this.uncommitted.get(node) ?? []];
    const entry = candidates.find(e => (e.dots[0] ?? dot) === dot && dot.startsWith(e.author + '/') && isWanted(e.wants[0]));
    if (entry?.dots.length === 0) entry.dots.push(...made.map(c => c.dot));
  }

  /** Adds an arrow for a message, if the page knows when it was sent. */
  send(message, from, start, to, x, more) {
    if (start === undefined || from === to) return;
    this.history.arrows.push({ message, from, start: Math.min(start, x), to, x, colour: -1, dots: [], ...more });
  }

  forgetBefore(x) {
    const isLater = period => period.to >= x;
    this.leaderships = this.leaderships.filter(isLater);
    this.entries = this.entries.filter(isLater);
    const needed = new Set([...this.entries, ...this.history.marks, ...this.history.arrows].map(item => item.dots));
    for (const [key, dots] of this.dots) if (!needed.has(dots)) this.dots.delete(key);
    for (const [key, position] of this.votedAt) if (position < x) this.votedAt.delete(key);
  }
}
