import { LEAVE_MERGE_READ } from './list.js';

export default {
  title: 'The last space',
  goal: 'List the cars as in task 2, in a lot with two spaces. Each entry takes a space until an exit removes it, even if two nodes ' +
    'record the same car. `enter` may return `null` to refuse a car so that the lot never overfills. But when a space is free and ' +
    'all nodes have merged, at least one must let a car in.',
  hint: 'A node can’t know which cars the others are letting in. So divide the spaces in `start`, and let each node count ' +
    'only its own entries against its share. Two spaces do not divide evenly among three nodes.',
  lesson: 8,
  plates: ['TAXI', 'BLUE', 'PINK'],
  spaces: 2,
  hasLimit: true,

  first: `function start(node, nodes, spaces) {
  return { spaces, count: 0, entries: {}, removed: [] };
}
function enter(state, node, plate) {
  if (inside(state).length >= state.spaces) return null;
  const count = state.count + 1;
  const entries = { ...state.entries, [node + count]: plate };
  return { ...state, count, entries };
}
${LEAVE_MERGE_READ}`,

  answer: `// Escrow: each space belongs to one node.
function start(node, nodes, spaces) {
  const rank = nodes.indexOf(node);
  const share = Math.ceil((spaces - rank) / nodes.length);
  return { share, count: 0, entries: {}, removed: [] };
}
function enter(state, node, plate) {
  const own = inside(state).filter(id => id.startsWith(node));
  if (own.length >= state.share) return null;
  const count = state.count + 1;
  const entries = { ...state.entries, [node + count]: plate };
  return { ...state, count, entries };
}
${LEAVE_MERGE_READ}`,
};
