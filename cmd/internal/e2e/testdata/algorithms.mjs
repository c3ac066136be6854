// What learners may write on write.html: right and wrong algorithms for each task, and code that the attack cannot use.
// All of them, and their labels, are model-written.
import { TASKS } from '../../../site/static/write/tasks.js';

/** Returns code with the given functions, as source text. */
const code = functions => Object.entries(functions).map(([name, f]) => `const ${name} = ${f};\n`).join('');

/** Returns code in which a part is replaced. */
function change(source, part, replacement) {
  if (!source.includes(part)) throw new Error(`the code lacks ${part}`);
  return source.replace(part, replacement);
}

const union = (a, b) => [...new Set([...a, ...b])];
const { count, list, 'last-space': lastSpace } = TASKS;

const number = { start: () => 0, enter: n => n + 1, leave: n => n, read: n => n };
const plates = {
  start: () => [],
  enter: (state, node, plate) => [...state, plate],
  leave: (state, node, plate) => state.filter(other => other !== plate),
  read: state => state,
};
const ids = { union, start: () => [], leave: state => state, merge: (mine, theirs) => union(mine, theirs), read: state => state.length };
const byPlate = {
  start: () => ({}),
  enter: (state, node, plate) => ({ ...state, [plate]: (state[plate] ?? 0) + 1 }),
  leave: (state, node, plate) => ({ ...state, [plate]: state[plate] + 1 }),
  merge: (mine, theirs) => ({ ...mine, ...Object.fromEntries(Object.entries(theirs).filter(([key, n]) => n > (mine[key] ?? 0))) }),
  read: state => Object.keys(state).filter(plate => state[plate] % 2),
};
const log = {
  start: node => ({ clock: 0, changes: [] }),
  enter: ({ clock, changes }, node, plate) => ({ clock: clock + 1, changes: [...changes, { id: node + clock, plate, removes: null }] }),
  leave: ({ clock, changes }, node, plate) => ({
    clock: clock + 1,
    changes: [...changes, { id: node + clock, plate, removes: changes.filter(c => c.plate === plate).map(c => c.id) }],
  }),
  merge: (mine, theirs) => ({
    clock: Math.max(mine.clock, theirs.clock) + 1,
    changes: [...mine.changes, ...theirs.changes.filter(c => !mine.changes.some(other => other.id === c.id))],
  }),
  read: ({ changes }) => changes.filter(c => !c.removes && !changes.some(exit => exit.removes?.includes(c.id))).map(c => c.plate),
};
const withShare = share => change(lastSpace.answer, 'Math.ceil((spaces - rank) / nodes.length)', share);

const withTombstones = removed => change(list.answer, '[...new Set([...mine.removed, ...theirs.removed])]', removed);

/** Returns code that forgets all but the latest tombstones. */
export const forgetful = (source, kept) => change(source, 'return { ...mine, entries, removed };',
  `for (const id of removed) delete entries[id];\n  return { ...mine, entries, removed: removed.slice(-${kept}) };`);

export const RIGHT = {
  count: {
    'the answer': count.answer,
    'a set of IDs': code({ ...ids, enter: (state, node) => [...state, node + state.length] }),
  },
  list: {
    'the answer': list.answer,
    'the answer without tombstones': list.smallAnswer,
    'a log with a clock that each merge advances': code(log),
    'a log that compares each two changes as text': code({
      ...log,
      isSame: (a, b) => JSON.stringify(a) === JSON.stringify(b),
      merge: `({ clock, changes }, theirs) =>
        ({ clock, changes: [...changes, ...theirs.changes.filter(c => !changes.some(other => isSame(c, other)))] })`,
    }),
  },
  'last-space': {
    'the answer': lastSpace.answer,
    'the first node is the doorkeeper': withShare('rank === 0 ? spaces : 0'),
    'the doorkeeper opens after a merge': change(change(withShare('0'), 'return { share,', 'return { rank, spaces, share,'),
      '...mine, entries', '...mine, share: mine.rank ? 0 : mine.spaces, entries'),
    'the last node is the doorkeeper': withShare('rank === nodes.length - 1 ? spaces : 0'),
  },
};

// Each wrong algorithm has the length of its shortest story, and words of that story.
export const WRONG = {
  count: {
    'the larger number': [count.first, 3, 'they agree, but have lost a car'],
    'the sum': [code({ ...number, merge: (mine, theirs) => mine + theirs }), 3, 'counts too many cars'],
    'their number': [code({ ...number, merge: (mine, theirs) => theirs }), 2, 'larry has lost a car'],
    'my number': [code({ ...number, merge: mine => mine }), 2, 'the nodes differ: larry reads `1` and gary reads `0`'],
    'a set of plates': [code({ ...ids, enter: (state, node, plate) => union(state, [plate]) }), 3, 'entries in steps 1 and 3'],
    'IDs without the node': [code({ ...ids, enter: state => [...state, state.length] }), 3, 'returned `1`. The right answer is `2`'],
    'an exit counts down': [code({ ...number, leave: n => n - 1, merge: 'Math.max' }), 2, 'TAXI leaves'],
    'their numbers, unless they are 0': [
      change(count.answer, 'Math.max(mine[node], theirs[node])', 'theirs[node] || mine[node]'), 4, 'larry has lost a car'],
    'only two numbers': [change(count.answer, 'Object.values(state)', '[state.larry, state.gary]'), 1, 'comes in at harry'],
  },
  list: {
    'the union': [list.first, 4, 'they agree, but have one car too many'],
    'their list': [code({ ...plates, merge: (mine, theirs) => theirs }), 2, 'they agree, but have lost a car'],
    'my list': [code({ ...plates, merge: mine => mine }), 2, 'the nodes differ'],
    'a tombstone for each plate': [code({
      union,
      start: () => [[], []],
      enter: ([added, removed], node, plate) => [union(added, [plate]), removed],
      leave: ([added, removed], node, plate) => [added, union(removed, [plate])],
      merge: (mine, theirs) => [union(mine[0], theirs[0]), union(mine[1], theirs[1])],
      read: ([added, removed]) => added.filter(plate => !removed.includes(plate)),
    }), 3, 'the entry in step 3. An exit removes only the entries that its node has seen, so the exit in step 2 did not'],
    'the last writer wins': [code({
      start: () => ({ time: 0, plates: [] }),
      enter: ({ time, plates }, node, plate) => ({ time: time + 1, plates: [...plates, plate] }),
      leave: ({ time, plates }, node, plate) => ({ time: time + 1, plates: plates.filter(other => other !== plate) }),
      merge: (mine, theirs) => theirs.time >= mine.time ? theirs : mine,
      read: state => state.plates,
    }), 3, 'larry has lost TAXI'],
    'a count of changes for each plate': [code(byPlate), 4, 'has lost TAXI'],
    'entries whose IDs lack the node': [change(list.answer, 'node + count', 'count'), 3, 'has lost'],
    'an exit removes all cars': [change(list.answer, 'state.entries[id] === plate', 'true'), 3, 'has lost'],
    'an exit removes one entry': [change(list.answer, '...seen]', 'seen[0]]'), 4,
      'the exit in step 4 removed the entries in steps 1 and 2'],
    'an exit removes all cars of a log with a clock': [change(code(log), 'c.plate === plate', 'true'), 3, 'has lost'],
    'a car that never came': [change(list.first, 'return [];', "return ['GHOST'];"), 0, 'lists an unknown car'],
  },
  'last-space': {
    'each node fills the lot': [lastSpace.first, 3, '3 cars are in 2 spaces'],
    'shares rounded up': [withShare('Math.ceil(spaces / nodes.length)'), 3, 'PINK comes in at harry'],
    'shares rounded down': [withShare('Math.floor(spaces / nodes.length)'), 1, 'with 2 of 2 spaces free'],
    'nobody gets in': [withShare('0'), 1, 'they all refuse'],
    'a doorkeeper with one space': [withShare('rank === 0 ? 1 : 0'), 3, 'with 1 of 2 spaces free'],
    'a share never comes back': [change(lastSpace.answer, 'own.length', 'state.count'), 6, 'nobody gets in'],
    'all cars count against a share': [change(lastSpace.answer, 'id.startsWith(node)', 'true'), 3, 'at least one node must let BLUE in'],
    'a merge takes their share': [change(withShare('rank === 0 ? spaces : 0'), '...mine, entries', '...mine, share: theirs.share, entries'),
      2, 'nobody gets in'],
    'merges change the state, but bring no space': [change(withShare('0'), '...mine, entries', '...mine, count: mine.count + 1, entries'),
      1, 'after two more rounds of merges, each node still refuses'],
    'a merge forgets exits': [change(lastSpace.answer, ', ...theirs.removed', ''), 3, 'gary lists a car that has left'],
  },
};

// These fail only in eight steps or more. Each has the law that its merge breaks, if any, and words of its story.
export const WRONG_LATER = {
  count: {
    'numbers compared as text': [change(count.answer, 'Math.max(mine[node], theirs[node])', '[mine[node], theirs[node]].sort().pop()'),
      undefined, 'the 10 entries from step'],
    'a log with repetitions': [code({
      ...ids,
      enter: (state, node) => [...state, node + state.length],
      merge: (mine, theirs) => [...mine, ...theirs],
      read: state => new Set(state).size,
    }), 'idempotent', 'grows too fast'],
  },
  list: {
    'tombstones with repetitions': [withTombstones('[...mine.removed, ...theirs.removed]'), 'idempotent', 'grows too fast'],
    'a Set of objects': [code({ ...log, union, merge: (mine, theirs) => ({ ...mine, changes: union(mine.changes, theirs.changes) }) }),
      'idempotent', 'grows too fast'],
    'the latest 5 tombstones': [forgetful(list.answer, 5), 'associative', 'lists a car that has left'],
    'a vector clock without separators as an ID': [code({
      start: (node, nodes) => ({ clock: Object.fromEntries(nodes.map(n => [n, 0])), log: {} }),
      add: (state, node, change) => {
        const clock = { ...state.clock, [node]: state.clock[node] + 1 };
        return { clock, log: { ...state.log, [Object.values(clock).join('')]: change } };
      },
      enter: '(state, node, plate) => add(state, node, { plate })',
      leave: '(state, node, plate) => add(state, node, { removes: Object.keys(state.log).filter(id => state.log[id].plate === plate) })',
      merge: (a, b) => ({
        clock: Object.fromEntries(Object.keys(a.clock).map(n => [n, Math.max(a.clock[n], b.clock[n])])),
        log: { ...a.log, ...b.log },
      }),
      read: ({ log }) => Object.keys(log).filter(id => log[id].plate && !Object.values(log).some(c => c.removes?.includes(id)))
        .map(id => log[id].plate),
    }), 'commutative', 'has lost'],
    'IDs within the text of others': [change(list.answer, 'removed.includes(id)', 'removed.join().includes(id)'), undefined, 'has lost'],
    'all entries of a car stay if both list it': [change(list.smallAnswer, 'o.node === e.node && o.seq === e.seq', 'o.plate === e.plate'),
      'associative', 'lists a car that has left'],
  },
  'last-space': {
    'ten tickets': [change(lastSpace.answer, 'own.length >=', 'state.count >= 10 || own.length >='), undefined, 'nobody gets in'],
    'own IDs have one digit': [change(lastSpace.answer, 'id.startsWith(node)', 'id.slice(0, -1) === node'), undefined, '3 cars are in 2'],
  },
};

const withKey = (source, key) => change(source, '[node + count]', `[${key}]`);
const withExit = (source, test) => change(source, 'state.entries[id] === plate', test);

// These fail only with plates that resemble each other. Each has words of its story.
export const WRONG_WITH_SIMILAR_PLATES = {
  count: {
    'IDs from the plate and a count': [code({
      ...ids,
      enter: (state, node, plate) => union(state, [node + plate + state.filter(id => id.startsWith(node)).length]),
    }), 'has lost a car'],
  },
  list: {
    'an exit removes the plates that end with its own': [withExit(list.answer, 'state.entries[id].endsWith(plate)'), 'has lost'],
    'an exit looks for the plate in the ID': [withExit(withKey(list.answer, '`${plate}:${node}:${count}`'), 'id.startsWith(plate)'),
      'has lost'],
    'IDs that end with a count and the plate': [withKey(list.answer, 'node + count + plate'), 'has lost'],
    'IDs from the plate and a count of all changes': [
      change(withKey(list.answer, 'node + plate + count'), '...state, removed:', '...state, count: state.count + 1, removed:'), 'has lost'],
  },
  'last-space': {
    'an exit removes the plates that contain its own': [withExit(lastSpace.answer, 'state.entries[id].includes(plate)'), 'has lost'],
  },
};

// The laws that the merges of WRONG break. The others obey all three, as far as read can tell.
export const LAWS = {
  'the sum': 'idempotent',
  'their number': 'commutative',
  'my number': 'commutative',
  'their numbers, unless they are 0': 'commutative',
  'their list': 'commutative',
  'my list': 'commutative',
  'the last writer wins': 'commutative',
  'entries whose IDs lack the node': 'commutative',
  'a merge forgets exits': 'commutative',
};

// This counter believes what a node says about itself, which is right unless the message is old.
export const NEEDS_DELAY = code({
  start: node => ({ node, counts: {} }),
  enter: ({ counts }, node) => ({ node, counts: { ...counts, [node]: (counts[node] ?? 0) + 1 } }),
  leave: state => state,
  merge: (mine, theirs) => ({ ...mine, counts: { ...theirs.counts, ...mine.counts, [theirs.node]: theirs.counts[theirs.node] ?? 0 } }),
  read: ({ counts }) => Object.values(counts).reduce((sum, n) => sum + n, 0),
});

const enter = body => change(list.first, 'return [...state, plate];', body); // on line 5

// Code for the task list, and words of the sentence about it.
export const MISTAKES = [
  ['', 'is missing `function start(node, nodes, spaces)`'],
  [change(list.first, 'function merge', 'function Merge'), 'is missing `function merge(mine, theirs)`'],
  [enter('return [...state, plate;'), 'syntax error'],
  [`${list.first}oops();`, 'Your code fails on line 16: oops is not defined'],
  [enter('return state.cars.concat(plate);'), '`enter` fails on line 5'],
  [enter('throw "no";'), '`enter` fails: "no"'],
  [enter('return enter(state, node, plate);'), '`enter` fails on line'],
  [enter('state.push(plate); return state;'), '`enter` changes its argument `state` on line 5'],
  [enter('state.count = 1; return state;'), '`enter` changes its argument `state` on line 5'],
  [change(list.first, 'return [...new', 'theirs.push(...mine, 1); return [...new'), '`merge` changes its argument `theirs` on line 11'],
  [change(list.first, 'return [];', 'nodes.sort(); return [];'), '`start` changes its argument `nodes` on line 2'],
  [enter('return [Math.random()];'), '`enter` uses randomness on line 5'],
  [enter('return [crypto.randomUUID()];'), '`enter` uses randomness on line 5'],
  [enter('return [Date.now()];'), '`enter` uses a clock on line 5'],
  [enter('return [new Date().getTime()];'), '`enter` uses a clock on line 5'],
  [enter('return [performance.now()];'), '`enter` uses a clock on line 5'],
  [`let n = 0;${change(list.answer, 'node + count', '++n')}`, '`enter` returns different results for the same arguments'],
  [code({ ...plates, lot: 'new Set()', enter: (state, node, plate) => [...lot.add(plate)], merge: mine => mine, read: () => [...lot] }),
    'returns different results'],
  [change(list.answer, 'node + count', 'globalThis.Math.random()'), 'different results'],
  [enter('[...state, plate];'), '`enter` returns undefined'],
  [enter('return null;'), 'every car gets in'],
  [enter('return new Set([plate]);'), 'not JSON because it contains an instance of Set'],
  [enter('return { cars: new Map() };'), 'an instance of Map'],
  [change(list.first, 'function enter', 'async function enter'), 'an instance of Promise'],
  [enter('return [state[plate] + 1];'), 'it contains NaN'],
  [enter('return { plate: state.plate };'), 'it contains undefined'],
  [enter('return [() => plate];'), 'it contains a function'],
  [enter('return [1n];'), 'it contains a bigint'],
  [enter('return Object.assign([], { [plate]: 1 });'), 'an array with named properties'],
  [enter('return { get cars() { return oops; } };'), '`enter` fails on line 5: oops is not defined'],
  [enter('const loop = []; loop.push(loop); return loop;'), 'contains itself'],
  [enter('return new Array(1e9);'), 'more than 10,000 characters'],
  [enter('return [plate.repeat(1e6)];'), 'more than 10,000 characters'],
  [enter('return { plate };'), '`read` returns `{"plate":"TAXI"}`, but must return an array of plates'],
];
