// Messages between the nodes, and the cuts of the network that stop them.
import { FADE } from './pen.js';
import { firstFrom } from './timescale.js';

const MOST_ARROWS = 600; // if there are more, the diagram leaves out those that stand close to another one
const MOST_LABELS = 60; // on arrows; more would cover each other

/** Returns where to draw each cut of the network: between two neighbouring rows that it separates. */
export function findCuts(diagram) {
  const { view } = diagram, { rows, position } = view, cuts = [];
  for (const { period: fault, start, left, right } of diagram.periods(diagram.history.allFaults)) {
    rows.slice(1).forEach((below, i) => {
      const above = rows[i], isNow = fault.to > position;
      const directions = [[above.name, below.name], [below.name, above.name]].filter(link => fault.cut.has(link.join('>')));
      if (!directions.length) return;
      const top = above.top + above.height + 3, bottom = below.top - 3;
      cuts.push({ fault, isNow, directions, top, bottom, start, left, right: isNow ? view.width : right });
    });
  }
  return cuts;
}

export function drawCuts({ pen, view, labels, targets }, cuts) {
  const { theme } = view;
  for (const { fault, isNow, directions, top, bottom, start, left, right } of cuts) {
    targets.addArea('fault', fault, left, top, right, bottom);
    pen.c.globalAlpha = .7;
    pen.hatch(left, top, right, bottom, { colour: theme.bad, width: 1.5, step: 8 });
    pen.c.globalAlpha = 1;
    if (bottom - top < 18) continue;
    const y = (top + bottom) / 2 + 1, style = { size: 17, weight: 650, colour: theme.bad };
    const text = describeCut(directions, fault.cut.size === 2 && view.rows.length > 2);
    const fits = pen.textWidth(text, 17, 650) < view.width - view.lotLeft;
    if (isNow && !view.small && fits) labelCut(pen, text, (view.lotLeft + view.width) / 2, top, bottom, style);
    else labels.addInBand('cut', pen.textWidth('cut', 17, 650), start, [view.left + FADE, Math.min(view.right, right)], y, style);
  }
}

function describeCut([[from, to], other], isOneLink) {
  if (!other) return `${from} cannot reach ${to}`;
  return isOneLink ? `cut: only ${from} ↔ ${to}` : 'the network is cut here';
}

/** Labels a cut that still lasts. The label stands on the right, between the lots, where there are no arrows. */
function labelCut(pen, text, x, top, bottom, style) {
  const half = pen.textWidth(text, style.size, style.weight) / 2 + 12;
  pen.box(x - half, top, x + half, bottom, pen.theme.background);
  pen.text(text, x, (top + bottom) / 2 + 1, { ...style, align: 'center' });
}

export function drawArrows(diagram, cuts) {
  const { pen, view, rows } = diagram, { c } = pen, { arrows } = diagram.history, drawnUpTo = new Map(), labelled = [];
  const start = firstFrom(arrows, 'x', diagram.first), gap = 3 * Math.max(1, (arrows.length - start) / MOST_ARROWS);
  for (let i = start; i < arrows.length; i++) {
    const arrow = arrows[i], from = rows.get(arrow.from), to = rows.get(arrow.to), pair = arrow.from + '>' + arrow.to;
    if (arrow.start > view.position || !from || !to || from.index === to.index) continue;
    if (!view.followed && !arrow.label && (arrow.x - (drawnUpTo.get(pair) ?? -Infinity)) * view.zoom < gap) continue;
    drawnUpTo.set(pair, arrow.x);
    const strength = diagram.strength(arrow.dots);
    c.globalAlpha = strength * (arrow.isMinor ? .6 : 1);
    const width = view.followed && strength === 1 ? 4.5 : arrow.isMinor ? 1.5 : 2.5;
    const drawLabel = drawArrow(diagram, arrow, from, to, cuts, width);
    if (drawLabel && strength === 1) labelled.push(drawLabel);
    c.globalAlpha = 1;
  }
  if (labelled.length <= MOST_LABELS) for (const drawLabel of labelled) drawLabel();
}

/** Draws an arrow. If it has a label, returns the function that draws the label, which must lie above all arrows. */
function drawArrow(diagram, arrow, from, to, cuts, width) {
  const { pen, view, labels, targets } = diagram, { c } = pen, label = arrow.label ?? diagram.history.subject.label(arrow);
  const isFar = Math.abs(from.index - to.index) > 1;
  const colour = view.theme[arrow.tone] ?? (arrow.message ? view.theme.soft : pen.content(arrow.colour));
  // While the message is on its way, x2 is beyond the right edge.
  const x1 = diagram.x(arrow.start), x2 = view.right - (view.position - arrow.x) * view.zoom;
  const y1 = from.line, y2 = to.line - (arrow.isLost ? Math.sign(to.line - y1) * to.height * .3 : 0);
  // An arrow to a distant row bends past the rows between.
  const bendX = isFar ? x1 + 2 : (x1 + x2) / 2, bendY = isFar ? y1 + (y2 - y1) * .6 : (y1 + y2) / 2;
  const length = Math.hypot(x2 - bendX, y2 - bendY) || 1, ux = (x2 - bendX) / length, uy = (y2 - bendY) / length;
  const tipX = x2 - ux * 9, tipY = y2 - uy * 9, head = arrow.isMinor ? 5 : 7;
  labels.avoid(...targets.addCurve('arrow', arrow, x1, y1, bendX, bendY, x2, y2));
  const shaft = (colour, width) => {
    c.strokeStyle = colour;
    c.lineWidth = width;
    c.beginPath();
    c.moveTo(x1, y1);
    c.quadraticCurveTo(bendX, bendY, tipX - ux * head, tipY - uy * head);
    c.stroke();
  };
  const passed = cuts.filter(cut => cut.top > Math.min(y1, y2) && cut.bottom < Math.max(y1, y2) && cut.right > x1 && cut.left < x2);
  if (passed.length && !arrow.isLost) openCuts(c, view, passed, () => shaft(view.theme.background, width + 14));
  c.setLineDash(arrow.asked ? [8, 6] : []);
  shaft(colour, width);
  c.setLineDash([]);
  if (arrow.isLost) pen.cross(tipX, tipY, 6, 3.5);
  else pen.arrowHead(tipX, tipY, ux, uy, head, colour);
  const isLabelled = label && !arrow.isMinor && view.density !== 'slim';
  return isLabelled && (() => labelArrow(diagram, arrow, label, [[x1, bendX, x2], [y1, bendY, y2]], colour));
}

/**
 * Writes a label along an arrow, between two rows. Arrows are steep and stand close together, so level labels would cover
 * several. An arrow that passes a row has its label at the end at which fewer short ones begin or end. curve has the three
 * control points of the arrow, first their x and then their y.
 */
function labelArrow({ pen, view, rows, history }, arrow, text, curve, colour) {
  const { c } = pen, from = rows.get(arrow.from), to = rows.get(arrow.to), steps = Math.abs(from.index - to.index);
  const short = history.arrows.filter(a => Math.abs(rows.get(a.from)?.index - rows.get(a.to)?.index) === 1);
  const ends = short.flatMap(a => [[a.from, a.start], [a.to, a.x]]);
  const crowd = (node, x) => ends.filter(([name, position]) => name === node && Math.abs(position - x) < 3).length;
  const share = (crowd(arrow.from, arrow.start) < crowd(arrow.to, arrow.x) ? .5 : steps - .5) / steps;
  const [x, y] = curve.map(([p, q, r]) => (1 - share) ** 2 * p + 2 * share * (1 - share) * q + share ** 2 * r);
  const [dx, dy] = curve.map(([p, q, r]) => 2 * (1 - share) * (q - p) + 2 * share * (r - q));
  const length = Math.hypot(dx, dy) / steps, natural = view.small ? 14 : 17;
  const size = Math.min(natural, natural * (length - 34) / pen.textWidth(text, natural)), half = pen.textWidth(text, size) / 2 + 3;
  c.save();
  c.translate(x, y);
  c.rotate(Math.atan2(dy, dx));
  pen.box(-half, -size * .5, half, size * .5, view.theme.background, 4);
  pen.text(text, 0, 1, { size, colour, align: 'center' });
  c.restore();
}

/**
 * Draws a gap where an arrow crosses the hatched band of a cut. A message can do so if the cut does not separate its
 * two nodes, or stops only messages in the other direction.
 */
function openCuts(c, view, cuts, drawGap) {
  c.save();
  c.beginPath();
  for (const { top, bottom } of cuts) c.rect(view.left, top, view.right - view.left, bottom - top);
  c.clip();
  drawGap();
  c.restore();
}

/** Draws messages that a fault stopped. Their lines end at the cut. */
export function drawLosses(diagram, cuts) {
  const { pen, view, rows, labels } = diagram, { c } = pen;
  for (const drop of diagram.points(diagram.history.drops)) {
    const from = rows.get(drop.node), stopped = new Set();
    for (const to of drop.to.map(name => rows.get(name))) {
      if (!from || !to) continue;
      const cut = nearestCut(cuts, drop.x, from.line, to.line > from.line);
      if (stopped.has(cut)) continue; // one mark for all messages that end at the same cut
      stopped.add(cut);
      const y = cut ? to.line > from.line ? cut.top : cut.bottom : (from.line + to.line) / 2;
      const x1 = diagram.x(drop.x), x2 = x1 + 30 * view.zoom * Math.abs(y - from.line) / Math.abs(to.line - from.line);
      diagram.targets.addLine('drop', drop, [x1, from.line], [x2, y]);
      labels.avoid([x1, from.line], [x2, y], [x2 + 8, y + 8], [x2 - 8, y + 8]);
      c.globalAlpha = diagram.strength(drop.dots) * (drop.isMinor ? .55 : 1);
      pen.line(x1, from.line, x2, y, { colour: pen.content(drop.colour), width: drop.isMinor ? 1.5 : 2.5 });
      if (!drop.isMinor && x2 < view.right) pen.cross(x2, y, 6, 3.5);
      c.globalAlpha = 1;
    }
  }
}

/** Returns the nearest cut below or above a node's line at a position. */
function nearestCut(cuts, position, line, isBelow) {
  return cuts.filter(({ fault, top, bottom }) => fault.from <= position && position < fault.to && (isBelow ? top > line : bottom < line))
    .sort((a, b) => isBelow ? a.top - b.top : b.top - a.top)[0];
}
