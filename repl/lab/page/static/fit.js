// While a session plays, chooses the zoom at which the diagram shows all events of the present part.

const IDLE = 105; // units that the time after the last event can take: five minutes of reading
const MARGIN = .2; // the share of the width that stays free left of the first event, for its label
const LEAST = .2, MOST = 2; // a longer part loses its first events, and a shorter one has earlier events beside it
const STEP = 1.12; // the zoom changes by this factor or not at all, so that a late message does not move the picture
const GLIDE = 200; // milliseconds in which the zoom goes about two thirds of the way to its new value

/**
 * Returns the positions of the first and the last event of a part. A part without events, such as one that only reads,
 * talks about the part before it.
 */
function findExtent(scale, slides, part) {
  const [first, next] = [part, part + 1].map(number => {
    const start = number ? slides.find(slide => slide.part >= number)?.at ?? Infinity : -Infinity;
    return scale.times.findLastIndex(time => time < start) + 1; // in a tab, a step has the same time as its slide
  });
  if (first < next) return [scale.positions[first], scale.positions[next - 1]];
  return part > 0 ? findExtent(scale, slides, part - 1) : [0, 0];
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
      const [first, last] = findExtent(page.history.scale, slides, part);
      const exact = (page.area.right - page.area.left) * (1 - MARGIN) / (last - first + IDLE);
      const wanted = Math.max(LEAST, Math.min(MOST, STEP ** Math.floor(Math.log(exact) / Math.log(STEP))));
      const rest = (page.zoom / wanted) ** Math.exp(-passed / GLIDE);
      page.zoom = Math.abs(rest - 1) < .003 ? wanted : wanted * rest;
      page.isDirty ||= page.zoom !== this.zoom;
    }
    this.zoom = page.zoom;
  }
}
