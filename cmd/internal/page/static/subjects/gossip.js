// Gossip and anti-entropy: an arrow for each copy of a change, and on each card the number of copies that have arrived.
import { Subject, box } from './subject.js';

/** @typedef {{node: string, x: number, lane?: string}} Arrival */

const BEHIND = 6; // units by which a useless copy ends behind the merge at least
const FORGOTTEN = 1000; // units after which the page has missed a merge

export class Gossip extends Subject {
  /** @type {WeakMap<object, Arrival[]>} by change, so that the copies go when the history forgets the change */
  copies = new WeakMap();
  /** @type {{change: {seen: Arrival[]}, lane?: string, arrow: Record<string, any>}[]} copies before the merge; the first has a lane */
  waiting = [];

  /**
   * A node reports a loss on each of its cut links. But among many nodes, it gossips to only some, perhaps not over this link.
   * @type {Subject['omits']}
   */
  omits({ kind, fault }) { return this.name === 'gossip' && kind === 'lost' && !!fault; }

  /** @type {Subject['draws']} */
  draws(event) { return event.kind === 'copy' && !!this.findChange(event.dots); }

  /** @type {Subject['hear']} The merge that follows a useful copy draws its arrow. */
  hear(event, x) {
    if (this.draws(event)) this.count(event, x);
    this.waiting = this.waiting.filter(({ change, lane, arrow }) => {
      const merged = change.seen.findLast(arrival => arrival.node === arrow.to && this.isCurrent(arrival));
      if (merged && !(lane && merged.lane === lane)) this.history.addArrow({ ...arrow, x: Math.max(arrow.x, merged.x + BEHIND) });
      return !merged && x - arrow.x < FORGOTTEN;
    });
  }

  /** @type {Subject['hear']} */
  count(event, x) {
    const { node, from, sent, dots } = event, change = this.findChange(dots), earlier = this.copies.get(change) ?? [];
    /** @type {Arrival[]} */
    const arrivals = [...change.seen, ...earlier].filter(a => this.isCurrent(a));
    this.copies.set(change, [...earlier, { node, x }]);
    // A node reports a pushed message only after it has merged it, unless gossip has brought it.
    const isFirst = !(event.lane === 'gossip' ? arrivals : earlier).some(a => a.node === node && this.isCurrent(a));
    if (!from) return;
    // Only a tab knows when a copy was sent. Elsewhere its arrow begins where its sender got the change.
    const start = sent ? this.history.scale.position(sent) : arrivals.find(a => a.node === from)?.x ?? x;
    const text = [`${from} sent ${node} a copy of ${change.plate}.`, `${node} already had the change.`];
    const arrow = { from, to: node, start, x, dots, text, tone: 'faint', isMinor: true };
    this.waiting.push({ change, arrow, lane: isFirst ? event.lane : undefined }); // a pull can still overtake the first copy
  }

  /** @type {(arrival: Arrival, position?: number) => boolean} Reports whether the process that got a change still runs at a position. */
  isCurrent({ node, x }, position) { return this.history.node(node).at(x)?.life === this.history.node(node).at(position)?.life; }

  /**
   * Returns the first entry or exit among some changes.
   * @param {string[]} dots
   */
  findChange(dots) { return dots.map(dot => this.history.changes.get(dot)).find(change => change?.plate); }

  /**
   * Returns the latest entry or exit up to a position. The cards count its copies.
   * @param {number} position
   */
  latest(position) {
    const mark = this.history.marks.findLast(m => m.x <= position && (m.what === 'entry' || m.what === 'exit'));
    const change = mark && this.findChange(mark.dots);
    return change?.at >= this.history.detailsSince ? change : undefined;
  }

  /** @type {Subject['heading']} */
  heading(position) {
    const change = this.latest(position);
    return change ? `Copies of ${change.what === 'exit' ? '−' : '+'} ${change.plate} at` : super.heading(position);
  }

  /** @type {Subject['card']} */
  card(node, position) {
    const change = this.latest(position), copies = this.copies.get(change) ?? [];
    const got = copies.filter(a => a.node === node && a.x <= position && this.isCurrent(a, position)).length;
    return change ? [box('copies', got === 1 ? '1 copy' : `${got} copies`)] : [];
  }
}
