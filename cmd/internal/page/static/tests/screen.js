// Opens the whole page in the browser of browser.js, and writes down what it shows, so that a test can compare the text
// with the one in a file.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { browser, reply } from './browser.js';
import { Cluster } from './cluster.js';
import { SvgContext } from '../svg.js';

/** Opens the page of larry. Returns the page. */
export async function openPage(info = { node: 'larry', faults: true }) {
  browser.answers.info = async () => reply(JSON.stringify(info));
  await import('../main.js');
  await browser.settle();
  browser.stream.open();
  return globalThis.parking;
}

/** Returns a cluster whose events the page gets from its stream. */
export function connectCluster(page, names, options) {
  let id = 0;
  return new Cluster(names, { ...options, history: page.history, send: event => browser.stream.send(++id, event) });
}

/** Shows a text of the page, or nothing. */
const part = (label, text) => text ? ` ${label}${text}` : '';

/** Writes down what the page shows. Each step has only the lines that are new. */
export class Transcript {
  constructor(page) {
    Object.assign(this, { page, lines: [], known: new Map(), explained: new Set() });
    this.step('The page opens.');
  }

  step(title, act = () => {}) {
    act();
    browser.draw();
    this.lines.push('', '# ' + title);
    for (const [subject, text] of [...this.texts()]) {
      if ((this.known.get(subject) ?? '') === text) continue;
      this.known.set(subject, text);
      this.lines.push(`${subject}: ${text}`);
    }
    for (const text of this.explanations()) {
      if (this.explained.has(text)) continue;
      this.explained.add(text);
      this.lines.push('  ' + text);
    }
  }

  * texts() {
    const text = selector => document.querySelector(selector).textContent;
    yield ['headline', `${text('#headline h1')} ${text('#headline p')}`];
    for (const { name, top, height } of this.page.rows.rows) {
      const row = document.querySelector(`.node[data-node="${name}"]`), lot = document.querySelector(`.lot[data-node="${name}"]`);
      for (const { style, hidden } of [row, lot]) if (hidden || style.top !== top + 'px' || style.height !== height + 'px') throw new Error(`the row of ${name} is at ${top}, but not its name or its lot`);
      const label = row.querySelector('.name');
      if (label.style['--length'] !== String(label.textContent.length)) throw new Error(`the style sheet does not know the length of ${label.textContent}`);
      const classes = element => element.classList.contains('bad') || element.classList.contains('odd') ? '!' : '';
      const gates = row.querySelectorAll('.gate').map(gate => gate.textContent + (gate.classList.contains('twice') ? '!' : '')).join(' ');
      const plate = vehicle => vehicle.querySelector('b').textContent + (vehicle.classList.contains('differs') ? '!' : '');
      const vehicles = lot.querySelectorAll('.vehicle').map(vehicle => `${plate(vehicle)} (${vehicle.lastChild.textContent})`).join(', ');
      const state = row.querySelector('.state'), header = lot.classList.contains('empty') ? lot.querySelector('.reason') : lot.querySelector('header b');
      yield [label.textContent, `${state.textContent}${classes(state)}${part('| gates ', gates)} | ${header.textContent}${part('| ', vehicles)}${part('| ', lot.querySelector('.rest').textContent)}`];
    }
    const { texts } = document.querySelector('#diagram').getContext();
    yield ['new labels', texts.filter(label => !this.labels?.includes(label)).join(' | ')];
    this.labels = texts;
    for (const button of document.querySelector('#actions').children) {
      yield [`button "${button.firstChild.textContent}"`, button.lastChild.textContent + (button.getAttribute('aria-disabled') === 'true' ? ' (off)' : '')];
    }
    yield ['verdict', document.querySelector('#verdict').hidden ? '' : document.querySelector('#verdict').querySelectorAll('.check').map(check => check.textContent).join(' | ')];
    yield ['last command', text('#last')];
  }

  /** What the page says about each thing on the diagram when the viewer points at it. */
  * explanations() {
    const { page } = this, { points, lines, areas } = page.diagram.targets;
    for (const target of [...points, ...lines, ...areas]) {
      const { kind, item, ...place } = target, coordinates = Object.values(place).flat(2);
      if (coordinates.length % 2 || !coordinates.every(Number.isFinite)) throw new Error(`the diagram has drawn the ${kind} ${JSON.stringify(item)} nowhere: ${JSON.stringify(place)}`);
      if (target.kind === 'agreement' && target.item.to > page.position) continue; // its text changes with each step
      const text = page.pointer.sentences.explain(target, page.position);
      if (!text) throw new Error(`the page cannot explain this ${target.kind}: ${JSON.stringify(target.item)}`);
      yield `${target.kind}: ${text.what} ${text.more}`.trim();
    }
  }

  /** Compares the transcript with a file. */
  compare(file) { compareWithFile(file, this.lines.join('\n').trim() + '\n'); }
}

/** Compares the diagram of the page with an SVG file, which you can open in a browser. */
export function compareDiagram(page, file) {
  page.render();
  const context = new SvgContext(page.area.width, page.area.height);
  context.fillStyle = page.theme.background;
  context.fillRect(0, 0, page.area.width, page.area.height);
  page.diagram.draw(context, page.view);
  compareWithFile(file, context.toString(file));
}

/** Compares a text with a file. If the variable UPDATE is set, writes the file instead. */
function compareWithFile(file, text) {
  const url = new URL(file, import.meta.url);
  if (process.env.UPDATE) writeFileSync(url, text);
  const want = (existsSync(url) ? readFileSync(url, 'utf8') : '').split('\n'), got = text.split('\n');
  const i = got.findIndex((line, n) => line !== want[n]);
  if (i < 0 && got.length === want.length) return;
  throw new Error(`${file} differs in line ${i + 1}, below "${got.slice(0, i).findLast(line => line[0] === '#') ?? ''}".\ngot:  ${got[i]}\nwant: ${want[i]}\nIf the new text is right, run the tests with UPDATE=1.`);
}
