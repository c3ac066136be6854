import { isolatePlates, make, makeVerbatim, setText } from './dom.js';

const MARGIN = 8; // pixels between the tip and the edge of the window

/** A small box of text beside the thing that it explains. */
export class Tip {
  constructor() {
    this.root = make('div', 'tip', document.body);
    this.root.hidden = true;
    this.what = make('b', '', this.root);
    this.more = make('span', '', this.root);
    this.command = makeVerbatim('code', '', this.root);
  }

  /** Shows texts below a place in the window, or above if there is no room below. */
  show(texts, x, y) {
    const { width, height } = this.write(texts);
    this.move(x - width / 2, y + 22 + height > innerHeight ? y - height - 18 : y + 22);
  }

  /** Shows texts to the right of a place. */
  showBeside(texts, x, y) {
    const { height } = this.write(texts);
    this.move(x, y - height / 2);
  }

  write({ what, more = '', command = '' }) {
    setText(this.what, what);
    setText(this.more, more);
    setText(this.command, isolatePlates(command ?? ''));
    this.root.hidden = false;
    return this.root.getBoundingClientRect();
  }

  move(left, top) {
    const most = innerWidth - this.root.offsetWidth - MARGIN;
    Object.assign(this.root.style, { left: Math.max(MARGIN, Math.min(left, most)) + 'px', top: Math.max(MARGIN, top) + 'px' });
  }

  hide() { this.root.hidden = true; }
}
