// Keeps the student's place in a lesson in the browser's storage, so that a new tab can offer to continue there.
import { read, write } from './draft.js';
import { lesson } from './scenario.js';

const KEY = `parking lesson ${lesson}`;
const [reached, length] = (read(KEY) ?? '').split('/').map(Number); // "7/16" is slide 7 of 16
let saved = '';

/**
 * Returns the slide to offer, or 0. Once the student has moved on in this tab, it stores the new place instead.
 * @param {{ stream: import('./cluster.js').Cluster, show: import('./page/show.js').Show }} page
 */
export function trackPlace({ stream, show }) {
  const { slide, answer } = /** @type {any} */ (stream.scenario).setup, { shown, slides } = show.slides.at(-1) ?? {};
  const isOwnLesson = !stream.isShared && answer === undefined;
  if (stream.isOpening || !shown || !isOwnLesson) return 0;
  const isUntouched = stream.number === 0 && shown === 1 && !slide;
  if (isUntouched) return reached > shown && length === slides ? reached : 0; // another length means that the lesson has changed
  const place = `${shown}/${slides}`;
  if (place !== saved) write(KEY, place);
  saved = place;
  return 0;
}
