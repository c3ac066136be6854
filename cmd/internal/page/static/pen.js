// Strokes, shapes and text in the colours of the theme. The pen writes to a canvas, or to anything with the same
// methods.

export const FADE = 44; // units at the left edge where the diagram fades out

export class Pen {
  constructor(context, theme) {
    this.c = context;
    this.theme = theme;
  }

  /** Returns the colour with a number from Colours.pick. Unknown content has the number -1, and is grey. */
  content(i) { return i < 0 ? this.theme.faint : this.theme.contents[i]; }

  line(x1, y1, x2, y2, { colour, width, dash = [] }) {
    const { c } = this;
    c.strokeStyle = colour;
    c.lineWidth = width;
    c.setLineDash(dash);
    c.beginPath();
    c.moveTo(x1, y1);
    c.lineTo(x2, y2);
    c.stroke();
    c.setLineDash([]);
  }

  box(left, top, right, bottom, colour, radius = 0) {
    const { c } = this;
    if (right <= left) return;
    c.fillStyle = colour;
    c.beginPath();
    c.roundRect(left, top, right - left, bottom - top, Math.min(radius, (right - left) / 2));
    c.fill();
  }

  /** Fills a box with slanted lines. */
  hatch(left, top, right, bottom, { colour, width = 2, step = 9 }) {
    if (right <= left) return;
    const { c } = this, height = bottom - top;
    c.save();
    c.beginPath();
    c.rect(left, top, right - left, height);
    c.clip();
    c.strokeStyle = colour;
    c.lineWidth = width;
    c.beginPath();
    for (let x = Math.floor((left - height) / step) * step; x < right; x += step) {
      c.moveTo(x, bottom);
      c.lineTo(x + height, top);
    }
    c.stroke();
    c.restore();
  }

  /** Draws the shape for the content of a lot. Each colour has its own shape, which helps colour-blind viewers. */
  shape(content, x, y, radius, fill = this.content(content)) {
    const { c } = this;
    for (const [r, colour] of [[radius + 3, this.theme.background], [radius, fill]]) {
      tracePath(c, content, x, y, r);
      c.fillStyle = colour;
      c.fill();
    }
  }

  cross(x, y, size, width) {
    for (const style of [{ colour: this.theme.background, width: width + 5 }, { colour: this.theme.bad, width }]) {
      this.line(x - size, y - size, x + size, y + size, style);
      this.line(x + size, y - size, x - size, y + size, style);
    }
  }

  /** Draws a road sign: a ring with a slanted bar. */
  noEntry(x, y, radius) {
    const { c, theme } = this, width = radius * .38, end = radius * .66;
    c.strokeStyle = theme.bad;
    c.fillStyle = theme.background;
    c.lineWidth = width;
    c.beginPath();
    c.arc(x, y, radius, 0, 2 * Math.PI);
    c.fill();
    c.stroke();
    this.line(x - end, y + end, x + end, y - end, { colour: theme.bad, width });
  }

  /** Draws an empty ring with a sign in it. */
  ring(x, y, radius, sign, colour = this.theme.ink) {
    const { c, theme } = this;
    c.strokeStyle = colour;
    c.fillStyle = theme.background;
    c.lineWidth = 2.5;
    c.beginPath();
    c.arc(x, y, radius, 0, 2 * Math.PI);
    c.fill();
    c.stroke();
    if (sign) this.text(sign, x, y + 1, { size: radius * 1.6, weight: 750, colour, align: 'center' });
  }

  /** Draws the head of an arrow that ends at (x, y). The vector (ux, uy) of length 1 is the direction of the arrow. */
  arrowHead(x, y, ux, uy, size, colour) {
    const { c } = this;
    c.fillStyle = colour;
    c.beginPath();
    c.moveTo(x, y);
    c.lineTo(x - ux * size * 1.7 - uy * size * .75, y - uy * size * 1.7 + ux * size * .75);
    c.lineTo(x - ux * size * 1.7 + uy * size * .75, y - uy * size * 1.7 - ux * size * .75);
    c.fill();
  }

  text(text, x, y, { size = 16, weight = 600, colour = this.theme.ink, align = 'left' } = {}) {
    const { c } = this;
    c.font = this.font(size, weight);
    c.textAlign = align;
    c.fillStyle = colour;
    c.fillText(text, x, y);
  }

  textWidth(text, size = 16, weight = 600) {
    this.c.font = this.font(size, weight);
    return this.c.measureText(text).width;
  }

  font(size, weight) { return `${weight} ${size}px ${this.theme.sans}`; }
}

function tracePath(c, content, x, y, radius) {
  const polygon = (corners, start, r) => {
    for (let i = 0; i < corners; i++) {
      const angle = start + i * 2 * Math.PI / corners;
      c[i ? 'lineTo' : 'moveTo'](x + r * Math.cos(angle), y + r * Math.sin(angle));
    }
    c.closePath();
  };
  c.beginPath();
  switch (content) {
    case 1: polygon(4, Math.PI / 4, radius * 1.22); break; // square
    case 2: polygon(3, -Math.PI / 2, radius * 1.25); break; // triangle
    case 3: polygon(4, 0, radius * 1.2); break; // diamond
    case 4: polygon(6, 0, radius * 1.1); break; // hexagon
    default: c.arc(x, y, radius, 0, 2 * Math.PI);
  }
}
