// What the picture adds for its subject: arrows, marks, and the card at the end of each row. The other files of
// this directory have the subjects that add anything, and hidden.js removes what does not belong to a subject.
import { isUp } from '../nodehistory.js';

/** @typedef {import('../history.js').History} Declared */
/** @typedef {{[K in keyof Declared]: NonNullable<Declared[K]>}} History */
/** @typedef {Record<string, any>} Event an event of the stream: see watch.Event */
/**
 * @typedef {object} Box an element of a card
 * @property {string} style its CSS classes
 * @property {(Box | string)[]} parts
 * @property {number} [letters] how many letters wide it would like to be
 * @property {{what: string, more: string}} [tip]
 */
/**
 * @typedef {object} CardOptions
 * @property {number} [width] in units
 * @property {number} [height]
 * @property {boolean} [small] whether the page is on a phone
 * @property {Record<string, any>} [topic] the item that the headline describes
 */

/**
 * @param {string} style
 * @param {...(Box | string)} parts
 * @returns {Box}
 */
export const box = (style, ...parts) => ({ style, parts });

/** The picture without a subject. */
export class Subject {
  /** Whether the cards show the lots. Only then does the diagram say which nodes have the same one. */
  showsLots = true;
  /** @type {{from: number, to: number}[]} periods whose durations the diagram shows instead */
  periods = [];
  /** @type {Map<string, import('../timers.js').Timer[]>} by node: every setting of its election timer, which only a tab sees */
  timers = new Map();

  /**
   * @param {string} name
   * @param {History} history
   */
  constructor(name, history) {
    this.name = name;
    this.history = history;
  }

  /** @type {(event: Event) => boolean} Reports whether the history should ignore an event. */
  omits(_event) { return false; }

  /** @type {(event: Event) => boolean} Reports whether the diagram needs room for an event that it would not draw by itself. */
  draws(_event) { return false; }

  /** @type {(event: Event, x: number) => void} Takes an event that the history has recorded at a position. */
  hear(_event, _x) {}

  /** @type {(position: number) => string} Returns the words above the cards, which the time follows. */
  heading(_position) { return 'The lots at'; }

  /** @type {(view: Record<string, any> | null) => boolean} Reports whether a node in this state gets a card. */
  hasCard(view) { return isUp(view); }

  /** @type {(node: string, position: number, options?: CardOptions) => Box[]} Returns what a card adds to its lot, or shows instead. */
  card(_node, _position) { return []; }

  /** @type {(arrow: Record<string, any>) => string} Returns the label of an arrow that the history has inferred, or ''. */
  label(_arrow) { return ''; }
}
