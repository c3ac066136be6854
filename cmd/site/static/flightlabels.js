// Places the labels of the messages in flight so that they cover no other label. A label sits left of its message if it
// can. Otherwise it moves to the nearest free height and adds the sender's name, so that it isn't taken for another message's.
// If there is no such height, or the message is routine, the label is left out until the pointer is over the message.
import { overlap } from './page/labels.js';

const TOP = 34; // units that the strip above the rows takes
const STEP = 6; // units between two heights to try
const SMALL_REACH = 75; // units by which a label may move on a phone, where free places are few and far away
const BUTTON = 16; // units from the middle of a message to its label: see tab.css
const MARK = 9; // the radius of a mark, in units

/** @typedef {{left: number, right: number, top: number, bottom: number}} Box */
/** @typedef {HTMLElement & {message: Record<string, any>, y: number, labelY?: number}} Button labelY is set while its label has moved */

/** @type {(x: number, y: number) => Box} */
const around = (x, y) => ({ left: x - MARK, right: x + MARK, top: y - MARK, bottom: y + MARK });

/** @type {(box: Box, others: Box[]) => boolean} */
const isClear = (box, others) => !others.some(other => overlap(box, other));

/** @type {(button: Button) => number} Held messages choose first, and routine ones last. */
const rank = ({ message }) => message.state === 'held' ? 0 : message.routine ? 2 : 1;

/** @type {(button: Button, view: Record<string, any>) => (y: number) => Box} Measures a label, and returns its box at any height. */
function measure(button, { right, unit }) {
  const { offsetWidth, offsetHeight } = /** @type {HTMLElement} */ (button.firstChild), half = offsetHeight / unit / 2;
  return y => ({ left: right - BUTTON - offsetWidth / unit, right: right - BUTTON, top: y - half, bottom: y + half });
}

/**
 * @param {Button[]} buttons
 * @param {import('./page/arrowlabels.js').Diagram} diagram just drawn
 */
export function placeLabels(buttons, { labels, targets, view }) {
  /** @type {Box[]} */
  const taken = [...labels.taken];
  const marks = targets.points.map((/** @type {{x: number, y: number}} */ { x, y }) => around(x, y));
  const heights = Array.from({ length: (view.bottom - TOP) / STEP }, (_, i) => TOP + i * STEP);
  for (const button of buttons.toSorted((a, b) => rank(a) - rank(b))) {
    const label = /** @type {HTMLElement} */ (button.firstChild);
    label.dataset.from = '';
    label.style.setProperty('--room', (view.right - BUTTON - view.left) * view.unit + 'px');
    let boxAt = measure(button, view), y = isClear(boxAt(button.y), taken) ? button.y : undefined;
    if (y === undefined && rank(button) < 2) {
      label.dataset.from = `from ${button.message.from}: `;
      boxAt = measure(button, view);
      const others = buttons.filter(other => other !== button).map(other => around(view.right - BUTTON, other.y));
      const obstacles = [...taken, ...marks, ...others];
      const inReach = heights.filter(height => !view.small || Math.abs(height - button.y) <= SMALL_REACH);
      const free = inReach.filter(height => boxAt(height).bottom < view.bottom && isClear(boxAt(height), obstacles));
      const [nearest] = free.toSorted((a, b) => Math.abs(a - button.y) - Math.abs(b - button.y));
      y = free.find(height => height === button.labelY) ?? nearest; // a label that has moved doesn't keep jumping
    }
    button.labelY = y === button.y ? undefined : y;
    button.classList.toggle('bare', y === undefined);
    label.style.setProperty('--shift', ((y ?? button.y) - button.y) * view.unit + 'px');
    if (y !== undefined) taken.push(boxAt(y));
  }
}
