// Cuts the network between two nodes: drag from the name of one node to the name of the other. By keyboard: press C on
// a node, choose the other one with the arrow keys, and press Enter. The command is shown before it runs.
import { $, setText } from './dom.js';
import { shortcutOf } from './keyboard.js';

const stage = $('#stage'), SVG = 'http://www.w3.org/2000/svg';
const nodeAt = event => document.elementFromPoint(event.clientX, event.clientY)?.closest('.node')?.dataset.node;
const middle = name => {
  const bounds = stage.querySelector(`.node[data-node="${name}"] .name`).getBoundingClientRect();
  return [bounds.left + bounds.width / 2, bounds.top + bounds.height / 2];
};

export class Cutter {
  constructor(page, tip) {
    Object.assign(this, { page, tip, from: null, to: null, pointer: null });
    const drawing = document.body.appendChild(document.createElementNS(SVG, 'svg'));
    drawing.id = 'cutter';
    this.line = drawing.appendChild(document.createElementNS(SVG, 'line'));
    stage.addEventListener('pointerdown', event => {
      const from = event.target.closest('.node')?.dataset.node;
      if (from && event.button === 0) this.pointer = { from, id: event.pointerId, x: event.clientX, y: event.clientY };
    });
    addEventListener('pointermove', event => { if (event.pointerId === this.pointer?.id) this.drag(event); });
    addEventListener('pointerup', event => {
      if (event.pointerId !== this.pointer?.id) return;
      this.pointer = null;
      if (this.from) this.finish();
    });
    addEventListener('pointercancel', () => this.cancel());
    stage.addEventListener('focusout', () => this.pointer || this.cancel()); // or it would take the next control's keys
    addEventListener('keydown', event => this.press(event), { capture: true });
  }

  /** Whether messages between the two nodes are lost now, in both directions. */
  get isCut() {
    const faults = [...this.page.history.faults.values()], stops = link => faults.some(fault => fault.cut.has(link));
    return stops(`${this.from}>${this.to}`) && stops(`${this.to}>${this.from}`);
  }

  get command() { return this.isCut ? `heal ${this.from}<>${this.to}` : `link ${this.from}<>${this.to} cut`; }

  drag(event) {
    const { x, y, from } = this.pointer;
    if (!this.from && (!this.page.info.faults || Math.hypot(event.clientX - x, event.clientY - y) < 8)) return;
    this.from = from;
    this.aim(nodeAt(event), [event.clientX, event.clientY]);
  }

  /** Draws the line, and shows the command if the line ends at another node. */
  aim(to, end) {
    this.to = to === this.from ? null : to;
    const [x1, y1] = middle(this.from), [x2, y2] = this.to ? middle(this.to) : end;
    Object.entries({ x1, y1, x2, y2 }).forEach(([name, value]) => this.line.setAttribute(name, value));
    document.body.classList.add('cutting');
    const what = `${this.isCut ? 'Heal' : 'Cut'} the network between ${this.from} and ${this.to}`;
    const texts = this.to ? { what, command: this.command } : { what: 'Drag to another node to cut the network between them' };
    this.tip.showBeside(texts, x2 + 60, y2);
    setText($('#spoken'), this.to ? `${what}: ${this.command}` : '');
  }

  finish() {
    const { to, command } = this;
    this.cancel();
    if (to) this.page.prompt.run(this.page.controls.speaker, command);
  }

  cancel() {
    if (this.from) this.tip.hide();
    this.from = this.to = this.pointer = null;
    document.body.classList.remove('cutting');
  }

  /** Handles the keys before the rest of the page does, because the arrow keys and Enter mean something else there. */
  press(event) {
    const node = event.target.closest?.('.node')?.dataset.node;
    if (!this.from && !(node && shortcutOf(event) === 'c' && this.page.info.faults)) return;
    const others = this.page.rows.names.filter(name => name !== (this.from ?? node));
    const step = { ArrowUp: -1, ArrowLeft: -1, ArrowDown: 1, ArrowRight: 1 }[event.key];
    if (event.key === 'Escape') this.cancel();
    else if (event.key === 'Enter') this.finish();
    else if (!this.from && others.length) {
      this.from = node;
      this.aim(others[0]);
    } else if (step) this.aim(others.at((others.indexOf(this.to) + step) % others.length));
    else return;
    event.preventDefault();
    event.stopPropagation();
  }
}
