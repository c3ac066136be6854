// A small browser for tests in Node, with only those parts of a real one that the page uses. It loads the elements of
// index.html, but it has no layout: every element has the same place and size. Its network, clock and timers do only what
// a test tells them.
import { readFileSync } from 'node:fs';

process.env.TZ = 'UTC'; // the page shows times of day

/** Returns whether an element matches a selector without blanks, such as .node[data-node="larry"]. */
function matchesPart(element, selector) {
  return (selector.match(/^[a-z]\w*|#[\w-]+|\.[\w-]+|\[[^\]]+\]|:[\w-]+/g) ?? []).every(part => {
    const [, name, value] = /^\[([\w-]+)="?([^"]*)"?\]$/.exec(part) ?? [];
    if (name) return (name.startsWith('data-') ? element.dataset[name.slice(5)] : element.getAttribute(name)) === value;
    if (part === ':popover-open') return element.isOpen;
    if (part === ':focus-visible') return document.activeElement === element;
    if (part[0] === '#') return element.id === part.slice(1);
    return part[0] === '.' ? element.classList.contains(part.slice(1)) : element.tagName === part;
  });
}

globalThis.Node = { ELEMENT_NODE: 1, TEXT_NODE: 3 };

class ClassList {
  names = new Set();
  add(name) { this.names.add(name); }
  remove(name) { this.names.delete(name); }
  contains(name) { return this.names.has(name); }
  toggle(name, isOn = !this.contains(name)) { this[isOn ? 'add' : 'remove'](name); }
}

class Style {
  setProperty(name, value) { this[name] = String(value); }
  getPropertyValue(name) { return this[name] ?? ''; }
}

class Element {
  nodeType = Node.ELEMENT_NODE;
  id = '';
  value = '';
  title = '';
  hidden = false;
  isOpen = false; // whether a popover is visible
  parent = null;
  childNodes = [];
  dataset = {};
  style = new Style();
  classList = new ClassList();
  attributes = new Map();
  listeners = [];
  clientWidth = 1440;
  clientHeight = 600;
  scrollHeight = 600;
  offsetWidth = 100;
  offsetHeight = 600;
  offsetTop = 0;

  constructor(tagName) { this.tagName = tagName; }

  get className() { return [...this.classList.names].join(' '); }
  set className(text) { this.classList.names = new Set(text.split(' ').filter(Boolean)); }
  get children() { return this.childNodes.filter(child => child.nodeType === Node.ELEMENT_NODE); }
  get firstChild() { return this.childNodes[0] ?? null; }
  get lastChild() { return this.childNodes.at(-1) ?? null; }
  get textContent() { return this.childNodes.map(child => child.textContent).join(''); }
  set textContent(text) { this.replaceChildren(...String(text) ? [String(text)] : []); }

  set innerHTML(html) {
    this.replaceChildren();
    parse(html, this);
  }

  getAttribute(name) { return this.attributes.get(name) ?? null; }
  setAttribute(name, value) { this.attributes.set(name, String(value)); }

  append(...nodes) {
    for (const node of nodes) {
      const child = typeof node === 'object' ? node : { nodeType: Node.TEXT_NODE, data: node, textContent: node, remove() {} };
      child.remove();
      child.parent = this;
      this.childNodes.push(child);
    }
  }
  prepend(...nodes) { this.replaceChildren(...nodes, ...this.childNodes); }
  appendChild(child) {
    this.append(child);
    return child;
  }
  replaceChildren(...nodes) {
    for (const child of this.childNodes) child.parent = null;
    this.childNodes = [];
    this.append(...nodes);
  }
  remove() {
    if (this.parent) this.parent.childNodes = this.parent.childNodes.filter(child => child !== this);
    this.parent = null;
  }

  matches(selectors) {
    return selectors.split(',').some(selector => {
      const parts = selector.trim().split(' '), last = parts.pop();
      return matchesPart(this, last) && (!parts.length || !!this.parent?.closest(parts.join(' ')));
    });
  }
  contains(other) { return other === this || !!other?.parent && this.contains(other.parent); }
  closest(selector) { return this.matches(selector) ? this : this.parent?.closest(selector) ?? null; }
  querySelectorAll(selector) { return this.children.flatMap(child => [...child.matches(selector) ? [child] : [], ...child.querySelectorAll(selector)]); }
  querySelector(selector) { return this.querySelectorAll(selector)[0] ?? null; }

  addEventListener(type, listener, { capture = false } = {}) { this.listeners.push({ type, listener, capture }); }

  /** Sends an event to this element, and then to the elements around it. Returns the event. */
  dispatch(type, fields = {}) {
    const event = { type, target: this, preventDefault() { this.defaultPrevented = true; }, stopPropagation() { this.isStopped = true; }, ...fields };
    const path = [];
    for (let element = this; element; element = element.parent) path.push(element);
    const call = (element, isCapturing) => {
      if (event.isStopped) return;
      for (const { listener, capture } of element.listeners.filter(l => l.type === type)) if (capture === isCapturing) listener(event);
      if (!isCapturing) element['on' + type]?.(event);
    };
    for (const element of path.toReversed()) call(element, true);
    for (const element of path) call(element, false);
    return event;
  }
  click() { this.dispatch('click'); }
  scrollIntoView() {}
  focus() {
    document.activeElement = this;
    this.onfocus?.();
  }
  blur() {
    document.activeElement = document.body;
    this.onblur?.();
  }

  showPopover() { this.isOpen = true; }
  hidePopover() { this.isOpen = false; }
  setPointerCapture() {}
  getBoundingClientRect() { return { left: 0, top: 0, right: 100, bottom: 20, width: 100, height: 20 }; }
  getScreenCTM() { return { a: 1, d: 1, e: 0, f: 0 }; }
  getContext() { return this.context ??= new Canvas(); }
}

/** A drawing context that records the texts. Each letter is ten units wide. */
class Canvas {
  texts = [];
  saved = 0; // how many states wait for their restore
  constructor() {
    // A real canvas ignores calls without a number. Here they are errors.
    const check = name => (...args) => { if (args.some(arg => arg === undefined || Number.isNaN(arg))) throw new Error(`${name}(${args.join(', ')})`); };
    return new Proxy(this, { get: (target, name) => name in target ? target[name] : check(name) });
  }
  clearRect() {
    if (this.saved) throw new Error(`the last picture has left ${this.saved} states`);
    this.texts = [];
  }
  save() { this.saved++; }
  restore() { this.saved--; }
  fillText(text) { this.texts.push(text); }
  measureText(text) { return { width: text.length * 10 }; }
  createLinearGradient() { return { addColorStop() {} }; }
}

/** Adds the elements of an HTML text to a parent. */
function parse(html, parent) {
  for (const [, end, tag, attributes, text] of html.matchAll(/<(\/?)([a-z]\w*)([^>]*)>|([^<]+)/g)) {
    if (end) parent = parent.parent;
    else if (text?.trim()) parent.append(text);
    else if (tag) {
      const element = parent.appendChild(new Element(tag));
      for (const [, name, value = ''] of attributes.matchAll(/([\w-]+)(?:="([^"]*)")?/g)) {
        element.setAttribute(name, value);
        if (name === 'id') element.id = value;
        if (name === 'class') element.className = value;
        if (name === 'hidden') element.hidden = true;
      }
      if (!/\/$/.test(attributes) && !['meta', 'link', 'input'].includes(tag)) parent = element;
    }
  }
}

/** What the page has asked of the browser, and how the server answers. A test reads and changes it. */
export const browser = {
  now: 1_800_000_000_000, // milliseconds since 1970
  isCalm: true, // the viewer prefers reduced motion
  answers: {}, // by path: a function that gets the options of the request, and returns the answer, or throws if there is none
  streams: [], // all event streams, the latest last
  stored: new Map(), // the content of localStorage
  channels: [],
  timers: [],
  frames: [],
  downloads: [],
  reloads: 0, // how often the page has loaded itself again

  /** Lets time pass, and runs all timers. */
  async pass(milliseconds) {
    this.now += milliseconds;
    for (const run of this.timers) run();
    await this.settle();
  },

  /** Waits until the page has handled all answers. */
  async settle() { for (let i = 0; i < 40; i++) await null; },

  /** Draws the next frame. */
  draw() { for (const frame of this.frames.splice(0)) frame(this.now); },

  get stream() { return this.streams.at(-1); },
};

/** Returns an answer of the server. */
export const reply = (body, { status = 200 } = {}) => ({
  ok: status < 300, status, json: async () => JSON.parse(body), text: async () => body,
});

/** The body of a response with server-sent events. Unlike a real one, it delivers them synchronously. */
class EventStream {
  isOpen = true;
  ending = Promise.withResolvers();
  constructor(address, { signal }) {
    this.address = address;
    signal.onabort = () => this.break();
    this.ending.promise.catch(() => {}); // the page may abort before it reads
    browser.streams.push(this);
  }
  pipeThrough() { return this; }
  pipeTo(sink) {
    this.write = sink.write;
    return this.ending.promise;
  }
  /** Sends the heartbeat with which the server confirms a connection. */
  open() { this.beat(); }
  beat(time = browser.now) { this.write(`event: heartbeat\ndata: ${JSON.stringify({ kind: 'heartbeat', at: time })}\n\n`); }
  send(id, event) { this.write(`id: ${id}\ndata: ${JSON.stringify(event)}\n\n\n`); }
  /** Breaks the connection, and waits until the page has noticed. */
  break() {
    this.isOpen = false;
    this.ending.reject(new TypeError('the connection broke'));
    return browser.settle();
  }
}

browser.answers.events = (options, address) => ({ ok: true, body: new EventStream(address, options) });

const root = new Element('html');
globalThis.document = Object.assign(root, {
  documentElement: root, body: root.appendChild(new Element('body')),
  createElement: tag => new Element(tag), createElementNS: (_, tag) => new Element(tag), elementFromPoint: () => browser.pointed,
  createRange: () => ({ setStart() {}, setEnd() {}, getBoundingClientRect: () => root.getBoundingClientRect() }),
});
document.activeElement = document.body;

/** Returns the text of a file of the page. */
const read = name => readFileSync(new URL('../' + name, import.meta.url), 'utf8');

/** The style of every element, with the sizes and the dark colours at the beginning of page.css. */
const sheet = read('page.css'), style = {
  fontSize: '16px', fontWeight: '400', fontFamily: 'sans-serif', color: '#ffffff', backgroundColor: 'transparent',
  getPropertyValue: name => new RegExp(name + ': ([^;]*)').exec(sheet)[1],
};
parse(read('index.html').replace(/^<!.*\n<html.*\n/, '').replace('</html>', ''), document.body);
Object.assign(globalThis, {
  addEventListener: (...args) => root.addEventListener(...args),
  innerWidth: 1440, innerHeight: 900, devicePixelRatio: 1,
  matchMedia: query => ({ get matches() { return browser.isCalm && query.includes('reduced-motion'); }, addEventListener() {} }),
  getComputedStyle: () => style,
  ResizeObserver: class { observe() {} },
  requestAnimationFrame: frame => browser.frames.push(frame),
  setInterval: run => browser.timers.push(run),
  setTimeout: () => {},
  WritableStream: class { constructor(sink) { return sink; } },
  reportError: error => { throw error; },
  BroadcastChannel: class {
    sent = [];
    constructor() { browser.channels.push(this); }
    postMessage(message) { this.sent.push(message); }
  },
  fetch: async (path, options) => browser.answers[path.split('?')[0]](options, path),
  location: { pathname: '/ui/', hash: '#key=KEY', reload: () => browser.reloads++ },
  history: { replaceState(state, title, address) { location.hash = new URL(address, 'http://127.0.0.1').hash; } },
  localStorage: { getItem: name => browser.stored.get(name) ?? null, setItem: (name, value) => browser.stored.set(name, value) },
});
Date.now = performance.now = () => browser.now;
URL.createObjectURL = file => {
  browser.downloads.push(file);
  return 'blob:';
};
