// The space-time diagram: a line for each node, changes as marks on the lines, and messages as arrows between them. The
// right edge is the moment that the page shows.
import { drawArrowLabels } from './arrowlabels.js';
import { drawGates, drawMoves } from './gatebands.js';
import { isUp } from './history.js';
import { Labels } from './labels.js';
import { drawLines } from './lines.js';
import { drawReigns, drawWaiting, reserveRoles } from './logbands.js';
import { drawBursts, drawLives, drawMarks } from './marks.js';
import { drawArrows, drawCuts, drawLosses, findCuts } from './messages.js';
import { FADE, Pen } from './pen.js';
import { drawSlowLinks } from './slowlinks.js';
import { Targets } from './targets.js';
import { drawTimers } from './timers.js';
import { firstFrom } from './timescale.js';
import { duration } from './words.js';

const MARGIN = 300; // units left of the picture that the diagram also draws, because labels reach into it

/**
 * Draws the diagram. The method draw takes a view, which has:
 * - position, the moment at the right edge, and zoom; now, the present time if the page is live, or null;
 * - rows, each with top, height, line (the height of the line through time) and members, the names of its nodes;
 * - left, right, bottom, width, height and lotLeft, which say where the parts are;
 * - density, which says how much room a row has, and small, which is true in a narrow window;
 * - theme, the colours and fonts;
 * - followed, the dots of the changes that the viewer has clicked, or null.
 * All lengths are in units, and unit is the number of CSS pixels in a unit.
 */
export class Diagram {
  constructor(history) {
    this.history = history;
    this.targets = new Targets();
    this.labels = new Labels();
  }

  draw(c, view) {
    this.view = view;
    this.pen = new Pen(c, view.theme);
    this.rows = new Map(view.rows.flatMap((row, index) => row.members.map(name => [name, { ...row, index }]))); // by node
    this.first = view.position - (view.right - view.left + MARGIN) / view.zoom; // the first position to draw
    this.targets.clear(view.unit);
    this.labels.begin(JSON.stringify([view.zoom, view.rows, view.theme.background]));
    c.clearRect(0, 0, view.width, view.height);
    c.textBaseline = 'middle';
    const cuts = findCuts(this);
    let arrowLabels;
    this.clipped(view.left, view.width, () => {
      drawCuts(this, cuts);
      drawSlowLinks(this, cuts);
    });
    this.clipped(view.left, view.right, () => {
      if (this.history.subject.showsLots) this.drawAgreements();
      else this.drawDurations();
      this.drawGaps();
      drawGates(this);
      drawMoves(this);
      drawReigns(this);
      reserveRoles(this);
      drawLines(this);
      drawWaiting(this);
      drawBursts(this);
      arrowLabels = drawArrows(this, cuts);
      drawLosses(this, cuts);
    });
    this.pen.line(view.right, 4, view.right, view.bottom, { colour: view.theme.ink, width: view.isFocused ? 5 : 2 });
    drawTimers(this);
    this.clipped(view.left, view.right + 12, () => {
      drawMarks(this);
      drawLives(this);
      this.labels.draw(this.pen, view.left + FADE * .75, view.right + 12);
      drawArrowLabels(this, arrowLabels);
    });
    this.fadeLeftEdge();
    if (this.history.subject.showsLots) this.drawContents();
  }

  /** Returns the x coordinate of a position, which is at most the right edge. */
  x(position) {
    const { right, position: now, zoom } = this.view;
    return position === Infinity ? right : Math.min(right, right - (now - position) * zoom);
  }

  /** Returns the items that happened in the time that the diagram shows. They ascend by their position x. */
  points(items) { return items.slice(firstFrom(items, 'x', this.first)).filter(item => item.x <= this.view.position); }

  /** Returns the periods of which the diagram shows a part, each with the x coordinates of this part. */
  periods(periods) {
    const { left, position } = this.view, visible = periods.filter(({ from, to }) => to > this.first && from <= position);
    return visible.map(period => ({ period, start: this.x(period.from), left: Math.max(left, this.x(period.from)), right: this.x(period.to) }));
  }

  clipped(left, right, draw) {
    const { c } = this.pen;
    c.save();
    c.beginPath();
    c.rect(left, 0, right - left, this.view.height);
    c.clip();
    draw();
    c.restore();
  }

  /** Returns the opacity of an item about some changes. While the viewer follows a change, all other items are pale. */
  strength(dots) { return this.view.followed && !dots.some(d => this.view.followed.has(d)) ? .16 : 1; }

  /** Draws the strip at the top, which shows how long all replicas were equal or different. */
  drawAgreements() {
    const { pen, view } = this, { theme } = view, y = 14;
    for (const { period: a, start, left, right } of this.periods(this.history.agreements)) {
      const lasted = duration((a.to > view.position ? this.history.scale.time(view.position) : a.ended) - a.began);
      const label = (a.equal ? '= ' : '≠ ') + lasted, colour = a.equal ? theme.soft : theme.ink;
      this.targets.addArea('agreement', a, left, 0, right, y + 16);
      pen.box(left + 1.5, y + 13, right - 1.5, y + (a.equal ? 15 : 18), a.equal ? theme.line : theme.ink);
      if (right - left > pen.textWidth(label, 17) + 10) pen.text(label, (left + right) / 2, y, { size: 17, colour, align: 'center' });
      if (a.equal && right - left > 12 && start > view.left) pen.line(left, y + 13, left, view.bottom, { colour: theme.card, width: 2 });
    }
  }

  /** Draws the periods of the subject in the same strip. A line leads down from each end to its event. */
  drawDurations() {
    const { pen, view, history: { scale, subject } } = this, { theme } = view, y = 14;
    for (const { period: { from, to }, left, right } of this.periods(subject.periods.filter(period => period.to <= view.position))) {
      const ms = scale.time(to) - scale.time(from), hundredths = Math.round(ms / 10); // so that the steps add up to a timeout
      const label = hundredths >= 10 && hundredths < 100 ? `${hundredths / 100} s` : duration(ms);
      const size = Math.min(17, 17 * (right - left - 4) / pen.textWidth(label, 17));
      pen.box(left + 1.5, y + 13, right - 1.5, y + 17, theme.ink);
      if (size >= 9) pen.text(label, (left + right) / 2, y, { size, align: 'center' });
      for (const x of [left, right]) pen.line(x, y + 13, x, view.bottom, { colour: theme.line, width: 1 });
    }
  }

  /** Draws a line where this page missed events. */
  drawGaps() {
    const { pen, view } = this;
    for (const gap of this.points(this.history.gaps)) {
      const x = this.x(gap.x), y = view.bottom - 10;
      pen.line(x, 34, x, view.bottom, { colour: view.theme.soft, width: 2, dash: [10, 6] });
      this.labels.add(gap, 'events are missing', [[x - 8, y], [x - 8, y - 26]], { size: 16, align: 'right', colour: view.theme.soft });
    }
  }

  fadeLeftEdge() {
    const { c, theme } = this.pen, { left, height } = this.view, fade = c.createLinearGradient(left, 0, left + FADE, 0);
    fade.addColorStop(0, theme.background);
    fade.addColorStop(1, theme.background + '00');
    c.fillStyle = fade;
    c.fillRect(left, 0, FADE, height);
  }

  /** Draws, right of the diagram, the shape for the content of each node, and =, ≈ or ≠ between neighbours. */
  drawContents() {
    const { pen, view } = this, { small, density } = view, x = view.right + (small ? 20 : 32), radius = { wide: small ? 10 : 14, medium: 11, slim: 7 }[density];
    let above = null;
    for (const row of view.rows) {
      const state = this.history.node(row.name).at(view.position);
      if (!isUp(state)) continue;
      const width = state.colour < 0 ? 2 : density === 'slim' ? 4 : 6;
      pen.line(view.right + 1, row.line, small ? x : view.lotLeft, row.line, { colour: pen.content(state.colour), width });
      pen.shape(state.colour, x, row.line, radius);
      if (above && density !== 'slim') this.compare(above, { row, state }, x, radius);
      above = { row, state };
    }
  }

  compare(above, below, x, radius) {
    const { pen, view } = this, isEqual = above.state.content === below.state.content, top = above.row.top + above.row.height, bottom = below.row.top;
    pen.box(x - radius - 4, top, x + radius + 4, bottom, view.theme.background);
    // The digests on the cards also cover the gates.
    const digests = new Set([above, below].map(({ state }) => state.digest).filter(Boolean));
    const sign = !isEqual ? '≠' : digests.size > 1 && !this.history.hidden.has('digests') ? '≈' : '=';
    pen.text(sign, x, (top + bottom) / 2, { size: radius * 2.5, weight: 700, colour: isEqual ? view.theme.soft : view.theme.ink, align: 'center' });
  }
}
