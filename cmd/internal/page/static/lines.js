// The line of each row through time, in the colour of what its nodes have.
import { lastIndexUpTo } from './timescale.js';

const look = view => view.state + view.colour;

/**
 * Returns how the nodes of a row looked between two positions: a list of views, each with the position x where it
 * begins. The nodes share the row now, but can have differed before. While they differed, the view is null.
 */
function commonViews(nodes, first, last) {
  const changes = [];
  nodes.forEach(({ positions, views }, node) => {
    for (let i = Math.max(0, lastIndexUpTo(positions, first)); i < positions.length && positions[i] <= last; i++) changes.push({ x: positions[i], node, view: views[i] });
  });
  if (nodes.length > 1) changes.sort((a, b) => a.x - b.x);
  const looks = [], counts = new Map(), common = [];
  const count = (key, step) => {
    const sum = (counts.get(key) ?? 0) + step;
    if (sum) counts.set(key, sum);
    else counts.delete(key);
  };
  for (const { x, node, view } of changes) {
    if (looks[node]) count(looks[node], -1);
    count(looks[node] = look(view), 1);
    const shared = counts.size === 1 ? view : null, before = common.at(-1);
    if (before?.x === x) before.view = shared;
    else if (!before || (before.view && look(before.view)) !== (shared && look(shared))) common.push({ x, view: shared });
  }
  return common;
}

export function drawLines(diagram) {
  const { pen, view, history } = diagram, { theme } = view, width = view.density === 'slim' ? 4 : 6;
  const styleOf = state => {
    if (!state) return { colour: theme.soft, width: 2 };
    const colour = pen.content(state.colour);
    return {
      up: { colour, width: state.colour < 0 ? 2 : width }, paused: { colour, width, dash: [3, 7] }, dead: { colour: theme.line, width: 2, dash: [2, 8] },
    }[state.state] ?? { colour: theme.faint, width: 2, dash: [8, 8] };
  };
  pen.c.globalAlpha = view.followed ? .45 : 1;
  for (const row of view.rows) {
    const parts = commonViews(row.members.map(name => history.node(name)), diagram.first, view.position);
    parts.forEach(({ x, view: state }, i) => {
      const left = Math.max(view.left, diagram.x(x)), right = i + 1 < parts.length ? diagram.x(parts[i + 1].x) : view.right;
      if (right > left) pen.line(left, row.line, right, row.line, styleOf(state));
    });
  }
  pen.c.globalAlpha = 1;
}
