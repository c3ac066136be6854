// A drawing context that writes SVG. It has the methods and properties of a canvas that this page uses, so that one
// function draws both the page and the saved picture.

const ENTITIES = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
const FORBIDDEN = /[^\t\n\r\u0020-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu; // XML has no way to write these characters

/** Escapes text of users, so that it cannot become markup. */
export const escape = text => text.replace(FORBIDDEN, '\uFFFD').replace(/[&<>"]/g, c => ENTITIES[c]);

const round = n => Math.round(n * 100) / 100;
const attributes = values => Object.entries(values).filter(([, value]) => value !== undefined && value !== '')
  .map(([name, value]) => ` ${name}="${typeof value === 'number' ? round(value) : escape(value)}"`).join('');

export class SvgContext {
  constructor(width, height) {
    Object.assign(this, { width, height });
    Object.assign(this, { fillStyle: '#000', strokeStyle: '#000', lineWidth: 1, globalAlpha: 1 });
    Object.assign(this, { font: '16px sans-serif', textAlign: 'left', textBaseline: 'alphabetic' });
    this.parts = [];
    this.definitions = [];
    this.dashes = '';
    this.groups = [0]; // how many groups to close at each restore
    this.ruler = document.createElement('canvas').getContext('2d');
  }

  /** Returns the text of the file. */
  toString(title) {
    const { width, height } = this, size = attributes({ width, height, viewBox: `0 0 ${round(width)} ${round(height)}` });
    return [`<svg xmlns="http://www.w3.org/2000/svg"${size}>`, `<title>${escape(title)}</title>`, `<defs>${this.definitions.join('')}</defs>`, ...this.parts, '</svg>', ''].join('\n');
  }

  element(name, values) { this.parts.push(`<${name}${attributes(values)}/>`); }

  /** Opens a group, which ends at the next restore. */
  open(values) {
    this.parts.push(`<g${attributes(values)}>`);
    this.groups[this.groups.length - 1]++;
  }

  define(name, values, content) {
    const id = 'd' + this.definitions.length;
    this.definitions.push(`<${name} id="${id}"${attributes(values)}>${content}</${name}>`);
    return `url(#${id})`;
  }

  save() { this.groups.push(0); }
  restore() { this.parts.push('</g>'.repeat(this.groups.pop())); }
  translate(x, y) { this.open({ transform: `translate(${round(x)} ${round(y)})` }); }
  rotate(angle) { this.open({ transform: `rotate(${round(angle * 180 / Math.PI)})` }); }
  scale(x, y) { this.open({ transform: `scale(${x} ${y})` }); }
  clip() { this.open({ 'clip-path': this.define('clipPath', {}, `<path d="${this.path}"/>`) }); }
  clearRect() {}
  setLineDash(dashes) { this.dashes = dashes.join(' '); }

  beginPath() { this.path = ''; }
  add(command, ...numbers) { this.path += command + numbers.map(round).join(' '); }
  moveTo(x, y) { this.add('M', x, y); }
  lineTo(x, y) { this.add('L', x, y); }
  quadraticCurveTo(...points) { this.add('Q', ...points); }
  bezierCurveTo(...points) { this.add('C', ...points); }
  closePath() { this.path += 'Z'; }
  rect(x, y, width, height) { this.path += `M${round(x)} ${round(y)}h${round(width)}v${round(height)}h${round(-width)}Z`; }

  /** Adds a whole circle, which is the only arc that this page draws. */
  arc(x, y, radius) {
    this.add('M', x + radius, y);
    this.add('A', radius, radius, 0, 1, 1, x - radius, y);
    this.add('A', radius, radius, 0, 1, 1, x + radius, y);
  }

  roundRect(x, y, width, height, radius) {
    const r = Math.min(radius, width / 2, height / 2), corner = (dx, dy) => this.path += `a${round(r)} ${round(r)} 0 0 1 ${round(dx)} ${round(dy)}`;
    this.add('M', x + r, y);
    this.add('H', x + width - r);
    corner(r, r);
    this.add('V', y + height - r);
    corner(-r, r);
    this.add('H', x + r);
    corner(-r, -r);
    this.add('V', y + r);
    corner(r, -r);
    this.closePath();
  }

  get alpha() { return this.globalAlpha < 1 ? this.globalAlpha : undefined; }

  fill() { this.element('path', { d: this.path, fill: this.fillStyle.url ?? this.fillStyle, opacity: this.alpha }); }

  stroke() {
    this.element('path', { d: this.path, fill: 'none', stroke: this.strokeStyle, 'stroke-width': this.lineWidth, 'stroke-dasharray': this.dashes, opacity: this.alpha });
  }

  fillRect(x, y, width, height) {
    this.beginPath();
    this.rect(x, y, width, height);
    this.fill();
  }

  createLinearGradient(x1, y1, x2, y2) {
    const stops = [], context = this;
    return {
      addColorStop(offset, colour) { stops.push(`<stop offset="${offset}" stop-color="${escape(colour)}"/>`); },
      get url() { return context.define('linearGradient', { gradientUnits: 'userSpaceOnUse', x1, y1, x2, y2 }, stops.join('')); },
    };
  }

  measureText(text) {
    Object.assign(this.ruler, { font: this.font, textBaseline: this.textBaseline });
    return this.ruler.measureText(text);
  }

  /** Writes the text with its width, so that it fits although another computer may lack the font. */
  fillText(text, x, y, textLength) {
    const { width, alphabeticBaseline = 0 } = this.measureText(text);
    const values = {
      x, y: y - alphabeticBaseline, fill: this.fillStyle, style: `font:${this.font}`, opacity: this.alpha,
      'text-anchor': { center: 'middle', right: 'end' }[this.textAlign], textLength: textLength ?? width, lengthAdjust: 'spacingAndGlyphs',
    };
    this.parts.push(`<text${attributes(values)}>${escape(text)}</text>`);
  }
}
