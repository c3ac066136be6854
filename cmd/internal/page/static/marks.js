// What happens on a node's line: changes, their arrival from other nodes, and the node's own starts and ends.
import { FADE } from './pen.js';
import { lastIndexUpTo } from './timescale.js';
import { count } from './words.js';

const MOST_LABELLED = 2000; // if there are more marks, nobody can tell which label belongs to which
const LARGE = new Set(['entry', 'exit', 'set']); // changes that people make have larger marks than changes by nodes
const SIGNS = { candidate: '?', vote: '✓', stored: '', unknown: '?' }; // the sign in each round mark of the replicated log
const BAD = new Set(['refused', 'unknown', 'dropped']);

/** The size of the labels on the lines, or 0 if the rows have no room for labels. */
const labelSize = ({ density, small }) => ({ wide: small ? 16 : 20, medium: 17, slim: 0 })[density];

/** Draws changes, and the arrival of changes. */
export function drawMarks(diagram) {
  const { pen, view, targets, rows } = diagram, marks = diagram.points(diagram.history.marks), drawnUpTo = new Map();
  const size = marks.length < MOST_LABELLED ? labelSize(view) : 0;
  for (const mark of marks) {
    const row = rows.get(mark.node), distance = (mark.x - (drawnUpTo.get(mark.node) ?? -Infinity)) * view.zoom;
    if (!row || !view.followed && !mark.label && mark.what !== 'dropped' && distance < (mark.what === 'merge' ? 4 : 1.5)) continue;
    drawnUpTo.set(mark.node, mark.x);
    const x = diagram.x(mark.x), strength = diagram.strength(mark.dots);
    targets.addPoint('mark', mark, x, row.line);
    pen.c.globalAlpha = strength;
    drawMark(pen, mark, x, row.line, { wide: 1, medium: .85, slim: .6 }[view.density]);
    pen.c.globalAlpha = 1;
    if (size && (mark.plate || mark.label) && x > view.left) addLabel(diagram, mark, x, row.line, size, strength);
  }
}

function drawMark(pen, mark, x, y, scale) {
  const radius = (LARGE.has(mark.what) ? 11 : 6) * scale;
  if (mark.what === 'note') {
    pen.line(x, y - 11 * scale, x, y + 11 * scale, { colour: pen.theme[mark.tone], width: 4 });
    return;
  }
  if (mark.what === 'refused') {
    pen.noEntry(x, y, 10 * scale);
    return;
  }
  if (mark.what === 'dropped') {
    pen.cross(x, y, 6, 3.5);
    return;
  }
  if (mark.what in SIGNS) {
    pen.ring(x, y, (mark.isMinor ? 5 : 9) * scale, SIGNS[mark.what], mark.what === 'unknown' ? pen.theme.bad : pen.theme.ink);
    return;
  }
  pen.shape(mark.colour, x, y, radius);
  if (mark.what === 'exit') pen.shape(mark.colour, x, y, radius * .5, pen.theme.background);
}

function addLabel({ pen, labels }, mark, x, y, size, strength) {
  const isBad = BAD.has(mark.what), weight = 650, above = y - size * 1.35, below = y + size * 1.35;
  const text = mark.label ?? ({ entry: '+ ', exit: '− ' }[mark.what] ?? '') + mark.plate + ({ unknown: '?', dropped: ' dropped' }[mark.what] ?? '') + (mark.count > 1 ? ` and ${mark.count - 1} more` : '');
  const width = pen.textWidth(text, size, weight), ends = [x - 6, x + 6 + width, x + width / 2]; // where the text can end
  if (mark.side) ends.splice(mark.side === 'left' ? 1 : 0, 1); // keeps the labels of a cause and its effect in order
  const style = { size, weight, align: 'right', colour: pen.theme[mark.tone ?? (isBad ? 'bad' : 'ink')], strength, stem: [x, y - 12, y + 12] };
  labels.add(mark, text, ends.flatMap(end => [[end, above], [end, below]]), style);
}

/** Draws a thick band on the line where there were so many changes that the events only count them. */
export function drawBursts(diagram) {
  const { pen, view, targets, rows } = diagram, { theme } = view, half = view.density === 'slim' ? 6 : 11;
  for (const { period: burst, start: left, right: end } of diagram.periods(diagram.history.bursts)) {
    const row = rows.get(burst.node), right = Math.max(left + 4, end);
    if (!row) continue;
    const y = row.line, height = burst.received ? half * .6 : half;
    targets.addArea('burst', burst, left, y - half, right, y + half);
    pen.box(left, y - height, right, y + height, theme.soft, 4);
    pen.hatch(left, y - height, right, y + height, { colour: theme.background, width: 1.5, step: 6 });
    if (labelSize(view) && row.members.length === 1) labelBurst(diagram, burst, Math.max(left, view.left + FADE), y, half + 16);
  }
}

function labelBurst({ view, labels }, burst, x, y, distance) {
  const total = count(burst.counts[lastIndexUpTo(burst.positions, view.position)], 'change');
  labels.add(burst, total + (burst.received ? ' received' : ''), [[x, y - distance], [x, y + distance]], { size: labelSize(view) });
}

/** Draws starts, ends and pauses of nodes. */
export function drawLives(diagram) {
  const { pen, view, targets, labels, rows } = diagram, size = labelSize(view);
  for (const life of diagram.points(diagram.history.lives)) {
    const row = rows.get(life.node), x = diagram.x(life.x), hasDied = life.turn === 'died';
    if (!row) continue;
    targets.addPoint('life', life, x, row.line);
    if (hasDied) pen.cross(x, row.line, size ? 10 : 6, size ? 6 : 4);
    if (!size || !['died', 'left', 'paused'].includes(life.turn)) continue;
    const place = life.turn === 'paused' ? [x + 8, row.line + size * 1.35] : [x + (hasDied ? 22 : 10), row.line];
    labels.add(life, life.turn, [place], { size, weight: 650, colour: hasDied ? view.theme.bad : view.theme.soft });
  }
}
