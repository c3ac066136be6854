// This script runs in each live page that a test opens, before the page's own scripts. It records the events that the
// page receives. Its functions read what the page shows, so that the tests in Go need not know the page's elements.
const describe = element => `${element.tagName.toLowerCase()} ${element.id || element.className} "${(element.getAttribute('aria-label') ?? element.innerText ?? '').replaceAll('\n', ' ')}"`;

globalThis.observer = {
  events: [], // as the server sent them

  /** Returns what the page shows about each node. */
  nodes() {
    return [...document.querySelectorAll('.node')].map(row => {
      const name = row.dataset.node, lot = document.querySelector(`[aria-label="The lot on ${name}"]`);
      const vehicles = [...lot.querySelectorAll('.vehicle')], plate = vehicle => vehicle.querySelector('b').textContent;
      return {
        name,
        state: row.querySelector('.state').textContent,
        isDead: row.classList.contains('dead'),
        gates: [...row.querySelectorAll('.gate')].map(gate => +gate.textContent),
        digest: lot.querySelector('.hex').textContent.replace(' ', ''),
        count: lot.querySelector('header b').textContent,
        vehicles: vehicles.map(plate).sort(),
        marked: vehicles.filter(vehicle => vehicle.classList.contains('differs')).map(plate).sort(),
      };
    });
  },

  node(name) { return this.nodes().find(node => node.name === name); },

  /** The position of the latest event. */
  latest() {
    const { latest, scale } = parking.history;
    return scale.position(latest);
  },

  /**
   * Returns the position of the latest event, and what the page shows there. Other events can come at any time, so the
   * page must not draw another moment in between.
   */
  moment() {
    const position = this.latest();
    parking.go(position);
    parking.render();
    const nodes = this.nodes();
    parking.goLive();
    return { position, nodes };
  },

  /** Clicks a vehicle in the lot of a node. */
  click(name, plate) {
    const vehicles = document.querySelectorAll(`[aria-label="The lot on ${name}"] .vehicle`);
    [...vehicles].find(vehicle => vehicle.querySelector('b').textContent === plate).click();
  },

  /**
   * Sets target to the middle of the first visible button whose label starts with text, and reports whether the mouse can reach
   * it. If so, the mouse has no effect on other elements until stopAiming is called.
   */
  aimAt(text) {
    const button = [...document.querySelectorAll('button')].find(b => b.textContent.startsWith(text) && b.checkVisibility());
    button.scrollIntoView({ block: 'nearest' });
    const { x, y, width, height } = button.getBoundingClientRect();
    this.target = [x + width / 2, y + height / 2];
    if (!button.contains(document.elementFromPoint(...this.target))) return false;

    this.aiming = new AbortController();
    const guard = event => {
      if (event.target.closest('button')?.textContent.startsWith(text)) {
        if (event.type === 'click') this.aiming.abort();
        return;
      }
      this.hasMissed = true;
      event.preventDefault();
      event.stopImmediatePropagation();
    };
    for (const type of ['pointerdown', 'click']) addEventListener(type, guard, { capture: true, signal: this.aiming.signal });
    return true;
  },

  /** Reports whether the mouse has hit something other than the button. */
  stopAiming() {
    const { hasMissed = false } = this;
    this.aiming?.abort();
    this.hasMissed = false;
    return hasMissed;
  },

  /** The node that runs each gate. If several nodes run a gate, their names are joined by a plus. */
  gates() { return [1, 2, 3, 4].map(gate => this.nodes().filter(node => node.gates.includes(gate)).map(node => node.name).join('+')); },

  /** The messages that the page can draw, with their times. */
  arrows() {
    const { arrows, scale } = parking.history;
    return arrows.map(({ from, to, dots, start, x }) => ({ from, to, dots, start: scale.time(start), end: scale.time(x) }));
  },

  /**
   * For each node, how a request for a plate went in its log: its place there, when the node stored it, when the wait
   * ended, and how.
   */
  requests(plate) {
    const { consensus, scale } = parking.history, isOver = entry => entry.to < Infinity;
    return consensus.entries.filter(entry => entry.wants[0]?.plate === plate && !entry.isAgain)
      .map(entry => ({ node: entry.node, index: entry.index, stored: scale.time(entry.from), ended: isOver(entry) ? scale.time(entry.to) : 0, outcome: entry.outcome }));
  },

  headline() { return document.querySelector('#headline').innerText; },
  lastCommand() { return document.querySelector('#last').innerText; },

  /** The number of elements that are not part of the page, so that they must come from the text of a plate. */
  foreignElements: () => document.querySelectorAll('img, iframe, script:not([src="main.js"])').length,

  /** The text of the SVG picture that the page saves. */
  async picture() {
    const { pictureOf } = await import('./picture.js');
    return pictureOf(parking);
  },

  focused: new Set(),
  invisibleFocus: [], // elements that had the focus, but no outline; text fields and the diagram need no outline
  forgetFocus() {
    document.activeElement.blur();
    this.focused.clear();
  },
  noteFocus() {
    const element = document.activeElement;
    if (element === document.body || this.focused.has(element)) return false;
    this.focused.add(element);
    const { outlineStyle, outlineWidth } = getComputedStyle(element);
    if (!element.matches('#diagram, input') && (outlineStyle === 'none' || outlineWidth === '0px')) this.invisibleFocus.push(describe(element));
    return true;
  },
  unfocused() { return [...document.querySelectorAll('button, a, input, canvas')].filter(e => e.checkVisibility() && !this.focused.has(e)).map(describe); },

  /** The elements that the window cuts off on the left or on the right. */
  outside() {
    const isOutside = element => {
      const { left, right } = element.getBoundingClientRect();
      return element.checkVisibility() && (left < -1 || right > innerWidth + 1);
    };
    return [document.documentElement.scrollWidth > innerWidth ? 'the page' : [], [...document.querySelectorAll('button, input, canvas, .lot, h1')].filter(isOutside).map(describe)].flat();
  },

  /** Whether the first screen of the page shows the whole of an element. */
  isInWindow(selector) {
    const element = document.querySelector(selector), { left, top, right, bottom } = element.getBoundingClientRect();
    return element.checkVisibility() && left >= 0 && right <= innerWidth && top + scrollY >= 0 && bottom + scrollY <= innerHeight;
  },

  /** The buttons that a mouse cannot press everywhere, because another element lies on them. */
  covered(buttons = document.querySelectorAll('button, a')) {
    const isReached = (button, { left, top, width, height }) => [.1, .3, .5, .7, .9].every(x =>
      [.1, .3, .5, .7, .9].every(y => button.contains(document.elementFromPoint(left + x * width, top + y * height))));
    return [...buttons].filter(button => {
      if (!button.checkVisibility()) return false;
      const isInside = ({ top, bottom }) => top >= 0 && bottom <= innerHeight;
      if (!isInside(button.getBoundingClientRect())) button.scrollIntoView({ block: 'center', behavior: 'instant' });
      return !isReached(button, button.getBoundingClientRect());
    }).map(describe);
  },

  /** The elements that cut off a part of their text. */
  cutOff() {
    const range = document.createRange();
    return [...document.querySelectorAll('header *, main *, #deck *, #prompt *')].filter(element => {
      if (getComputedStyle(element).overflowX === 'visible' || !element.checkVisibility({ visibilityProperty: true })) return false;
      range.selectNodeContents(element);
      const text = range.getBoundingClientRect(), box = element.getBoundingClientRect();
      const losesStart = getComputedStyle(element).direction === 'rtl' && text.left < box.left - .3;
      return element.textContent.trim() && (losesStart || text.right > box.right + .3);
    }).map(describe);
  },

  /** Reports the labels that hide the end of a node's name, or reorder its characters. */
  unreadableNames() {
    const problems = [];
    for (const label of document.querySelectorAll('.node .name, .node .state, #actions b, #actions code, .vehicle small, .member')) {
      if (!label.checkVisibility({ visibilityProperty: true })) continue;
      const texts = document.createTreeWalker(label, NodeFilter.SHOW_TEXT);
      while (texts.nextNode()) {
        const text = texts.currentNode, name = parking.rows.names.find(name => text.data.includes(name));
        if (!name) continue;
        const letters = [...name].map((_, i) => {
          const range = new Range();
          range.setStart(text, text.data.indexOf(name) + i);
          range.setEnd(text, range.startOffset + 1);
          return range.getBoundingClientRect();
        });
        const isReordered = letters.slice(1).some((letter, i) => letter.top === letters[i].top && letter.left < letters[i].left);
        if (isReordered) problems.push(`${describe(label)} is reordered`);
        const boxes = [text.parentElement, label, label.closest('.more') ?? label].map(element => element.getBoundingClientRect());
        const isClipped = letter => boxes.some(box => letter.left < box.left - 1 || letter.right > box.right + 1);
        if (letters.slice(-2).some(isClipped)) problems.push(`${describe(label)} loses its end`);
        const limit = label.matches('.name') ? parking.area.left * parking.area.unit + 20 : parking.area.lotLeft * parking.area.unit;
        const row = label.closest('.node')?.getBoundingClientRect();
        if (row && letters.at(-1).right > row.left + limit) problems.push(`${describe(label)} runs into its line or its lot`);
      }
    }
    return problems;
  },

  /** Also looks at the buttons below the diagram in each frame from now on, while rows come and go. */
  watchButtons() {
    const look = () => {
      this.covered(document.querySelectorAll('#time button, #deck button')).forEach(button => this.everCovered.add(button));
      requestAnimationFrame(look);
    };
    look();
  },
  everCovered: new Set(),

  /** Returns what axe-core finds wrong. The diagram is invisible meanwhile, because axe-core cannot see colours through it. */
  async checkAccessibility() {
    const diagram = document.querySelector('#diagram');
    diagram.style.visibility = 'hidden';
    const { violations } = await axe.run({ resultTypes: ['violations'] });
    diagram.style.visibility = '';
    return violations.map(({ help, nodes }) => `${help}: ${nodes.map(node => node.html).join(', ')}`);
  },

  /** Adds events to the page: each node lets vehicles in, and sends them to the others. Then the page stands still. */
  addEvents(events) {
    const names = parking.history.running().map(node => node.name), begin = parking.history.latest;
    for (let i = 0; i < events; i++) {
      const seq = Math.floor(i / names.length) + 1, author = names[seq % names.length], at = begin + i, dot = `${author}/00000000:${seq}`;
      const made = [{ dot, what: 'entry', plate: `CAR ${seq}`, gate: 1, at, supersedes: [] }];
      const common = { at, made, digest: String(seq).padStart(8, '0'), taken: seq, spaces: 4 };
      if (i % names.length === 0) parking.add({ ...common, kind: 'change', node: author, by: 'own' });
      else parking.add({ ...common, kind: 'merge', node: names.filter(name => name !== author)[i % names.length - 1], from: author, sent: at - .4, lane: 'gossip', dots: [dot] });
    }
    parking.zoomBy(0); // shows as much time as possible
    const now = Math.max(Date.now(), begin + events), uptime = performance.now();
    Date.now = () => now;
    performance.now = () => uptime;
    parking.add = parking.frame = () => {};
  },

  /** Counts in canvasCalls how often the page calls a method of a canvas, or sets one of its styles. */
  watchCanvas() {
    const { prototype } = CanvasRenderingContext2D;
    for (const [name, property] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
      const part = property.set ? 'set' : 'value', original = property[part];
      if (typeof original !== 'function') continue;
      property[part] = function (...args) {
        observer.canvasCalls++;
        return original.apply(this, args);
      };
      Object.defineProperty(prototype, name, property);
    }
  },
  canvasCalls: 0,

  /** Draws the page at many moments near the present. */
  drawFrames(frames) {
    const edge = this.latest();
    for (let i = 0; i < frames; i++) {
      parking.go(edge - i / 10);
      parking.render();
    }
  },
};

{
  // Reads along with the page's event stream.
  const Original = WritableStream;
  globalThis.WritableStream = class extends Original {
    constructor(sink) {
      let text = '';
      super({
        write(chunk) {
          const messages = (text + chunk).split('\n\n');
          text = messages.pop();
          for (const message of messages.filter(m => /^id: /m.test(m))) observer.events.push(JSON.parse(message.split('\ndata: ')[1]));
          sink.write(chunk);
        },
      });
    }
  };
}
