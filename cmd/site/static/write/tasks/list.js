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
  title: 'List the cars',
  goal: '`read` returns the plates in the lot, as an array. An exit removes the entries of that car which its node has seen, ' +
    'and no others.',
  hint: 'Record entries, not plates. Give each entry an ID of its own, from the name of the node and a counter. An exit ' +
    'notes the IDs that it removes.',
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

  answer: `// An add-wins set: each entry has an ID, and an exit leaves tombstones.
function start(node, nodes, spaces) {
  return { count: 0, entries: {}, removed: [] };
}
function enter(state, node, plate) {
  const count = state.count + 1;
  return { ...state, count, entries: { ...state.entries, [node + count]: plate } };
}
${LEAVE_MERGE_READ}`,

  smallAnswer: `// Each entry has a dot, and a version vector replaces the tombstones.
function start(node, nodes, spaces) {
  return { seen: Object.fromEntries(nodes.map(name => [name, 0])), entries: [] };
}
function enter({ seen, entries }, node, plate) {
  const seq = seen[node] + 1;
  return { seen: { ...seen, [node]: seq }, entries: [...entries, { node, seq, plate }] };
}
function leave({ seen, entries }, node, plate) {
  return { seen, entries: entries.filter(entry => entry.plate !== plate) };
}
function merge(mine, theirs) {
  const isNewTo = (state, entry) => entry.seq > state.seen[entry.node];
  const has = (state, { node, seq }) => state.entries.some(e => e.node === node && e.seq === seq);
  const kept = mine.entries.filter(entry => has(theirs, entry) || isNewTo(theirs, entry));
  const added = theirs.entries.filter(entry => isNewTo(mine, entry));
  const seen = {};
  for (const node in mine.seen) seen[node] = Math.max(mine.seen[node], theirs.seen[node]);
  return { seen, entries: [...kept, ...added] };
}
function read(state) {
  return [...new Set(state.entries.map(entry => entry.plate))];
}
`,
};
