// While a session plays, chooses the zoom at which the diagram shows all events of the present part.

const IDLE = 105; // units that the time after the last event can take: five minutes of reading
const CALM = 60; // units that a tenth of a second without events takes
const MARGIN = .2; // the share of the width that stays free left of the first event, for its label
const LEAST = .2, MOST = 2; // a longer part loses its first events, and a shorter one has earlier events beside it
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
    this.freePart = null; // the part in which the viewer has chosen a zoom
  }

  /** Moves the zoom of the page towards the one that fits. passed is the time since the last call, in milliseconds. */
  advance(passed) {
    const { page } = this, { slide, slides } = page.show, part = slide?.part ?? 0;
    if (page.zoom !== this.zoom) this.freePart = part;
    if (this.freePart !== part) this.freePart = null;
    if (slide && page.area && this.freePart === null && !page.pointer.drag) {
      const wanted = this.choose(slides, part), rest = (page.zoom / wanted) ** Math.exp(-passed / GLIDE);
      page.zoom = Math.abs(rest - 1) < .003 ? wanted : wanted * rest;
      page.isDirty ||= page.zoom !== this.zoom;
    }
    this.zoom = page.zoom;
  }

  choose(slides, part) {
    const { history, area } = this.page, width = area.right - area.left, extent = findExtent(history, slides, part);
    const isLesson = history.subject.name || history.hidden.has('members');
    if (!extent.part && isLesson) return width / CALM; // how the nodes have joined is not the subject
    const exact = width * (1 - MARGIN) / (extent.length + IDLE);
    return Math.max(LEAST, Math.min(MOST, STEP ** Math.floor(Math.log(exact) / Math.log(STEP))));
  }
}
