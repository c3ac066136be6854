// Gossip and anti-entropy. The nodes report each copy that arrives, so these rounds add only lost copies, and digests.
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */

const AWAITING = 100; // milliseconds after a change in which the lesson's own await compares digests

/** @type {(...names: string[]) => string} */
const pair = (...names) => names.sort().join();

export class Pushes extends Rounds {
  /** @type {Rounds['hear']} */
  hear(event) {
    const { state, from, to, at, dots = [] } = event, change = this.history.changes.get(dots[0]);
    if (state !== 'stopped' || !change?.plate) return;
    this.history.scale.mark(at);
    this.history.lost({ node: from, to, dots, what: undefined }, this.history.scale.place(at));
  }
}

/**
 * The first part of a lesson shows a comparison of equal digests. Each part shows the one after which a node pulls a vehicle.
 * Either node can have asked: if the version in a pull has news, the other node pulls, too.
 */
export class Digests extends Rounds {
  /** @type {Map<string, Part[]>} by pair of nodes: their messages since the latest request for a digest */
  rounds = new Map();
  mergedAt = 0; // when a node has last got changes

  /** @type {Rounds['hear']} */
  hear(event) {
    super.hear(event);
    const { kind, lane, node, from, at, made = [] } = event;
    if (kind !== 'merge') return;
    const [question, digest, ...pulls] = this.rounds.get(pair(node, from)) ?? [];
    const changes = pulls.findLast(m => m.isAnswer && m.to === node);
    const isNews = lane === 'pull' && made.some((/** @type {Part} */ change) => change.plate);
    this.mergedAt = at;
    if (!isNews || !changes) return;
    this.draw(question, 'digest?', [`${question.from} asked ${question.to} for its digest.`]);
    this.draw(digest, 'differs', [`${digest.from} sent its digest.`, `It differs from ${digest.to}’s.`], 'bad');
    for (const m of pulls) if (!m.isAnswer) this.draw(m, 'pull', [`${m.from} asked ${m.to} for the changes it is missing.`]);
    event.sent = changes.sent; // the node knows only when it has asked
  }

  /** @type {Rounds['choose']} */
  choose(m) {
    const { type, isAnswer, from, to } = m, round = this.rounds.get(pair(from, to)) ?? [];
    if (type === 'Digest' && !isAnswer) this.rounds.set(pair(from, to), [m]);
    else if (type === 'Digest' ? round.length === 1 : type === 'Pull' && round.length > 1) round.push(m);
    const [mine, theirs] = [to, from].map(name => this.history.node(name).now.digest);
    const isRoutine = type === 'Digest' && round[1] === m && mine === theirs && round[0].sent > this.mergedAt + AWAITING;
    if (!isRoutine || this.part !== 1 || !this.isFirst('equal')) return;
    this.draw(round[0], 'digest?', [`${to} asked ${from} for its digest.`]);
    this.announce(m, 'equal', [`${to} compared its digest with ${from}’s.`, 'They match, so there is nothing to do.']);
  }
}
