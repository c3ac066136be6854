export default {
  title: 'Count cars',
  goal: '`read` returns how many times a car has come in, at any node. It must count every entry that this node knows about, ' +
    'even if the car has since left, and never count one twice.',
  hint: 'A single number can’t tell you which entries both nodes have counted. Keep one number per node, and let each node ' +
    'increase only its own.',
  lesson: 4,
  plates: ['TAXI', 'BLUE'],
  spaces: 3,
  counts: true,

  first: `function start(node, nodes, spaces) {
  return 0;
}
function enter(state, node, plate) {
  return state + 1;
}
function leave(state, node, plate) {
  return state;
}
function merge(mine, theirs) {
  return Math.max(mine, theirs);
}
function read(state) {
  return state;
}
`,

  answer: `// A grow-only counter: one number for each node.
function start(node, nodes, spaces) {
  return Object.fromEntries(nodes.map(name => [name, 0]));
}
function enter(state, node, plate) {
  return { ...state, [node]: state[node] + 1 };
}
function leave(state, node, plate) {
  return state;
}
function merge(mine, theirs) {
  const merged = {};
  for (const node in mine) {
    merged[node] = Math.max(mine[node], theirs[node]);
  }
  return merged;
}
function read(state) {
  return Object.values(state).reduce((sum, n) => sum + n);
}
`,
};
