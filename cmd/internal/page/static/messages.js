// Messages between the nodes, and the cuts of the network that stop them.
import { SAME_HEAL, findBands } from './layout.js';
import { FADE } from './pen.js';
import { isSlow } from './slowlinks.js';
import { firstFrom } from './timescale.js';

const MOST_ARROWS = 600; // if there are more, the diagram leaves out those that stand close to another one

/** Returns where to draw each cut of the network: between two rows, so that each of its links crosses a band. */
export function findCuts(diagram) {
  const { view } = diagram, { rows, position } = view, cuts = [];
  for (const { period: fault, start, left, right } of diagram.periods(diagram.history.allFaults)) {
    for (const [i, links] of findBands(rows, fault, diagram.history.allFaults)) {
      const above = rows[i - 1], below = rows[i], isNow = fault.to > position;
      const top = above.top + above.height + 3, bottom = below.top - 3;
      cuts.push({ fault, isNow, links, top, bottom, start, left, right: isNow ? view.width : right });
    }
  }
  return cuts;
}

export function drawCuts({ history, pen, view, labels, targets }, cuts) {
  const { theme } = view;
  for (const { fault, top, bottom, left, right } of cuts) {
    targets.addArea('fault', fault, left, top, right, bottom);
    pen.c.globalAlpha = .7;
    pen.hatch(left, top, right, bottom, { colour: theme.bad, width: 1.5, step: 8 });
    pen.c.globalAlpha = 1;
  }
  const end = cut => history.scale.time(cut.fault.to);
  const endTogether = (a, b) => a.isNow === b.isNow && (a.isNow || Math.abs(end(a) - end(b)) < SAME_HEAL);
  for (const cut of cuts) {
    const { isNow, top, bottom, start } = cut, band = cuts.filter(c => c.top === top && endTogether(c, cut));
    // Each stretch of a healed band, from one cut's start to the next, is labelled with the cuts that were in force there.
    const together = band.slice(0, band.indexOf(cut) + 1), next = band[together.length], right = next?.start ?? cut.right;
    if (bottom - top < 18 || isNow && next) continue;
    const y = (top + bottom) / 2 + 1, style = { size: 17, weight: 650, colour: theme.bad };
    const [long, short] = describeBand(together, view.rows);
    const text = isNow && [long, short].find(words => pen.textWidth(words, 17, 650) < view.width - view.lotLeft);
    if (text) labelCut(pen, text, (view.lotLeft + view.width) / 2, top, bottom, style);
    else labels.addInBand(short, pen.textWidth(short, 17, 650), start, [view.left + FADE, Math.min(view.right, right)], y, style);
  }
}

/** Returns a long and a short label for the bands in one gap. They name the links, unless the bands divide the network. */
export function describeBand(cuts, rows) {
  const [{ top }] = cuts, running = rows.filter(row => row.isUp), links = new Set(cuts.flatMap(cut => cut.links));
  const isCut = (from, to) => cuts.some(({ fault }) => fault.cut.has(`${from}>${to}`));
  const isDivided = running.every(a => running.every(b => a.top < top === b.top < top || isCut(a.name, b.name)));
  if (isDivided) return ['the network is cut here', 'cut'];
  const ends = [...links].map(link => link.split('>')).filter(([from, to]) => !links.has(`${to}>${from}`) || from < to);
  const names = ends.map(([from, to]) => `${from} ${links.has(`${to}>${from}`) ? '↔' : '→'} ${to}`);
  const long = links.size === 1 ? `${ends[0][0]} cannot reach ${ends[0][1]}` : `cut: only ${names.join(', ')}`;
  return [long, names.length === 1 ? names[0] : `${names.length} links are cut`];
}

/** Labels a cut that still lasts. The label stands on the right, between the lots, where there are no arrows. */
function labelCut(pen, text, x, top, bottom, style) {
  const half = pen.textWidth(text, style.size, style.weight) / 2 + 12;
  pen.box(x - half, top, x + half, bottom, pen.theme.background);
  pen.text(text, x, (top + bottom) / 2 + 1, { ...style, align: 'center' });
}

/** Draws the arrows, and returns their labels, which must lie above all arrows. */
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
    const label = drawArrow(diagram, arrow, from, to, cuts, width);
    if (label && strength === 1) labelled.push(label);
    c.globalAlpha = 1;
  }
  return labelled;
}

/** Draws an arrow. Returns its label, if it has one: see arrowlabels.js. */
function drawArrow(diagram, arrow, from, to, cuts, width) {
  const { pen, view, labels, targets } = diagram, { c } = pen, label = arrow.label ?? diagram.history.subject.label(arrow);
  const isFar = Math.abs(from.index - to.index) > 1;
  const colour = view.theme[arrow.tone] ?? (arrow.message ? view.theme.soft : pen.content(arrow.colour));
  // While the message is on its way, x2 is beyond the right edge.
  const x1 = diagram.x(arrow.start), x2 = view.right - (view.position - arrow.x) * view.zoom;
  const y1 = from.line, y2 = arrow.isLost ? findLoss(diagram, cuts, arrow.start, arrow.from, arrow.to) : to.line;
  // An arrow to a distant row bends past the rows between. A slow one passes them early, or it would seem to be relayed.
  const bend = isFar && isSlow(diagram, arrow) ? .85 : .6;
  const bendX = isFar ? x1 + 2 : (x1 + x2) / 2, bendY = isFar ? y1 + (y2 - y1) * bend : (y1 + y2) / 2;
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
  const isLabelled = label && !arrow.isMinor && view.density !== 'slim', legible = arrow.tone === 'faint' ? view.theme.soft : colour;
  return isLabelled && { arrow, text: label, curve: [[x1, bendX, x2], [y1, bendY, y2]], colour: legible };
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
    for (const name of drop.to) {
      const to = rows.get(name);
      if (!from || !to || from.index === to.index) continue;
      const y = findLoss(diagram, cuts, drop.x, drop.node, name);
      if (stopped.has(y)) continue; // one mark for all messages that end at the same place
      stopped.add(y);
      const x1 = diagram.x(drop.start ?? drop.x), x2 = x1 + 30 * view.zoom * Math.abs(y - from.line) / Math.abs(to.line - from.line);
      diagram.targets.addLine('drop', drop, [x1, from.line], [x2, y]);
      labels.avoid([x1, from.line], [x2, y], [x2 + 8, y + 8], [x2 - 8, y + 8]);
      c.globalAlpha = diagram.strength(drop.dots) * (drop.isMinor ? .55 : 1);
      pen.line(x1, from.line, x2, y, { colour: pen.content(drop.colour), width: drop.isMinor ? 1.5 : 2.5 });
      if (!drop.isMinor && x2 < view.right) pen.cross(x2, y, 6, 3.5);
      c.globalAlpha = 1;
    }
  }
}

/** Returns the height at which a lost message ends: at the band of its link, or else between its receiver and the row before. */
export function findLoss({ rows, view }, cuts, x, sender, receiver) {
  const to = rows.get(receiver), isDown = to.index > rows.get(sender).index;
  const cut = cuts.find(({ fault, links }) => fault.from <= x && x < fault.to && links.includes(`${sender}>${receiver}`));
  return cut ? isDown ? cut.top : cut.bottom : (to.line + view.rows[to.index + (isDown ? -1 : 1)].line) / 2;
}
