// The page shows the state at one moment, the right edge of the diagram. In live mode the moment follows the events,
// slowly enough to watch a message travel.
import { $ } from './dom.js';
import { History } from './history.js';
import { Diagram } from './diagram.js';
import { Fit } from './fit.js';
import { Overview } from './overview.js';
import { Lots } from './lots.js';
import { Rows } from './rows.js';
import { Chooser } from './chooser.js';
import { Controls } from './controls.js';
import { fitCanvas, readTheme } from './canvas.js';
import { lastIndexUpTo } from './timescale.js';
import { Banner } from './banner.js';
import { Prompt } from './prompt.js';
import { Pointer } from './pointer.js';
import { Cutter } from './cutter.js';
import { Tip } from './tip.js';
import { Guide } from './guide.js';
import { listenToKeys } from './keys.js';
import { Show } from './show.js';
import { listenToSaving } from './save.js';

const stage = $('#stage'), canvas = $('#diagram'), calm = matchMedia('(prefers-reduced-motion: reduce)');

const OPENING = 500; // milliseconds after the first event, in which the events from before the page was opened arrive
const REPLAY_SPEED = 130; // units per second

export class Page {
  /** connect returns the source of the events for this page, which also runs its commands: see server.js. */
  constructor(info, connect) {
    this.info = info;
    this.history = new History();
    this.events = []; // as they have come, so that the page can draw them for another subject
    this.diagram = new Diagram(this.history);
    this.overview = new Overview(this.history, $('#overview'), position => this.go(position));
    this.lots = new Lots(this.history, plate => this.followPlate(plate));
    this.rows = new Rows(stage, this.history, this.lots, name => this.controls.select(name));
    this.banner = new Banner(this);
    this.controls = new Controls(this);
    this.chooser = new Chooser(this);
    this.prompt = new Prompt(this);
    this.show = new Show(this);
    const tip = new Tip();
    this.pointer = new Pointer(this, tip);
    this.cutter = new Cutter(this, tip);
    this.guide = new Guide(this);
    listenToKeys(this);
    listenToSaving(this);
    this.position = 0;
    this.zoom = 1;
    this.fit = new Fit(this);
    this.mode = 'live'; // or still, or replay
    this.followed = null; // the mark or arrow that the viewer has clicked, to follow its changes through the cluster
    this.isDirty = true;
    this.theme = readTheme();
    matchMedia('(prefers-color-scheme: light)').addEventListener('change', () => {
      this.theme = readTheme();
      this.isDirty = true;
    });
    const resized = new ResizeObserver(() => this.arrange());
    resized.observe(stage);
    resized.observe($('#overview'));
    this.stream = connect(this);
    requestAnimationFrame(time => this.frame(time));
  }

  add(event) {
    if (!this.history.latest) this.opened = performance.now();
    if (event.kind === 'command') this.prompt.hear(event);
    this.show.hear(event);
    const { scale } = this.history, { start } = scale;
    this.events.push(event);
    this.record(event);
    if (scale.start > start) this.events = this.events.filter(({ at }) => at >= scale.times[0]); // the history has forgotten them
    if (event.slide) this.chooser.render();
    if (this.rows.update()) this.arrange();
    this.isDirty = true;
  }

  record(event) { this.history.add(event); }

  /** Fills the history anew, after the viewer has chosen a subject. The page stays at the same time. */
  redraw() {
    const { history } = this, time = history.scale.time(this.position);
    history.clear();
    for (const event of this.events) this.record(event);
    this.position = this.mode === 'live' ? this.edge : history.scale.position(time);
    this.followed = null;
    this.chooser.render();
    this.rows.update();
    this.arrange();
  }

  /** Forgets all events. */
  clear() {
    this.history.clear();
    this.events = [];
    this.rows.update();
    this.show.slides = [];
    this.fit = new Fit(this);
    this.context = this.followed = this.prompt.own = null;
  }

  /** Measures the rows, and gives the diagram its size. */
  arrange() {
    if (!this.rows.names.length) return;
    const { unit, width, height } = this.rows.measure();
    this.context = fitCanvas(canvas, width * unit, height * unit, unit);
    this.overview.resize();
    this.isDirty = true;
  }

  /** The number of CSS pixels per unit of position. */
  get scale() { return this.zoom * (this.area?.unit ?? 1); }

  /** The position from which the diagram shows everything, if it can: see fit.js. */
  get firstInView() {
    const { action } = this.history;
    return action?.isFlood ? undefined : action?.x;
  }

  /** The zoom without a session, unless the last action needs more room. The labels of a subject need a greater one. */
  get usualZoom() { return this.history.subject.name ? 2 : 1; }

  get edge() { return this.history.scale.position(this.now); }

  /** The time up to which this page knows everything. It stops when the connection breaks. */
  get now() { return Math.max(this.history.latest, this.stream.now); }

  /** What sentences call the process that serves this page. */
  get server() { return this.info.node || 'the demo'; }

  go(position) {
    this.position = Math.max(this.history.scale.start, Math.min(this.edge, position));
    this.mode = this.position >= this.edge - .5 ? 'live' : 'still';
    this.isDirty = true;
  }

  goLive() {
    this.mode = 'live';
    this.position = this.edge;
    this.isDirty = true;
  }

  /** Moves to the next or the previous event. */
  step(direction) {
    const notes = this.history.marks.filter(mark => mark.what === 'note').map(note => note.x);
    const stops = [...new Set([...this.history.stops, ...notes])].sort((a, b) => a - b);
    const i = lastIndexUpTo(stops, this.position + (direction > 0 ? .01 : -.01));
    this.go((direction > 0 ? stops[i + 1] : stops[i]) ?? (direction > 0 ? this.edge : 0));
  }

  zoomBy(factor) {
    this.zoom = Math.max(.12, Math.min(8, this.zoom * factor));
    this.isDirty = true;
  }

  get isPaused() { return this.mode === 'still'; }

  togglePause() {
    this.mode = this.mode === 'still' ? 'replay' : 'still';
    this.isDirty = true;
  }

  follow(mark) {
    this.followed = mark && this.followed !== mark ? mark : null;
    this.isDirty = true;
  }

  followPlate(plate) { this.follow(this.history.marks.findLast(m => m.plate === plate && m.what === 'entry' && m.x <= this.position)); }

  /** The view that the diagram draws. */
  get view() {
    return {
      ...this.area, position: this.position, zoom: this.zoom, theme: this.theme, isFocused: document.activeElement === canvas,
      followed: this.followed && new Set(this.followed.dots), now: this.mode === 'live' ? this.now : null,
    };
  }

  render() {
    this.drawn = this.position;
    this.isDirty = false;
    this.banner.render();
    this.chooser.render();
    this.show.render();
    if (!this.context) return;
    this.area = this.rows.place(this.position, this.zoom);
    this.isDirty = this.rows.isMoving;
    this.diagram.draw(this.context, this.view);
    this.overview.draw(this);
    this.rows.render(this.position, this.controls.selected);
    const topic = this.followed ?? this.history.headlines.choose(this.position, this.mode !== 'still', this.isFullSpeed)?.item;
    this.lots.render(this.position, this.area, topic);
    this.controls.render();
    this.prompt.render();
    this.pointer.render();
  }

  /** Whether the picture changes without motion. The page does not replay the events from before it was opened. */
  get jumps() { return calm.matches || performance.now() - this.opened < OPENING; }

  /** Moves the moment shown towards the present. In live mode, the farther it is behind, the faster it moves. */
  advance(seconds) {
    const behind = this.edge - this.position;
    if (this.mode === 'replay') this.position += seconds * REPLAY_SPEED;
    else this.position += this.jumps ? behind : Math.min(behind, seconds * (80 + 1.3 * behind));
    if (this.mode === 'replay' && this.position >= this.edge) this.goLive();
  }

  frame(time) {
    const passed = Math.max(0, Math.min(100, time - (this.last ?? time)));
    this.last = time;
    if (this.mode !== 'still') this.advance(passed / 1000);
    this.show.stopAtMoment();
    this.fit.advance(this.jumps ? Infinity : passed);
    if (this.isDirty || Math.abs(this.position - this.drawn) * this.zoom > .2) this.render();
    requestAnimationFrame(next => this.frame(next));
  }
}
