/** The distance from a point to the line between two points. */
function distanceToLine(x, y, [x1, y1], [x2, y2]) {
  const length = (x2 - x1) ** 2 + (y2 - y1) ** 2;
  const share = length ? Math.max(0, Math.min(1, ((x - x1) * (x2 - x1) + (y - y1) * (y2 - y1)) / length)) : 0;
  return Math.hypot(x - x1 - share * (x2 - x1), y - y1 - share * (y2 - y1));
}

const POINT_REACH = 16, LINE_REACH = 8; // the greatest distance, in units, at which the pointer touches a thing

/**
 * What the diagram has drawn, and where. The diagram adds each thing while it draws, and the page looks up what the
 * viewer points at. A thing has a kind, such as arrow, and an item of the history.
 */
export class Targets {
  constructor() { this.clear(); }

  /** Begins a new picture. unit is the number of CSS pixels in a unit. */
  clear(unit = 1) {
    this.unit = unit;
    this.points = [];
    this.lines = [];
    this.areas = [];
  }

  addPoint(kind, item, x, y) { this.points.push({ kind, item, x, y }); }

  /** Adds a line through several points, each [x, y]. */
  addLine(kind, item, ...points) { this.lines.push({ kind, item, points }); }

  /** Adds a quadratic curve from (x1, y1) to (x2, y2). Returns points on it. */
  addCurve(kind, item, x1, y1, bendX, bendY, x2, y2) {
    const at = t => [(1 - t) ** 2 * x1 + 2 * t * (1 - t) * bendX + t * t * x2, (1 - t) ** 2 * y1 + 2 * t * (1 - t) * bendY + t * t * y2];
    const points = [[x1, y1], at(.25), at(.5), at(.75), [x2, y2]];
    this.addLine(kind, item, ...points);
    return points;
  }

  addArea(kind, item, left, top, right, bottom) { this.areas.push({ kind, item, left, top, right, bottom }); }

  /** Returns where the point for an item is drawn, in pixels, or null. */
  where(item) {
    const point = this.points.find(p => p.item === item);
    return point ? [point.x * this.unit, point.y * this.unit] : null;
  }

  /** Returns the thing at a place, given in pixels, or null. Points come before lines, and lines before areas. */
  find(pixelX, pixelY) {
    const x = pixelX / this.unit, y = pixelY / this.unit;
    return nearest(this.points, p => Math.hypot(p.x - x, p.y - y), POINT_REACH) ??
      nearest(this.lines, ({ points }) => Math.min(...points.slice(1).map((point, i) => distanceToLine(x, y, points[i], point))), LINE_REACH) ??
      this.areas.findLast(a => x >= a.left && x < a.right && y >= a.top && y < a.bottom) ?? null;
  }
}

/** Returns the nearest thing within reach. Of several at the same distance, the one that was drawn last is on top. */
function nearest(things, distance, reach) {
  let best = null, shortest = reach;
  for (const thing of things) {
    const d = distance(thing);
    if (d <= shortest) [best, shortest] = [thing, d];
  }
  return best;
}
