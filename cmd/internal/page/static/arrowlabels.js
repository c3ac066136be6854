// Writes labels along arrows, between two rows. Arrows are steep and stand close together, so level labels would cover several.
// A label that would touch another one moves, shrinks, or is left out.
import { FADE } from './pen.js';

const MOST_LABELS = 60; // more would cover each other
const SMALLEST = 10; // units; nobody can read a smaller label
const COMFORTABLE = 13; // units; a label shrinks further only if its short form doesn't fit either
const ENDS = 34; // units that a label leaves free for the marks and the head of its arrow
const SETBACK = 6; // units by which a label sits closer to the tail, because the head needs more room
const ALONG = [-1, -.75, -.5, -.25, 0, .25, .5, .75, 1]; // the points that stand for a label, from its beginning to its end

/** @typedef {Record<string, any>} Diagram see diagram.js */
/**
 * @typedef {object} Label
 * @property {Record<string, any>} arrow
 * @property {string} text
 * @property {number[][]} curve the three control points of the arrow, first their x and then their y
 * @property {string} colour
 */

/**
 * Draws labels after those of the marks, which they avoid. Bad news chooses first, then long labels, then the latest.
 * @param {Diagram} diagram
 * @param {Label[]} labels
 */
export function drawArrowLabels(diagram, labels) {
  const { pen, view } = diagram, { c } = pen;
  /** @type {{left: number, right: number, top: number, bottom: number}[]} */
  const taken = [...diagram.labels.taken];
  for (const { x, y } of diagram.targets.points) taken.push({ left: x - 4, right: x + 4, top: y - 4, bottom: y + 4 });
  /** @type {Label[]} */
  const drawn = [];
  /** @type {(label: Label) => number} */
  const rank = ({ arrow, text }) => text.length + (arrow.tone === 'bad' ? 100 : 0);
  for (const label of labels.length > MOST_LABELS ? [] : labels.toReversed().sort((a, b) => rank(b) - rank(a))) {
    if (view.rows.length > 3 && drawn.some(other => isSameRound(label, other))) continue;
    const places = [label.text, label.arrow.shortLabel].flatMap(text => text ? findPlaces(diagram, { ...label, text }) : []);
    const free = places.filter(({ x, size, boxes }) => size >= SMALLEST && x > view.left + FADE / 2 && x < view.right &&
      !boxes.some(a => taken.some(b => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom)));
    const place = free.find(({ size }) => size >= COMFORTABLE) ?? free[0];
    if (!place) continue;
    drawn.push(label);
    const { text, x, y, angle, size, half, boxes } = place;
    taken.push(...boxes);
    diagram.labels.taken.push(...boxes);
    c.save();
    c.translate(x, y);
    c.rotate(angle);
    pen.box(-half, -size * .5, half, size * .5, view.theme.background, 4);
    pen.text(text, 0, 1, { size, colour: label.colour, align: 'center' });
    c.restore();
  }
}

/** @type {(a: Label, b: Label) => boolean} Reports whether two arrows say the same at the same time, so that one label will do. */
const isSameRound = (a, b) => a.text === b.text && Math.abs(a.arrow.x - b.arrow.x) < 15;

/**
 * Returns the places for a label, the best first. An arrow that passes a row prefers the end at which fewer short ones begin or end.
 * @param {Diagram} diagram
 * @param {Label} label
 */
function findPlaces({ pen, view, rows, history }, { arrow, text, curve }) {
  /** @type {(arrow: Label['arrow']) => number} */
  const stepsOf = ({ from, to }) => Math.abs(rows.get(from)?.index - rows.get(to)?.index);
  /** @type {Label['arrow'][]} */
  const short = history.arrows.slice(-MOST_LABELS).filter((/** @type {Label['arrow']} */ a) => stepsOf(a) === 1);
  /** @type {(node: string, x: number) => number} */
  const crowd = (node, x) => short.filter(a => Math.abs(x - (a.from === node ? a.start : a.to === node ? a.x : Infinity)) < 3).length;
  const steps = stepsOf(arrow), middles = Array.from({ length: steps }, (_, i) => (i + .5) / steps), width = pen.textWidth(text, 17) / 17;
  if (crowd(arrow.from, arrow.start) >= crowd(arrow.to, arrow.x)) middles.reverse();
  const shares = [0, .1, -.1, .25, -.25].flatMap(shift => middles.map(middle => [middle + shift / steps, 1 - 2 * Math.abs(shift)]));
  if (arrow.fields && steps > 1) shares.push([.5, 1.6]); // Raft's labels may cross a row, rather than become too small
  const [top, control, bottom] = curve[1], bend = (control - top) / (bottom - top);
  return [view.small ? 14 : 17, COMFORTABLE, 11].flatMap(largest => shares.map(([height, room]) => {
    const share = height / (bend + Math.sqrt(bend ** 2 + (1 - 2 * bend) * height)); // where the curve has covered this much of its height
    const [onX, onY] = curve.map(([p, q, r]) => (1 - share) ** 2 * p + 2 * share * (1 - share) * q + share ** 2 * r);
    const [dx, dy] = curve.map(([p, q, r]) => 2 * (1 - share) * (q - p) + 2 * share * (r - q)), length = Math.hypot(dx, dy);
    const x = onX - SETBACK * dx / length, y = onY - SETBACK * dy / length;
    const free = Math.min(room * length * (bottom - top) / dy / steps, 2 * Math.hypot(onX - curve[0][2], onY - bottom));
    const size = Math.min(largest, (free - ENDS) / width), half = width * size / 2 + 3, radius = size * .45;
    const boxes = ALONG.map(t => [x + t * (half - radius) * dx / length, y + t * (half - radius) * dy / length])
      .map(([a, b]) => ({ left: a - radius, right: a + radius, top: b - radius, bottom: b + radius }));
    return { text, x, y, angle: Math.atan2(dy, dx), size, half, boxes };
  }));
}
