// What several tests need: a comparison, random numbers, and the events of a simulated cluster.
import { History } from '../history.js';

/** Throws an error if two values have different JSON texts. what says what the test compares. */
export function equal(got, want, what) {
  const [a, b] = [got, want].map(value => JSON.stringify(value));
  if (a !== b) throw new Error(`${what}: got ${a}, want ${b} (SEED=${seed})`);
}

/** The seed of all random tests. It is in the message of each failure, and the variable SEED sets it again. */
export const seed = Number(process.env.SEED) || Math.ceil(Math.random() * 1_000_000);

/** Returns a function that returns random numbers below n. The same seed gives the same numbers. */
export function random(seed) {
  let state = seed;
  return n => {
    state = (state * 48271) % 0x7fffffff;
    return state % n;
  };
}

export const START = 1_800_000_000_000;

/** Makes the events of a small cluster, in which every node sees every other. */
export class Cluster {
  /** send passes each event on, to the history itself or to a page. */
  constructor(names, { spaces = 4, vehicles = [], history = new History(), send = event => history.add(event) } = {}) {
    Object.assign(this, { names, spaces, history, send, at: START, changes: 0 });
    const node = name => ({ name, life: name + '/1', state: 'up', digest: 'd0', spaces, taken: vehicles.length, gates: [], sees: names.filter(n => n !== name), started: START - 1000 + names.indexOf(name) });
    this.digests = Object.fromEntries(names.map(name => [name, 'd0']));
    this.add({ kind: 'snapshot', nodes: names.toReversed().map(node), lots: { d0: vehicles }, faults: [] });
  }

  add(event) {
    this.at += event.after ?? 1;
    this.send({ at: this.at, ...event });
    return this.history.scale.position(this.at);
  }

  /** A vehicle comes in at a node. Returns the change. */
  enter(node, plate, more = {}) { return this.change(node, { what: 'entry', plate, ...more }); }

  /** A vehicle leaves. entries are the changes that let it in. */
  leave(node, ...entries) { return this.change(node, { what: 'exit', plate: entries[0].plate, supersedes: entries.map(entry => entry.dot) }); }

  /** A user of a node changes the lot, or the node itself does. */
  change(node, fields) {
    const change = { dot: `${node}/1:${++this.changes}`, gate: 1, at: this.at + 1, supersedes: [], ...fields };
    this.digests[node] = 'd' + this.changes;
    this.add({ kind: 'change', node, by: 'own', made: [change], digest: this.digests[node], taken: this.taken(node) + ({ entry: 1, exit: -1 }[change.what] ?? 0), spaces: this.spaces });
    return change;
  }

  /** A node gets changes. The fields of more can say when and by whom they were sent. */
  receive(node, made, more = {}) {
    const digest = this.digests[node] = 'd' + made.at(-1).dot.split(':')[1];
    this.add({ kind: 'merge', node, lane: 'gossip', from: made[0].dot.split('/')[0], made, dots: made.map(c => c.dot), digest, taken: this.taken(node) + made.length, spaces: this.spaces, ...more });
  }

  cut(...sides) {
    const links = sides.flatMap(side => side.flatMap(a => this.names.filter(b => !side.includes(b)).map(b => `${a}>${b}`)));
    return this.add({ kind: 'fault', id: '1', on: true, what: 'partition', cut: links, after: 1000 });
  }

  /** A node reports how it takes part in the group that keeps the log. changes has what differs from its last report. */
  report(node, changes) {
    const before = this.history.node(node).now.group ?? { term: 1, leader: '', vote: '', votes: [], voters: this.names, learners: [], log: [], replaced: [] };
    return this.add({ kind: 'group', node, group: { ...before, ...changes } });
  }

  heal() { return this.add({ kind: 'fault', id: '1', on: false, after: 1000 }); }
  taken(node) { return this.history.node(node).now.taken; }

  plates(node, position) {
    return this.history.node(node).vehicles(position).map(vehicle => vehicle.plate).sort();
  }
}
