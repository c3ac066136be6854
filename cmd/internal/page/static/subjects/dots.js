// Dots: each card shows the causal context of its node, and the dot of each entry.
import { Subject, box } from './subject.js';

const MOST_CARS = 4; // on a card; of more, it shows those that differ, and the latest ones

/** @typedef {Record<string, number[][]>} Context by process: the ranges of its changes, each as [first, last], ascending */

/**
 * Returns a context with more dots.
 * @param {Context} context
 * @param {string[]} dots each like "larry/5677abcd:5" or "larry/5677abcd:1-3"
 */
function addDots(context, dots) {
  const all = { ...context };
  for (const dot of dots) {
    const [life, numbers] = dot.split(':'), [first, last = first] = numbers.split('-').map(Number), ranges = all[life] ?? [];
    const touched = [[first, last], ...ranges.filter(([from, to]) => from <= last + 1 && to >= first - 1)];
    const joined = [Math.min(...touched.flat()), Math.max(...touched.flat())];
    all[life] = [...ranges.filter(range => !touched.includes(range)), joined].sort((a, b) => a[0] - b[0]);
  }
  return all;
}

export class Dots extends Subject {
  showsLots = false;
  /** @type {string[]} the processes, in the order in which the page has learned of them */
  lives = [];

  /** @type {Subject['hear']} */
  hear({ node, nodes = [], made, digest }, x) {
    const { history } = this;
    for (const { name, life, seen = [] } of nodes) {
      history.node(name).set(x, { context: addDots({}, seen) });
      this.shortName(life);
    }
    if (!made || !digest) return; // the histories, whose events have no digest, lack the changes of gates
    const dots = made.map((/** @type {{dot: string}} */ change) => change.dot);
    history.node(node).set(x, { context: addDots(history.node(node).now.context, dots) });
  }

  /**
   * Returns the name of a process without its random number. Each further process of a node gets one more prime.
   * @param {string} life
   */
  shortName(life) {
    const [name] = life.split('/');
    if (!this.lives.includes(life)) this.lives.push(life);
    return name + '′'.repeat(this.lives.filter(other => other.startsWith(name + '/')).indexOf(life));
  }

  /** @type {Subject['heading']} */
  heading() { return 'Dots at'; }

  /** @type {Subject['card']} What another running node lacks stands out. */
  card(name, position) {
    const node = this.history.node(name), all = this.history.running(position);
    /** @type {Context} */
    const context = node.at(position).context ?? {};
    const seen = Object.keys(context).sort().map(life => {
      const ranges = context[life].map(([first, last]) => first === last ? first : `${first}–${last}`).join(', ');
      return box('dot', `${this.shortName(life)} ${ranges}`);
    });
    /** @type {(other: typeof node) => {plate: string, dot: string, at: number}[]} */
    const entriesOf = other => other.vehicles(position);
    const lots = all.map(other => new Set(entriesOf(other).map(entry => entry.dot)));
    const entries = entriesOf(node).map(entry => ({ ...entry, differs: lots.some(lot => !lot.has(entry.dot)) }))
      .sort((a, b) => Number(a.differs) - Number(b.differs) || a.at - b.at);
    const cars = entries.slice(entries.length > MOST_CARS ? 1 - MOST_CARS : 0).map(({ plate, dot, differs }) => {
      const [life, number] = dot.split(':');
      return box(differs ? 'entry differs' : 'entry', box('plate', plate), box('dot', `${this.shortName(life)} ${number}`));
    });
    const rest = Math.max(entries.length, node.at(position).taken) - cars.length;
    if (rest) cars.push(box('caption', `+${rest}`));
    return [box('line', box('caption', 'seen'), box('list', ...seen)), box('line', box('caption', 'cars'), box('list', ...cars))];
  }
}
