// Places the labels of the diagram. A label takes the first of its places that touches no arrow and no other label. If
// there is no such place, it may hide a part of an arrow, but not another label. Otherwise the label is left out.

const PADDING = 3;
const NOWHERE = -1;
const STEP = 40; // units between two places for a label in a band

/** Returns whether the line between two points touches a box. */
function crosses({ left, top, right, bottom }, [x1, y1, x2, y2]) {
  if (Math.max(x1, x2) < left || Math.min(x1, x2) > right || Math.max(y1, y2) < top || Math.min(y1, y2) > bottom) return false;
  const side = (x, y) => Math.sign((x2 - x1) * (y - y1) - (y2 - y1) * (x - x1));
  const corners = [side(left, top), side(right, top), side(left, bottom), side(right, bottom)];
  return Math.min(...corners) <= 0 && Math.max(...corners) >= 0;
}

export const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

/** Joins a label to its mark. Without this line, a label between two marks could belong to either. */
function drawStem(pen, box, { stem: [x, top, bottom], colour }) {
  const isBeside = x <= box.left || box.right <= x, isAbove = box.top < top;
  const end = isBeside === isAbove ? box.top + PADDING : box.bottom - PADDING;
  pen.line(x, isAbove ? top : bottom, x, end, { colour, width: 1.5 });
}

export class Labels {
  constructor() { this.chosen = new Map(); }

  /** Begins a new picture. Labels keep their places until the layout changes, and so do not jump as time passes. */
  begin(layout) {
    if (layout !== this.layout) this.chosen.clear();
    this.layout = layout;
    this.lines = [];
    this.labels = [];
    this.reserved = []; // boxes that no label may touch
  }

  /** Adds a line, through several points, that labels should not hide. */
  avoid(...points) {
    for (let i = 1; i < points.length; i++) this.lines.push([...points[i - 1], ...points[i]]);
  }

  /**
   * Adds a label about an item of the history. places lists the possible places as [x, y], the best first. style has
   * the options of Pen.text and, if needed, background, the colour behind the text; strength, its opacity; and stem, the
   * top and the bottom of a mark as [x, top, bottom], to which a line then leads.
   */
  add(item, text, places, style) { this.labels.push({ item, text, places, style }); }

  /**
   * Adds a label in a band that begins at start. The viewer sees the part from left to right. The band has a place for
   * the label every STEP units, and the label takes the first visible one. The places move with the band as time
   * passes. So the label jumps to the next place only after its place has left the picture. Returns whether it has a place.
   */
  addInBand(text, width, start, [left, right], y, style) {
    const places = [];
    for (let x = start + 10 + Math.max(0, Math.ceil((left - start - 10) / STEP)) * STEP; x + width + 8 < right && places.length < 12; x += STEP) places.push([x, y]);
    if (places.length) this.labels.push({ item: null, text, places, style });
    return places.length > 0;
  }

  /** Adds the first of several texts that fits into a band. The other arguments and the result are those of addInBand. */
  addLongest(pen, texts, start, visible, y, style) {
    return texts.some(text => this.addInBand(text, pen.textWidth(text, style.size, style.weight), start, visible, y, style));
  }

  /** Draws the labels. No label crosses the edge right, and a label crosses the edge left only if it must. */
  draw(pen, left, right) {
    const taken = this.taken = [...this.reserved], chosen = new Map(), isOld = label => this.chosen.has(label.item);
    for (const { item, text, places, style } of [...this.labels.filter(isOld), ...this.labels.filter(l => !isOld(l))]) {
      if (this.chosen.get(item) === NOWHERE) {
        chosen.set(item, NOWHERE);
        continue;
      }
      const width = pen.textWidth(text, style.size, style.weight);
      const boxes = places.map(([x, y]) => boxAround(x, y, width, style));
      // A label that would fade at the left edge moves once, if it is whole at another place.
      const old = this.chosen.get(item), stays = boxes[old] && (boxes[old].left >= left || boxes.every(box => box.left < left));
      const place = stays && !this.reserved.some(box => overlap(box, boxes[old])) ? old : this.choose(boxes, taken, left, right);
      // A label without a place can get one later, if one of its places is still beyond the right edge.
      if (item && (place !== NOWHERE || boxes.every(box => box.right < right))) chosen.set(item, place);
      const box = boxes[place];
      if (!box || taken.some(t => overlap(t, box))) continue;
      taken.push(box);
      pen.c.globalAlpha = 1;
      pen.box(box.left, box.top, box.right, box.bottom, style.background ?? pen.theme.background, 4);
      pen.c.globalAlpha = style.strength ?? 1;
      pen.text(text, ...places[place], style);
      if (style.stem) drawStem(pen, box, style);
      pen.c.globalAlpha = 1;
    }
    this.chosen = chosen;
  }

  /** Returns the index of the best place, or NOWHERE if each place touches another label or the right edge. */
  choose(boxes, taken, left, right) {
    const free = boxes.map((box, i) => i).filter(i => boxes[i].right < right && !taken.some(t => overlap(t, boxes[i])));
    const whole = free.filter(i => boxes[i].left >= left);
    return whole.find(i => !this.lines.some(line => crosses(boxes[i], line))) ?? whole[0] ?? free[0] ?? NOWHERE;
  }
}

function boxAround(x, y, width, { size, align }) {
  const left = align === 'right' ? x - width : align === 'center' ? x - width / 2 : x;
  return { left: left - PADDING, right: left + width + PADDING, top: y - size * .62, bottom: y + size * .62 };
}
