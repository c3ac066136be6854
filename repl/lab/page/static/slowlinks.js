// Marks the links that a fault delays. On a logarithmic time axis, a slow arrow looks much like any other.
import { FADE } from './pen.js';

/** @typedef {import('./arrowlabels.js').Diagram} Diagram */

const DELAY = /^link ([\w-]+)(<?>)([\w-]+) .*delay (\S*[1-9]\S*)/;

/** @type {(fault: {what?: string}) => {from: string, to: string, isBoth: boolean, delay: string} | null} */
function readDelay({ what = '' }) {
  const [match, from, sign, to, delay] = DELAY.exec(what) ?? [];
  return match ? { from, to, isBoth: sign === '<>', delay } : null;
}

/** @type {(diagram: Diagram, arrow: Record<string, any>) => boolean} Reports whether a message was sent over a slow link. */
export function isSlow({ history }, { from, to, start }) {
  return history.allFaults.some((/** @type {Record<string, any>} */ fault) => {
    const link = fault.from <= start && start < fault.to && readDelay(fault);
    return link && (link.from === from && link.to === to || link.isBoth && link.from === to && link.to === from);
  });
}

/** @type {(diagram: Diagram) => void} Draws a band next to the receiver's row for as long as a link is slow. */
export function drawSlowLinks(diagram) {
  const { pen, view, rows, labels, targets } = diagram, colour = view.theme.warn;
  for (const { period: fault, start, left, right } of diagram.periods(diagram.history.allFaults)) {
    const link = readDelay(fault), from = rows.get(link?.from), to = rows.get(link?.to);
    if (!link || !from || !to || from.index === to.index) continue;
    const i = from.index < to.index ? to.index : to.index + 1, above = view.rows[i - 1];
    const y = (above.top + above.height + view.rows[i].top) / 2, name = `${link.from} ${link.isBoth ? '↔' : '→'} ${link.to}`;
    targets.addArea('fault', fault, left, y - 8, right, y + 8);
    pen.line(left, y, right, y, { colour, width: 4, dash: [2, 5] });
    if (view.density === 'slim') continue;
    const texts = [`${name} is slow: +${link.delay}`, `slow: +${link.delay}`, 'slow'];
    labels.addLongest(pen, texts, start, [view.left + FADE, right], y, { size: 16, weight: 650, colour });
  }
}
