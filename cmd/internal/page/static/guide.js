// The panel that the ? key opens: how to read the picture, and what the keys do. It shows each sign as the diagram draws
// it, in the colours of the page.
import { fitCanvas } from './canvas.js';
import { $, make } from './dom.js';
import { Pen } from './pen.js';
import { drawRing } from './timers.js';

const WIDTH = 130, HEIGHT = 44, TOP = 10, BOTTOM = 34; // of a drawing, and of the lines of its two nodes, in units
const [OLD, NEW] = [0, 1]; // the colours of the vehicles before and after a change
const YELLOW = '#ffe14d', ON_YELLOW = '#14171c'; // as in cards.css

/** Draws the lines of two nodes. The vehicles of each node change at a place, or never. */
function drawNodes(pen, first = Infinity, second = Infinity) {
  for (const [y, x] of [[TOP, first], [BOTTOM, second]]) {
    pen.line(0, y, Math.min(x, WIDTH), y, { colour: pen.content(OLD), width: 5 });
    if (x < WIDTH) pen.line(x, y, WIDTH, y, { colour: pen.content(NEW), width: 5 });
  }
}

function drawArrow(pen, [x1, y1], [x2, y2], { colour = pen.content(NEW), dash } = {}) {
  const length = Math.hypot(x2 - x1, y2 - y1), ux = (x2 - x1) / length, uy = (y2 - y1) / length;
  pen.line(x1, y1, x2 - ux * 8, y2 - uy * 8, { colour, width: 2.5, dash });
  pen.arrowHead(x2, y2, ux, uy, 7, colour);
}

/** Draws a message that brings a change from the first node to the second one. */
function drawMessage(pen, dash) {
  drawNodes(pen, 32, 78);
  drawArrow(pen, [32, TOP], [75, BOTTOM - 5], { dash });
  pen.shape(NEW, 32, TOP, 7);
  pen.shape(NEW, 78, BOTTOM, 5);
}

/** Draws whether two nodes have the same vehicles. */
function drawComparison(pen, sign, second) {
  [[TOP, OLD], [BOTTOM, second]].forEach(([y, content]) => {
    pen.line(0, y, 70, y, { colour: pen.content(content), width: 5 });
    pen.shape(content, 70, y, 8);
  });
  pen.text(sign, 100, HEIGHT / 2, { size: 32, weight: 700, align: 'center' });
}

function drawGates(pen, isTwice) {
  pen.box(0, 9, WIDTH, 35, pen.theme.band, 6);
  if (isTwice) pen.hatch(0, 9, WIDTH, 35, { colour: pen.theme.faint, width: 1.5, step: 8 });
  pen.box(22, 12, 108, 32, pen.theme.band, 4);
  pen.text('gates 1 3', 65, 23, { size: 17, colour: pen.theme.bandInk, align: 'center' });
}

function drawMove(pen) {
  pen.box(0, 3, 40, 17, pen.theme.band, 4);
  pen.box(82, 27, WIDTH, 41, pen.theme.band, 4);
  drawArrow(pen, [40, TOP], [80, BOTTOM], { colour: pen.theme.soft, dash: [2, 5] });
}

/** Draws the line of a node with an entry in its log. When the entry is committed, the node makes the change. */
function drawEntry(pen, hasMajority) {
  const y = HEIGHT / 2, { c } = pen;
  pen.line(0, y, WIDTH, y, { colour: pen.content(OLD), width: 5 });
  if (hasMajority) pen.line(82, y, WIDTH, y, { colour: pen.content(NEW), width: 5 });
  c.strokeStyle = pen.theme.soft;
  c.lineWidth = 2;
  c.beginPath();
  c.roundRect(26, y - 10, hasMajority ? 58 : 120, 20, 10);
  c.stroke();
  pen.ring(32, y, 9);
  if (hasMajority) pen.shape(NEW, 84, y, 9);
}

/** Draws the last two cells of a log card. Each has an index, a content and a term, and may be marked 'dashed' or 'yellow'. */
function drawCells(pen, ...cells) {
  const { c, theme } = pen, colour = theme.soft;
  cells.forEach(([index, content, mark], i) => {
    const left = 2 + 64 * i, ink = mark === 'dashed' ? colour : theme.background, style = { size: 13, colour: ink, align: 'center' };
    pen.box(left, 1, left + 60, HEIGHT - 1, mark === 'dashed' ? theme.background : colour, 5);
    if (mark === 'dashed') {
      Object.assign(c, { strokeStyle: colour, lineWidth: 2 });
      c.setLineDash([5, 3]);
      c.stroke();
      c.setLineDash([]);
    }
    if (mark === 'yellow') pen.box(left + 2, 3, left + 58, 16, YELLOW, 3);
    pen.text(index, left + 30, 10, { ...style, weight: 700, colour: mark === 'yellow' ? ON_YELLOW : ink });
    pen.text(content, left + 30, 23, style);
    pen.text('t2', left + 30, 36, style);
  });
}

/** How to read the picture: a function that draws a sign, and what it means. */
const SIGNS = [
  [pen => drawComparison(pen, '=', OLD), 'Same colour and shape: these nodes have the same vehicles.'],
  [pen => drawComparison(pen, '≈', OLD), 'Same vehicles, different digests: their gate records differ.'],
  [pen => drawComparison(pen, '≠', NEW), 'Different colour and shape: different vehicles.'],
  [pen => {
    pen.text('+ B 52', 60, 10, { size: 17, weight: 650, align: 'center' });
    pen.line(0, 32, 60, 32, { colour: pen.content(OLD), width: 5 });
    pen.line(60, 32, WIDTH, 32, { colour: pen.content(NEW), width: 5 });
    pen.shape(NEW, 60, 32, 8);
  }, 'A vehicle comes in (+) or leaves (−).'],
  [pen => {
    pen.text('B 52', 60, 10, { size: 17, weight: 650, align: 'center', colour: pen.theme.bad });
    pen.line(0, 32, WIDTH, 32, { colour: pen.content(OLD), width: 5 });
    pen.noEntry(60, 32, 9);
  }, 'A node turns a vehicle away.'],
  [pen => drawMessage(pen), 'A message brings a change to another node.'],
  [pen => drawMessage(pen, [8, 6]), 'Dashed: the other node missed the change and asked for it.'],
  [pen => {
    drawNodes(pen, 32);
    pen.line(32, TOP, 60, 26, { colour: pen.content(NEW), width: 2.5 });
    pen.shape(NEW, 32, TOP, 7);
    pen.cross(60, 25, 6, 3.5);
  }, 'A message is lost.'],
  [pen => {
    drawNodes(pen);
    pen.hatch(0, 15, WIDTH, 29, { colour: pen.theme.bad, width: 1.5, step: 8 });
  }, 'The network is cut between these nodes.'],
  [pen => {
    drawNodes(pen);
    pen.line(0, 22, WIDTH, 22, { colour: pen.theme.warn, width: 4, dash: [2, 5] });
  }, 'A link is slow.'],
  [pen => {
    drawNodes(pen);
    pen.line(0, 22, WIDTH, 22, { colour: pen.theme.bad, width: 4, dash: [12, 16] });
  }, 'A link is lossy: it drops some messages.'],
  [pen => {
    pen.line(0, 22, 50, 22, { colour: pen.content(OLD), width: 5 });
    pen.cross(50, 22, 9, 6);
    pen.text('died', 70, 22, { size: 18, weight: 650, colour: pen.theme.bad });
  }, "The node's process died."],
  [pen => drawGates(pen), 'The node runs these gates.'],
  [pen => drawGates(pen, true), 'Hatched: another node runs them, too.'],
  [drawMove, 'Dotted: a gate moves to another node.'],
  [pen => {
    pen.box(25, 4, 105, 40, pen.content(NEW), 7);
    pen.text('B 52', 65, 23, { size: 19, weight: 700, colour: pen.theme.background, align: 'center' });
  }, 'A coloured car: some nodes are missing this vehicle.'],
];

/** The terms of Raft, for nodes with --ledger raft: a function that draws a sign, then each term and its explanation. */
const TERMS = [
  [pen => {
    pen.box(0, 9, WIDTH, 35, pen.theme.soft, 6);
    pen.text('leads in term 2', 65, 23, { size: 15, weight: 650, colour: pen.theme.background, align: 'center' });
  }, 'Leader:', 'puts all changes in order, and the others follow it.'],
  [pen => {
    pen.line(0, 22, WIDTH, 22, { colour: pen.content(OLD), width: 5 });
    pen.ring(60, 22, 11, '?');
  }, 'Term:', 'a numbered period. It begins when a candidate asks for votes.'],
  [pen => {
    pen.line(0, 22, WIDTH, 22, { colour: pen.content(OLD), width: 5 });
    pen.ring(60, 22, 11, '✓');
  }, 'Vote:', 'each node gets one per term. A majority makes a leader.'],
  [pen => drawEntry(pen), 'Entry:', 'an item in the log. The frame lasts until the node knows it is committed.'],
  [pen => drawEntry(pen, true), 'Majority:', 'more than half of the nodes. The leader needs them to commit an entry.'],
  [pen => drawCells(pen, ['9', 'TAXI'], ['10', 'VAN']), 'Log card:', 'each cell is an entry, with its index (9) and its term (t2).'],
  [pen => drawCells(pen, ['9', 'TAXI', 'yellow'], ['10', 'VAN', 'dashed']), 'Yellow:', 'the headline is about this index.',
    'Dashed:', 'not known to be committed.'],
  [pen => drawCells(pen, ['2', 'no-op'], ['3', 'conf']), 'Housekeeping:',
    'no-op is empty; conf or voters changes who votes; set changes a setting; gate assigns a gate.'],
];

/** The terms for what only a tab can draw. */
export const TAB_TERMS = [
  [pen => drawRing(pen, [60, 22, 15], .7, pen.theme.ink), 'Timer:', 'heartbeats reset it. If it runs out, an election starts.'],
  [pen => drawArrow(pen, [32, TOP], [90, BOTTOM], { colour: pen.theme.faint }), 'Pre-vote:', 'a poll before the vote. It starts no term.'],
];

export class Guide {
  constructor(page) {
    this.page = page;
    this.drawings = []; // a canvas, and the function that draws on it
    for (const [draw, text] of SIGNS) this.add('#signs', draw).append(text);
    for (const [draw, ...words] of [...TERMS, ...page.moreTerms ?? []]) {
      const line = this.add('#terms', draw);
      words.forEach((text, i) => i % 2 ? line.append(` ${text} `) : make('b', '', line).append(text));
    }
    $('#help').onclick = () => this.open();
    $('#guide button').onclick = () => $('#guide').hidePopover();
    addEventListener('keydown', event => { // the help covers the other controls
      if (event.key !== 'Tab' || !$('#guide').matches(':popover-open')) return;
      event.preventDefault();
      $('#guide button').focus();
    });
  }

  /** Adds a drawing to a list. Returns the element for the text beside it. */
  add(list, draw) {
    const item = make('li', '', $(list)), canvas = make('canvas', '', item);
    canvas.setAttribute('aria-hidden', true);
    this.drawings.push([canvas, draw]);
    return make('span', '', item);
  }

  open() {
    const { history, theme } = this.page;
    $('#raft').hidden = ![...history.nodes.values()].some(node => node.now.group);
    $('#guide').showPopover();
    for (const [canvas, draw] of this.drawings) {
      const { clientWidth, clientHeight } = canvas, context = fitCanvas(canvas, clientWidth, clientHeight, clientWidth / WIDTH);
      context.textBaseline = 'middle';
      draw(new Pen(context, theme));
    }
  }
}
