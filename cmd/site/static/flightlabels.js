// Places the labels of the messages in flight so that they cover no other label. A label sits left of its message if it
// can, or else at the nearest free height. If there is none, it is left out until the pointer is over the message.
import { overlap } from './page/labels.js';

const TOP = 34; // units that the strip above the rows takes
const STEP = 6; // units between two heights to try
const BUTTON = 16; // units from the middle of a message to its label: see tab.css
const MARK = 9; // the radius of a mark, in units

/** @typedef {{left: number, right: number, top: number, bottom: number}} Box */
/** @typedef {HTMLElement & {message: Record<string, any>, y: number, labelY?: number}} Button labelY is set once its label has moved */

/** @type {(x: number, y: number, radius: number) => Box} */
const around = (x, y, radius) => ({ left: x - radius, right: x + radius, top: y - radius, bottom: y + radius });

/** @type {(button: Button) => number} Held messages choose first, and routine ones last. */
const rank = ({ message }) => message.state === 'held' ? 0 : message.routine ? 2 : 1;

/**
 * @param {Button[]} buttons
 * @param {import('./page/arrowlabels.js').Diagram} diagram just drawn
 */
export function placeLabels(buttons, { labels, targets, view }) {
  /** @type {Box[]} */
  const taken = [...labels.taken];
  const marks = targets.points.map((/** @type {{x: number, y: number}} */ { x, y }) => around(x, y, MARK));
  const heights = Array.from({ length: (view.bottom - TOP) / STEP }, (_, i) => TOP + i * STEP);
  for (const button of buttons.toSorted((a, b) => rank(a) - rank(b))) {
    button.style.setProperty('--room', (view.right - BUTTON - view.left) * view.unit + 'px');
    const { offsetWidth, offsetHeight } = /** @type {HTMLElement} */ (button.firstChild);
    const right = view.right - BUTTON, left = right - offsetWidth / view.unit, half = offsetHeight / view.unit / 2;
    /** @type {(y: number) => Box} */
    const boxAt = y => ({ left, right, top: y - half, bottom: y + half });
    /** @type {(y: number, boxes: Box[]) => boolean} */
    const isClear = (y, boxes) => !boxes.some(box => overlap(box, boxAt(y)));
    // A label that has moved mustn't seem to belong to another message.
    const obstacles = [...taken, ...marks, ...buttons.filter(other => other !== button).map(other => around(right, other.y, MARK))];
    const isRoutine = rank(button) === 2, free = isRoutine ? [] : heights.filter(y => y + half < view.bottom && isClear(y, obstacles));
    const own = isClear(button.y, taken) && !(isRoutine && view.small) ? button.y : undefined;
    const [nearest] = free.toSorted((a, b) => Math.abs(a - button.y) - Math.abs(b - button.y));
    const y = own ?? free.find(height => height === button.labelY) ?? nearest; // a label that has moved doesn't keep jumping
    button.labelY = y === own ? undefined : y;
    button.classList.toggle('bare', y === undefined);
    button.style.setProperty('--shift', ((y ?? button.y) - button.y) * view.unit + 'px');
    if (y !== undefined) taken.push(boxAt(y));
  }
}
