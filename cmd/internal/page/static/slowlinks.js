// Marks the links that a fault delays. On a logarithmic time axis, a slow arrow looks much like any other.
import { FADE } from './pen.js';

/** @typedef {import('./arrowlabels.js').Diagram} Diagram */
/** @typedef {{from: string, to: string, both?: boolean, delay?: number}} Link one of a fault's links, with its delay in ms */

/** @type {(fault: Record<string, any>, from: string, to: string) => Link | undefined} Finds a fault's link in one direction. */
export function findLink({ links }, from, to) {
  return links.find((/** @type {Link} */ link) => link.from === from && link.to === to || link.both && link.from === to && link.to === from);
}

/** @type {(diagram: Diagram, arrow: Record<string, any>) => boolean} Reports whether a message was sent over a slow link. */
export function isSlow({ history }, { from, to, start }) {
  return history.allFaults.some((/** @type {Record<string, any>} */ fault) =>
    fault.from <= start && start < fault.to && findLink(fault, from, to)?.delay);
}

/** @type {(delay: number) => string} */
const formatDelay = delay => delay < 1000 ? `+${delay}ms` : `+${Math.round(delay) / 1000}s`;

/** @type {(link: Link) => string} */
const describeDelay = ({ from, to, both, delay = 0 }) => `${from} ${both ? '↔' : '→'} ${to} ${formatDelay(delay)}`;

/** @type {(links?: Link[]) => number} Like "heal", it counts each direction. */
export const countLinks = (links = []) => links.length + links.filter(link => link.both).length;

/** @type {(links: Link[]) => string | undefined} Sums up links with the same delay, if they are too many to list. */
export function summarizeDelays(links) {
  if (links.length < 3 || links.some(link => link.delay !== links[0].delay)) return undefined;
  return `${countLinks(links)} links ${formatDelay(links[0].delay ?? 0)}`;
}

/**
 * Draws a dotted line next to the receiver's row for as long as a link is slow.
 * @type {(diagram: Diagram, cuts: {isNow: boolean, top: number, bottom: number}[]) => void}
 */
export function drawSlowLinks(diagram, cuts) {
  const { pen, view, rows, labels, targets } = diagram, style = { size: 15, weight: 650, colour: view.theme.warn };
  /** @type {Map<number, string[]>} the delays in force, by the height of their line */
  const active = new Map();
  for (const { period: fault, left, right } of diagram.periods(diagram.history.allFaults)) {
    const summary = summarizeDelays(fault.links), drawn = new Set();
    for (const link of fault.links) {
      const from = rows.get(link.from), to = rows.get(link.to);
      if (!link.delay || !from || !to || from.index === to.index) continue;
      const [above, below] = view.rows.slice(from.index < to.index ? to.index - 1 : to.index);
      const y = (above.top + above.height + below.top) / 2;
      if (summary && drawn.has(y)) continue;
      drawn.add(y);
      targets.addArea('fault', fault, left, y - 8, right, y + 8);
      pen.line(left, y, right, y, { colour: style.colour, width: 4, dash: [2, 5] });
      const label = summary ?? describeDelay(link);
      if (fault.to > view.position && view.density !== 'slim') active.set(y, [...active.get(y) ?? [], label]);
    }
  }
  // A label goes between the cards, clear of the arrows, unless a cut's label is there.
  for (const [y, delays] of active) {
    const texts = [`slow: ${delays.join(', ')}`, delays.length > 1 ? `${delays.length} delays` : delays[0].split(' +')[0], 'slow'];
    const isTaken = cuts.some(cut => cut.isNow && cut.top < y && y < cut.bottom);
    if (isTaken) labels.addLongest(pen, texts, view.left, [view.left + FADE, view.right], y, style);
    else pen.text(texts.find(text => pen.textWidth(text, style.size, style.weight) < view.width - view.lotLeft), view.lotLeft, y, style);
  }
}
