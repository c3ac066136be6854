// The whole history as a narrow strip. Drag in it to move in time.
import { fitCanvas } from './canvas.js';
import { isUp } from './history.js';
import { Pen } from './pen.js';

const REDRAW_EVERY = 250; // milliseconds between two drawings of the lines, which change slowly
const SHARE = .02; // the greatest share of the time that these drawings can take

export class Overview {
  constructor(history, canvas, go) {
    Object.assign(this, { history, canvas });
    Object.assign(this, { start: 0, scale: 1 }); // the position at the left edge, and the pixels per unit of position
    this.lines = document.createElement('canvas');
    const move = event => go(this.start + (event.clientX - canvas.getBoundingClientRect().left) / this.scale);
    canvas.onpointerdown = event => {
      canvas.setPointerCapture(event.pointerId);
      move(event);
    };
    canvas.onpointermove = event => { if (event.buttons) move(event); };
  }

  resize() {
    const { clientWidth: width, clientHeight: height } = this.canvas;
    this.context = fitCanvas(this.canvas, width, height);
    this.linesContext = fitCanvas(this.lines, width, height);
    Object.assign(this, { width, height, nextDrawing: 0 });
  }

  draw({ position, edge, zoom, area, theme, now }) {
    if (!this.width) return;
    const c = this.context, { width, height } = this;
    this.start = this.history.scale.start;
    this.scale = width / Math.max(400, edge - this.start);
    if (performance.now() > this.nextDrawing || theme !== this.theme) this.drawLines(edge, theme, area.rows);
    const box = (left, right, colour) => {
      c.fillStyle = colour;
      c.beginPath();
      c.roundRect(left, 0, Math.max(8, right - left), height, 8);
      c.fill();
    };
    c.clearRect(0, 0, width, height);
    box(0, width, theme.card);
    const x = p => Math.max(0, p - this.start) * this.scale;
    box(x(position - (area.right - area.left) / zoom), x(position), theme.band);
    c.drawImage(this.lines, 0, 0, width, height);
    c.fillStyle = theme.ink;
    c.fillRect(Math.min(width - 3, x(position) - 1), 0, 3, height);
    const time = this.history.scale.time(position);
    this.canvas.setAttribute('aria-valuemax', Math.round(now / 1000));
    this.canvas.setAttribute('aria-valuenow', Math.round(time / 1000));
    this.canvas.setAttribute('aria-valuetext', new Date(time).toLocaleTimeString());
  }

  /** Draws the nodes in the order of the diagram's rows, followed by any that have no row at this moment. */
  drawLines(edge, theme, rows) {
    const began = performance.now();
    this.theme = theme;
    const c = this.linesContext, { scale, height } = this;
    const names = [...new Set([...rows.flatMap(row => row.members), ...this.history.names])];
    const nodes = names.map(name => this.history.node(name)), gap = (height - 14) / Math.max(1, nodes.length - 1);
    c.clearRect(0, 0, this.width, height);
    const x = position => (position - this.start) * scale, pen = new Pen(c, theme), top = row => 5.5 + row * gap, thickness = Math.min(3, gap * .6);
    for (const fault of this.history.allFaults) {
      if (fault.cut.size) pen.hatch(x(fault.from), 3, x(Math.min(fault.to, edge)), height - 3, { colour: theme.bad, width: 1, step: 7 });
    }
    nodes.forEach(({ positions, views }, row) => {
      for (let i = 0, next; i < views.length; i = next) {
        // Several views within one pixel are drawn as one.
        for (next = i + 1; next < views.length && x(positions[next]) - x(positions[i]) < 1; next++);
        if (!isUp(views[i]) || views[i].colour < 0) continue;
        c.fillStyle = theme.contents[views[i].colour];
        c.fillRect(x(positions[i]), top(row), x(positions[next] ?? edge) - x(positions[i]) + .3, thickness);
      }
    });
    const ended = performance.now();
    this.nextDrawing = ended + Math.max(REDRAW_EVERY, (ended - began) / SHARE);
  }
}
