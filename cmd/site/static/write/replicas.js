// A replica is one node's state at one moment, together with the facts that the node has heard of, and never changes.
// Equal replicas are one object, and remember where each step leads. So most steps of the search call no code.
import { Mistake, formatCall, freeze } from './code.js';

// Facts are { entries, removed }: the accepted entries, such as "TAXI larry 1", and those of them that an exit has seen.
// They travel with each state, and say what read must return.
const union = (a, b) => [...new Set([...a, ...b])].sort();
export const plateOf = entry => entry.split(' ')[0];
export const unite = (a, b) => ({ entries: union(a.entries, b.entries), removed: union(a.removed, b.removed) });

export function liveEntries({ entries, removed }) {
  const gone = new Set(removed);
  return entries.filter(entry => !gone.has(entry));
}

/** Returns the value of a key in a map, and makes it first if the map has none. */
function remember(map, key, make) {
  if (!map.has(key)) map.set(key, make());
  return map.get(key);
}

/** The replicas that a task's nodes can reach with the learner's code. */
export class Replicas {
  all = new Map();
  characters = 0; // in all states that the code has returned
  admitters = new Set(); // the nodes that have ever let a car in

  constructor(task, code, nodes) {
    this.task = task;
    this.code = code;
    this.nodes = freeze(nodes);
  }

  start(node) {
    return this.find(node, this.code.call('start', node, this.nodes, this.task.spaces), { entries: [], removed: [] });
  }

  /** Returns null if the node refuses the car. */
  enter({ node, state, facts, next }, plate) {
    return remember(next, plate, () => {
      const json = this.code.call('enter', state, node, plate);
      if (json === 'null' && this.task.hasLimit) return null;
      if (json === 'null') {
        throw new Mistake('`enter` returns null, but in this task every car gets in: return the new state.',
          { call: formatCall('enter', [state, node, plate]) });
      }
      this.admitters.add(node);
      const entry = `${plate} ${node} ${facts.entries.filter(other => other.includes(` ${node} `)).length + 1}`;
      return this.find(node, json, unite(facts, { entries: [entry], removed: [] }));
    });
  }

  /** A plate is a key of next for enter or for leave, never for both: the car is either inside or not. */
  leave({ node, state, facts, next }, plate) {
    return remember(next, plate, () => {
      const removed = facts.entries.filter(entry => plateOf(entry) === plate);
      return this.find(node, this.code.call('leave', state, node, plate), unite(facts, { entries: [], removed }));
    });
  }

  merge(mine, theirs) {
    return remember(mine.next, theirs, () =>
      this.find(mine.node, this.code.call('merge', mine.state, theirs.state), unite(mine.facts, theirs.facts)));
  }

  /** In a round, the first node merges all other states, and the others merge its state. Two rounds allow for a reply. */
  settle([first, ...others]) {
    for (let round = 0; round < 2; round++) {
      for (const other of others) first = this.merge(first, other);
      others = others.map(other => this.merge(other, first));
    }
    return [first, ...others];
  }

  find(node, json, facts) {
    this.characters += json.length;
    const heard = `${facts.entries}/${facts.removed}`;
    return remember(this.all, `${node} ${heard} ${json}`, () => {
      const state = freeze(JSON.parse(json)), inside = union(liveEntries(facts).map(plateOf), []);
      const got = this.read(state), right = this.task.counts ? facts.entries.length : inside;
      const isWrong = JSON.stringify(got) !== JSON.stringify(right);
      return { id: this.all.size, node, state, size: json.length, facts, heard, inside, got, right, isWrong, next: new Map() };
    });
  }

  /** Returns what read returns. The order of plates does not matter, and neither do repetitions. */
  read(state) {
    const json = this.code.call('read', state), got = JSON.parse(json), { counts } = this.task;
    if (counts && typeof got === 'number') return got;
    if (!counts && Array.isArray(got) && got.every(plate => typeof plate === 'string')) return union(got, []);
    throw new Mistake(`\`read\` returns \`${json.slice(0, 80)}\`, but must return ${counts ? 'a number' : 'an array of plates'}.`,
      { call: formatCall('read', [state]) });
  }
}
