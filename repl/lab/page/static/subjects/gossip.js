// Gossip and anti-entropy: an arrow for each copy of a change, and on each card the number of copies that have arrived.
import { Subject, box } from './subject.js';

/** @typedef {{node: string, x: number}} Arrival */

export class Gossip extends Subject {
  /** @type {WeakMap<object, Arrival[]>} by change, so that the copies go when the history forgets the change */
  copies = new WeakMap();

  /**
   * A node reports a loss on each of its cut links. But among many nodes, it gossips to only some, perhaps not over this link.
   * @type {Subject['omits']}
   */
  omits({ kind, fault }) { return this.name === 'gossip' && kind === 'lost' && !!fault; }

  /** @type {Subject['draws']} */
  draws(event) { return event.kind === 'copy' && !!this.findChange(event.dots); }

  /** @type {Subject['hear']} The merge that follows a useful copy draws its arrow. */
  hear(event, x) {
    if (!this.draws(event)) return;
    const { node, from, sent, dots } = event, change = this.findChange(dots), earlier = this.copies.get(change) ?? [];
    /** @type {Arrival[]} */
    const arrivals = [...change.seen, ...earlier];
    this.copies.set(change, [...earlier, { node, x }]);
    // A node reports a pushed message only after it has merged it, unless gossip has brought it.
    const isUseful = event.lane === 'gossip' ? !arrivals.some(a => a.node === node) : !earlier.some(a => a.node === node);
    if (isUseful || !from) return;
    // Only a tab knows when a copy was sent. Elsewhere its arrow begins where its sender got the change.
    const start = sent ? this.history.scale.position(sent) : arrivals.find(a => a.node === from)?.x ?? x;
    const text = [`${from} sent ${node} a copy of ${change.plate}.`, `${node} had the change already.`];
    this.history.addArrow({ from, to: node, start, x, dots, text, tone: 'faint', isMinor: true });
  }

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
    return mark && this.findChange(mark.dots);
  }

  /** @type {Subject['heading']} */
  heading(position) {
    const change = this.latest(position);
    return change ? `Copies of ${change.what === 'exit' ? '−' : '+'} ${change.plate} at` : super.heading(position);
  }

  /** @type {Subject['card']} */
  card(node, position) {
    const change = this.latest(position), got = this.copies.get(change)?.filter(a => a.node === node && a.x <= position).length ?? 0;
    return change ? [box('copies', got === 1 ? '1 copy' : `${got} copies`)] : [];
  }
}
