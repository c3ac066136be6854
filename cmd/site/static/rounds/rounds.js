// Draws the messages that only a tab can see. The nodes send most of them all the time, so each subject in this directory
// chooses one round for each part of a lesson, or else for each action of the viewer.
import { formatRPC } from '../rpc.js';

/** @typedef {import('../page/subjects/subject.js').History} History */
/** @typedef {import('../page/subjects/subject.js').Event} Event */
/**
 * @typedef {object} Message a part of a message that has arrived, or that a fault has stopped: see tab.part for its other fields
 * @property {string} type
 * @property {string} from
 * @property {string} to
 * @property {number} sent
 * @property {number} at
 * @property {boolean} isLost
 * @typedef {Message & Record<string, any>} Part
 */

const LOST_WIDTH = 26; // units; a fault stops a message at once, but its arrow needs a slant

export class Rounds {
  /** @type {unknown} the number of the lesson's part, or the viewer's action */
  part = 0;
  /** @type {Set<string>} what this part has drawn */
  drawn = new Set();

  /** @param {History} history */
  constructor(history) { this.history = history; }

  /**
   * Takes each event of the tab before the history does.
   * @param {Event} event
   */
  hear(event) {
    const { kind, id, parts = [], from, to, sent, at, state } = event, { lastSlide: slide, action } = this.history;
    const part = slide && !slide.outcome ? slide.part ?? 0 : action ?? 0;
    if (part !== this.part) this.drawn.clear();
    this.part = part;
    if (kind === 'message') for (const part of parts) this.choose({ ...part, id, from, to, sent, at, isLost: state === 'stopped' });
  }

  /** @type {(message: Part) => void} Draws a message, keeps it for later, or ignores it. */
  choose(_message) {}

  /**
   * Returns true only for the first call with these words in a part.
   * @param {...(string | number)} words
   */
  isFirst(...words) { return !this.drawn.has(words.join()) && !!this.drawn.add(words.join()); }

  /**
   * Adds the arrow of a message, and returns it.
   * @param {Message} message
   * @param {string} label
   * @param {string[]} text what the message means, and a reason or a result
   * @param {'ink' | 'soft' | 'faint' | 'good' | 'bad'} tone
   */
  draw(message, label, text, tone = 'ink') {
    const { from, to, sent, at, isLost } = message, { scale } = this.history;
    for (const time of [sent, at]) scale.mark(time);
    const start = scale.position(sent), x = isLost ? start + LOST_WIDTH : scale.position(at);
    const arrow = { from, to, start, x, label, tone, isLost, text: isLost ? [text[0], 'A fault blocked the message.'] : text };
    this.history.addArrow({ ...arrow, fields: formatRPC(message) });
    return arrow;
  }

  /** @type {Rounds['draw']} Also makes the text the headline. */
  announce(message, label, text, tone) {
    const arrow = this.draw(message, label, text, tone), { headlines, scale } = this.history;
    headlines.add(scale.place(message.at), 3, 'note', { text });
    return arrow;
  }
}
