// What people do on the diagram with a mouse, a finger or the keyboard: drag to move in time, point at a thing to have
// it explained, and click a change to light up its way through the cluster.
import { $, setText } from './dom.js';

const canvas = $('#diagram');

export class Pointer {
  constructor(page, tip) {
    Object.assign(this, { page, tip, drag: null });
    this.sentences = page.history.headlines.sentences;
    canvas.onpointerdown = event => {
      this.drag = { x: event.clientX, position: page.position, hasMoved: false };
      canvas.setPointerCapture(event.pointerId);
    };
    canvas.onpointermove = event => this.drag ? this.moveInTime(event) : this.point(event);
    canvas.onpointerup = event => {
      if (this.drag && !this.drag.hasMoved) this.press(event);
      this.drag = null;
    };
    canvas.onpointercancel = () => { this.drag = null; };
    canvas.onpointerleave = event => { if (event.pointerType !== 'touch') tip.hide(); }; // a finger leaves after every tap
    canvas.addEventListener('blur', () => tip.hide());
    canvas.onfocus = canvas.onblur = () => { page.isDirty = true; };
    canvas.addEventListener('wheel', event => this.turnWheel(event), { passive: false });
    this.listenToVehicles();
  }

  moveInTime(event) {
    const distance = event.clientX - this.drag.x;
    this.drag.hasMoved ||= Math.abs(distance) > 3;
    if (!this.drag.hasMoved) return;
    this.tip.hide();
    this.page.go(this.drag.position - distance / this.page.scale);
  }

  turnWheel(event) {
    event.preventDefault();
    if (event.ctrlKey || Math.abs(event.deltaY) > Math.abs(event.deltaX)) this.page.zoomBy(Math.exp(-event.deltaY / 400));
    else this.page.go(this.page.position + event.deltaX / this.page.scale);
  }

  find(event) {
    const bounds = canvas.getBoundingClientRect();
    return this.page.diagram.targets.find(event.clientX - bounds.left, event.clientY - bounds.top);
  }

  point(event) {
    const target = this.find(event), text = target && this.sentences.explain(target, this.page.position);
    canvas.classList.toggle('pointed', !!target?.item.dots?.length);
    if (text) this.tip.show(text, event.clientX, event.clientY);
    else this.tip.hide();
  }

  press(event) {
    const target = this.find(event);
    this.page.follow(target?.item.dots?.length ? target.item : null);
    if (event.pointerType === 'touch') this.point(event); // a finger cannot hover
  }

  /** Explains the latest mark to those who step through the events with the keys. */
  render() {
    const { page, tip } = this, isStepping = page.mode === 'still' && canvas.matches(':focus-visible'), mark = isStepping ? this.latestMark : null;
    const text = mark && this.sentences.explain({ kind: 'mark', item: mark }, page.position), place = text && page.diagram.targets.where(mark);
    setText($('#spoken'), text ? `${text.what} ${text.more}` : '');
    if (place) {
      const bounds = canvas.getBoundingClientRect();
      tip.show(text, bounds.left + place[0], bounds.top + place[1]);
    } else if (this.hasExplained) tip.hide();
    this.hasExplained = !!place;
  }

  get latestMark() { return this.page.history.marks.findLast(mark => mark.x <= this.page.position + .01); }

  /** Explains the vehicles in the lots, and the entries in the logs. */
  listenToVehicles() {
    const explain = event => {
      const vehicle = event.target.closest?.('.vehicle'), cell = event.target.closest?.('.cell');
      const bounds = (vehicle ?? cell)?.getBoundingClientRect();
      const item = vehicle && { plate: vehicle.querySelector('b').textContent, node: vehicle.closest('.lot').dataset.node };
      const text = vehicle ? this.sentences.explain({ kind: 'vehicle', item }, this.page.position) : cell?.tip;
      if (text) this.tip.show(text, bounds.left + bounds.width / 2, bounds.bottom - 14);
    };
    const leave = event => {
      if (event.type === 'focusout' && event.relatedTarget === canvas) return; // the tap on the diagram has shown its own tip
      if (event.target.closest?.('.vehicle, .cell')) this.tip.hide();
    };
    const stage = $('#stage');
    stage.addEventListener('pointerover', explain);
    stage.addEventListener('focusin', explain);
    stage.addEventListener('pointerout', leave);
    stage.addEventListener('focusout', leave);
  }
}
