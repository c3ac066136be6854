// Makes a single SVG file of what the page shows: the headline, the rows, the diagram and the lots.
import { SvgContext } from './svg.js';

const isVisible = colour => !/^rgba\(.*, 0\)$|^transparent$/.test(colour);

/** Returns the text of an SVG file with what the page shows. */
export function pictureOf(page) {
  const stage = document.querySelector('#stage');
  stage.classList.add('settled');
  page.rows.settle();
  page.render();
  const text = draw(page, stage);
  stage.classList.remove('settled');
  return text;
}

function draw(page, stage) {
  const margin = document.querySelector('#top').offsetTop;
  const c = new SvgContext(document.documentElement.clientWidth, stage.offsetTop + stage.offsetHeight + margin);
  const origin = document.body.getBoundingClientRect();
  c.fillStyle = page.theme.background;
  c.fillRect(0, 0, c.width, c.height);
  c.save();
  c.translate(-origin.left, -origin.top);
  drawElement(c, document.querySelector('#top'));
  drawElement(c, stage, page);
  c.restore();
  return c.toString(document.querySelector('#headline h1').textContent);
}

/** Draws an element of the page, and the elements in it. */
function drawElement(c, element, page) {
  const style = getComputedStyle(element), box = element.getBoundingClientRect();
  if (style.visibility === 'hidden' || !box.width || !box.height) return;
  if (element.matches('#top button, #subject')) return; // a button means nothing on a picture
  if (element.id === 'diagram') {
    drawDiagram(c, box, page);
    return;
  }
  if (element.matches('path')) {
    drawPath(c, element, style);
    return;
  }
  c.save();
  drawBox(c, box, style);
  if (style.overflow === 'hidden') {
    c.beginPath();
    c.rect(box.left, box.top, box.width, box.height);
    c.clip();
  }
  for (const child of element.childNodes) {
    if (child.nodeType === Node.ELEMENT_NODE) drawElement(c, child, page);
    else if (child.nodeType === Node.TEXT_NODE) drawText(c, child, style);
  }
  c.restore();
}

function drawDiagram(c, box, page) {
  c.save();
  c.translate(box.left, box.top);
  c.scale(page.area.unit, page.area.unit);
  page.diagram.draw(c, page.view);
  c.restore();
}

function drawPath(c, path, { fill, stroke, strokeWidth }) {
  const { a, d, e, f } = path.getScreenCTM(), outline = { stroke, 'stroke-width': strokeWidth, 'vector-effect': 'non-scaling-stroke' };
  c.save();
  c.translate(e, f);
  c.scale(a, d);
  c.element('path', { d: path.getAttribute('d'), fill, ...outline });
  c.restore();
}

function drawBox(c, box, style) {
  const radius = parseFloat(style.borderTopLeftRadius) || 0;
  if (isVisible(style.backgroundColor)) {
    c.fillStyle = style.backgroundColor;
    c.beginPath();
    c.roundRect(box.left, box.top, box.width, box.height, radius);
    c.fill();
  }
  const sides = ['Left', 'Top', 'Right', 'Bottom'].filter(side => parseFloat(style[`border${side}Width`]) && isVisible(style[`border${side}Color`]));
  if (!sides.length) return;
  const width = parseFloat(style[`border${sides[0]}Width`]), half = width / 2;
  const left = box.left + half, top = box.top + half, right = box.right - half, bottom = box.bottom - half;
  c.strokeStyle = style[`border${sides[0]}Color`];
  c.lineWidth = width;
  c.setLineDash(style[`border${sides[0]}Style`] === 'dashed' ? [6, 6] : []);
  c.beginPath();
  if (sides.length === 4) c.roundRect(left, top, right - left, bottom - top, radius);
  else for (const side of sides) {
    const isUpright = side === 'Left' || side === 'Right', x = side === 'Right' ? right : left, y = side === 'Bottom' ? bottom : top;
    c.moveTo(x, y);
    c.lineTo(isUpright ? x : right, isUpright ? bottom : y);
  }
  c.stroke();
  c.setLineDash([]);
}

/** Draws a text line by line, where the browser has put the lines. */
function drawText(c, node, style) {
  for (const { text, left, right, top, bottom } of linesOf(node)) {
    Object.assign(c, { font: `${style.fontWeight} ${style.fontSize} ${style.fontFamily}`, fillStyle: style.color, textAlign: 'left', textBaseline: 'middle' });
    const middle = (top + bottom) / 2;
    c.fillText(text, left, middle, right - left);
    if (style.textDecorationLine?.includes('line-through')) c.fillRect(left, middle, right - left, 2);
  }
}

function linesOf(node) {
  const lines = [], range = document.createRange();
  for (const { index, 0: part } of node.data.matchAll(/[^\s-]+-*|-+/g)) { // a line can end at a blank or after a hyphen
    range.setStart(node, index);
    range.setEnd(node, index + part.length);
    const { left, right, top, bottom } = range.getBoundingClientRect(), line = lines.at(-1);
    if (line && Math.abs(line.top - top) < 2) Object.assign(line, { text: node.data.slice(line.index, index + part.length), right });
    else lines.push({ index, text: part, left, right, top, bottom });
  }
  return lines;
}
