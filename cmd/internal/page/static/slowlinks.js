// Marks the links that a fault makes slow or lossy. On a logarithmic time axis, a slow arrow looks much like any other, and
// a packet that is dropped at random has no arrow at all.
import { FADE } from './pen.js';

/** @typedef {import('./arrowlabels.js').Diagram} Diagram */
/** @typedef {{from: string, to: string, both?: boolean, delay?: number, drop?: number, dropPushes?: boolean}} Link see watch.faultLink */
/** @typedef {{name: string, plural: string, tone: string, dash: number[], amount: (link: Link) => string}} Effect */

/** @type {(fault: Record<string, any>, from: string, to: string) => Link | undefined} Finds a fault's link in one direction. */
export function findLink({ links }, from, to) {
  return links.find((/** @type {Link} */ link) => link.from === from && link.to === to || link.both && link.from === to && link.to === from);
}

/** @type {(diagram: Diagram, arrow: Record<string, any>) => boolean} Reports whether a message was sent over a slow link. */
export function isSlow({ history }, { from, to, start }) {
  return history.allFaults.some((/** @type {Record<string, any>} */ fault) =>
    fault.from <= start && start < fault.to && findLink(fault, from, to)?.delay);
}

/** @type {(link: Link) => string} */
function formatDelay({ delay }) {
  if (!delay) return '';
  return delay < 1000 ? `+${delay}ms` : `+${Math.round(delay) / 1000}s`;
}

/** @type {(link: Link) => string} A link that drops everything is drawn as a cut. */
function formatLoss({ drop = 0, dropPushes }) {
  if (drop > 0 && drop < 1) return `${Number((drop * 100).toPrecision(6))}%`;
  return dropPushes ? 'pushes' : '';
}

/** @type {Effect[]} amount is '' for a link without the effect. On a link with both, the dots show between the dashes. */
export const [SLOW, LOSSY] = [
  { name: 'slow', plural: 'delays', tone: 'warn', dash: [2, 5], amount: formatDelay },
  { name: 'lossy', plural: 'lossy links', tone: 'bad', dash: [12, 16], amount: formatLoss },
];

/** @type {(links?: Link[]) => number} Like "heal", it counts each direction. */
export const countLinks = (links = []) => links.length + links.filter(link => link.both).length;

/** @type {(links: Link[], effect: Effect) => string | undefined} Sums up links with the same amount, if they are too many to list. */
export function summarize(links, { amount }) {
  if (links.length < 3 || links.some(link => amount(link) !== amount(links[0]))) return undefined;
  return `${countLinks(links)} links ${amount(links[0])}`;
}

/** @typedef {{y: number, effect: Effect, ends: string, text: string}} Mark a line that is still in force, and its label */

/** @type {(diagram: Diagram, effect: Effect) => Mark[]} Draws a line next to the receiver's row for as long as a link has the effect. */
function drawEffect(diagram, effect) {
  const { pen, view, rows, targets } = diagram, marks = [];
  for (const { period: fault, left, right } of diagram.periods(diagram.history.allFaults)) {
    const summary = summarize(fault.links, effect), drawn = new Set();
    for (const link of fault.links.filter(effect.amount)) {
      const from = rows.get(link.from), to = rows.get(link.to);
      if (!from || !to || from.index === to.index) continue;
      const [above, below] = view.rows.slice(from.index < to.index ? to.index - 1 : to.index);
      const y = (above.top + above.height + below.top) / 2;
      if (summary && drawn.has(y)) continue;
      drawn.add(y);
      targets.addArea('fault', fault, left, y - 8, right, y + 8);
      pen.line(left, y, right, y, { colour: view.theme[effect.tone], width: 4, dash: effect.dash });
      const ends = `${link.from} ${link.both ? '↔' : '→'} ${link.to}`;
      const text = summary ?? `${ends} ${effect.amount(link)}`;
      if (fault.to > view.position) marks.push({ y, effect, ends: summary ? `${countLinks(fault.links)} links` : ends, text });
    }
  }
  return marks;
}

/** @type {(marks: Mark[]) => string[]} Returns labels for the lines at one height, the longest first. */
function describeMarks(marks) {
  const effects = [...Map.groupBy(marks, mark => mark.effect)], [{ effect, ends }] = marks;
  const long = effects.map(([{ name }, same]) => `${name}: ${same.map(mark => mark.text).join(', ')}`).join('; ');
  if (effects.length > 1) return [long, 'slow and lossy', 'faults'];
  return [long, marks.length > 1 ? `${marks.length} ${effect.plural}` : ends, effect.name];
}

/** @type {(diagram: Diagram, cuts: {isNow: boolean, top: number, bottom: number}[]) => void} */
export function drawSlowLinks(diagram, cuts) {
  const { pen, view, labels } = diagram, marks = [SLOW, LOSSY].flatMap(effect => drawEffect(diagram, effect));
  if (view.density === 'slim') return;
  // A label goes between the cards, clear of the arrows, unless a cut's label is there.
  for (const [y, together] of Map.groupBy(marks, mark => mark.y)) {
    const texts = describeMarks(together), style = { size: 15, weight: 650, colour: view.theme[together[0].effect.tone] };
    const isTaken = cuts.some(cut => cut.isNow && cut.top < y && y < cut.bottom);
    if (isTaken) labels.addLongest(pen, texts, view.left, [view.left + FADE, view.right], y, style);
    else pen.text(texts.find(text => pen.textWidth(text, style.size, style.weight) < view.width - view.lotLeft), view.lotLeft, y, style);
  }
}
