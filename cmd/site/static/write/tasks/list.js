/** The functions of an add-wins set that the answer of the next task uses, too. */
export const LEAVE_MERGE_READ = `function leave(state, node, plate) {
  const seen = inside(state).filter(id => state.entries[id] === plate);
  return { ...state, removed: [...state.removed, ...seen] };
}
function merge(mine, theirs) {
  const entries = { ...mine.entries, ...theirs.entries };
  const removed = [...new Set([...mine.removed, ...theirs.removed])];
  return { ...mine, entries, removed };
}
function read(state) {
  return [...new Set(inside(state).map(id => state.entries[id]))];
}
function inside({ entries, removed }) {
  return Object.keys(entries).filter(id => !removed.includes(id));
}
`;

export default {
  title: 'List cars',
  goal: '`read` returns an array of the plates in the lot; order and duplicates don’t matter. When a car leaves at a node, the ' +
    'exit removes exactly those entries for the car that the node has seen.',
  hint: 'Record entries, not plates. Give each entry a unique ID, made from the node’s name and a counter. An exit ' +
    'records the IDs it removes.',
  lesson: 4,
  plates: ['TAXI', 'BLUE'],
  spaces: 3,

  first: `function start(node, nodes, spaces) {
  return [];
}
function enter(state, node, plate) {
  return [...state, plate];
}
function leave(state, node, plate) {
  return state.filter(other => other !== plate);
}
function merge(mine, theirs) {
  return [...new Set([...mine, ...theirs])];
}
function read(state) {
  return state;
}
`,

  answer: `// An add-wins set: entries have IDs, and exits leave tombstones.
function start(node, nodes, spaces) {
  return { count: 0, entries: {}, removed: [] };
}
function enter(state, node, plate) {
  const count = state.count + 1;
  const entries = { ...state.entries, [node + count]: plate };
  return { ...state, count, entries };
}
${LEAVE_MERGE_READ}`,

  smallAnswer: `// Entries have dots, and a version vector replaces tombstones.
function start(node, nodes, spaces) {
  const seen = Object.fromEntries(nodes.map(name => [name, 0]));
  return { seen, entries: [] };
}
function enter(state, node, plate) {
  const seq = state.seen[node] + 1;
  const entries = [...state.entries, { node, seq, plate }];
  return { seen: { ...state.seen, [node]: seq }, entries };
}
function leave({ seen, entries }, node, plate) {
  return { seen, entries: entries.filter(e => e.plate !== plate) };
}
function merge(mine, theirs) {
  const isNewTo = (state, e) => e.seq > state.seen[e.node];
  const isRemovedIn = (state, e) => !isNewTo(state, e) &&
    !state.entries.some(o => o.node === e.node && o.seq === e.seq);
  const kept = mine.entries.filter(e => !isRemovedIn(theirs, e));
  const added = theirs.entries.filter(e => isNewTo(mine, e));
  const seen = {};
  for (const node in mine.seen) {
    seen[node] = Math.max(mine.seen[node], theirs.seen[node]);
  }
  return { seen, entries: [...kept, ...added] };
}
function read(state) {
  return [...new Set(state.entries.map(e => e.plate))];
}
`,
};
