// Chooses the zoom at which the diagram shows all events of the present part of a session, or else of the last action.

const IDLE = 105; // units that the time after the last event can take: five minutes of reading
const CALM = 60; // units that a tenth of a second without events takes
const MARGIN = .2; // the share of the width that stays free left of the first event, for its label
const LONGEST = 3500; // units; a longer part loses its first events
const MOST = 2; // a shorter part has earlier events beside it
const STEP = 1.12; // the zoom changes by this factor or not at all, so that a late message does not move the picture
const GLIDE = 200; // milliseconds in which the zoom goes about two thirds of the way to its new value

/**
 * Returns the part with which the diagram begins, and the distance from its first event to the last event of the part
 * present. A part that only reads, or asks for a verdict, talks about the part before it.
 */
function findExtent({ scale: { times, positions }, verdicts }, slides, present) {
  const firstOf = part => {
    const start = part ? slides.find(slide => slide.part >= part)?.at ?? Infinity : -Infinity;
    return times.findLastIndex(time => time < start) + 1; // in a tab, a step has the same time as its slide
  };
  const end = firstOf(present + 1), isVerdict = time => verdicts.some(verdict => verdict.at === time);
  let part = present;
  while (part > 0 && times.slice(firstOf(part), end).every(isVerdict)) part--;
  return { part, length: positions[end - 1] - positions[firstOf(part)] || 0 };
}

export class Fit {
  constructor(page) {
    this.page = page;
    this.zoom = page.zoom; // as this class has left it; if the page has another zoom, the viewer has chosen that
    this.own = null; // the zoom that the viewer has chosen last
    this.freePart = null; // the part or the action in which the viewer has done so
  }

  /** Moves the zoom of the page towards the one that fits. passed is the time since the last call, in milliseconds. */
  advance(passed) {
    const { page } = this, { slide } = page.show, part = slide && !slide.outcome ? slide.part ?? 0 : page.history.action ?? 0;
    if (page.zoom !== this.zoom) Object.assign(this, { freePart: part, own: page.zoom });
    if (this.freePart !== part) this.freePart = null;
    if ((slide || page.mode === 'live') && page.area && this.freePart === null && !page.pointer.drag) {
      const wanted = this.choose(slide), rest = (page.zoom / wanted) ** Math.exp(-passed / GLIDE);
      // Nothing fits while the history is empty or the diagram has no width. A zoom of NaN would never recover.
      if (wanted > 0) page.zoom = Math.abs(rest - 1) < .003 ? wanted : wanted * rest;
      page.isDirty ||= page.zoom !== this.zoom;
    }
    this.zoom = page.zoom;
  }

  /** Without a session, the zoom is never greater than the viewer's own one, or than the usual one. */
  choose(slide) {
    const { history, area, show, firstInView, usualZoom, mode } = this.page, width = area.right - area.left;
    const fitting = length => STEP ** Math.floor(Math.log(width * (1 - MARGIN) / (Math.min(LONGEST, length) + IDLE)) / Math.log(STEP));
    const action = firstInView === undefined || mode !== 'live' ? null : fitting(history.scale.positions.at(-1) - firstInView);
    if (!slide) return Math.min(this.own ?? usualZoom, action ?? Infinity);
    const extent = findExtent(history, show.slides, slide.part ?? 0), isLesson = slide.subject || history.hidden.has('members');
    const isOpening = !extent.part && isLesson; // how the nodes have joined is not the subject
    if (action && (isOpening || slide.outcome)) return Math.min(MOST, action);
    return isOpening ? width / CALM : Math.min(MOST, fitting(extent.length));
  }
}
