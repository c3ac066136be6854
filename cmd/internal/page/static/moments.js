// Finds the past event that a slide explains, although the nodes have moved on since: see watch.Slide.Moment.

/** @typedef {{at: number, moment?: string}} Slide */
/** @typedef {Record<string, any>} Item */

/**
 * Returns the position at which a slide's picture stops, or undefined if it shows the present.
 * @param {import('./subjects/subject.js').History} history
 * @param {Slide[]} slides all that the page has received
 * @param {Slide} slide
 * @returns {number | undefined}
 */
export function findMoment({ scale, consensus, arrows }, slides, slide) {
  const shownAt = scale.position(slide.at);
  switch (slide.moment) {
    case 'election': // the latest leader has just won
      return consensus.leaderships.findLast((/** @type {Item} */ leadership) => leadership.from <= shownAt)?.from;
    case 'repair': { // the entries that a follower was missing are about to arrive
      const resend = arrows.findLast((/** @type {Item} */ arrow) => arrow.indexes && arrow.x <= shownAt);
      return resend && resend.x - 1;
    }
    case 'check': // a learner's session has ended, and the grader hasn't changed anything yet
      return scale.position((slides.find(other => other.moment === 'check') ?? slide).at);
  }
}
