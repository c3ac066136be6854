// Decides which rows the page shows at a moment, and where they stand.
import { isUp } from './history.js';
import { sides } from './words.js';

/** The styles of rows. A row has the first style for which it is high enough. gap is the space between two rows. */
const DENSITIES = [
  { name: 'wide', least: 112, gap: 30 },
  { name: 'medium', least: 60, gap: 16 },
  { name: 'slim', least: 0, gap: 6 },
];
const CUT_GAP = 26; // the least gap that has room for a cut of the network
const MOST_ROWS = 24; // if there are more nodes, nodes with the same state share a row
const SHARED_HEIGHT = 160; // shared rows are not higher, so that a single row keeps its height when a second one comes

export class Layout {
  constructor(history) { this.history = history; }

  /**
   * Returns the rows, from top to bottom, of a diagram that shows the time from first to position. The members of a row
   * are the names of its nodes, and its name is the first of them. While the network is cut, the nodes of each side
   * stand together.
   */
  rows(first, position) {
    const { names } = this.history, isShared = names.length > MOST_ROWS;
    const rows = this.sides(names, first, position).map(side => isShared ? this.share(side, position) : side.map(name => ({ members: [name] })));
    while (rows.flat().length > MOST_ROWS && mixSmallest(rows));
    return rows.flatMap((side, i) => side.map((row, j) => ({ ...row, name: row.members[0], isShared, isCutOff: i > 0 && j === 0 })));
  }

  /**
   * Groups the nodes by the sides of the cut network. The groups remain as long as the diagram shows the last cut, so
   * that the rows do not move at the moment when the cut ends.
   */
  sides(names, first, position) {
    const visible = this.history.allFaults.filter(fault => fault.cut.size && fault.from <= position && fault.to > first), end = Math.max(...visible.map(fault => fault.to));
    const faults = visible.filter(fault => fault.to > position || end <= position && fault.to === end), { last } = this;
    if (!faults.length) return [names];
    if (last?.names.join() === names.join() && last.faults.length === faults.length && faults.every((w, i) => w === last.faults[i])) return last.groups;
    const order = new Map(names.map((name, i) => [name, i])), groups = sides(names, new Set(faults.flatMap(w => [...w.cut])));
    for (const group of groups) group.sort((a, b) => order.get(a) - order.get(b));
    groups.sort((a, b) => order.get(a[0]) - order.get(b[0]));
    this.last = { names, faults, groups };
    return groups;
  }

  /** Groups nodes that have the same state and the same lot. */
  share(names, position) {
    const groups = new Map();
    for (const name of names) {
      const view = this.history.node(name).at(position), key = isUp(view) ? view.state + view.content : view?.state;
      groups.set(key, [...groups.get(key) ?? [], name]);
    }
    return [...groups.values()].map(members => ({ members }));
  }
}

/** Merges the two smallest rows of the side that has the most rows. Returns false if each side has only one row. */
function mixSmallest(sides) {
  const side = sides.toSorted((a, b) => b.length - a.length)[0], [smallest, next] = side.toSorted((a, b) => a.members.length - b.members.length);
  if (!next) return false;
  next.members.push(...smallest.members);
  next.isMixed = true;
  side.splice(side.indexOf(smallest), 1);
  return true;
}

/** Spreads the rows between top and bottom. Returns their density, and the rows with their own top and height. */
export function stack(rows, top, bottom) {
  const gapAbove = (row, gap) => row.isCutOff ? Math.max(gap, CUT_GAP) : gap;
  const height = ({ gap }) => (bottom - top - rows.slice(1).reduce((sum, row) => sum + gapAbove(row, gap), 0)) / rows.length;
  const density = DENSITIES.find(d => height(d) >= d.least) ?? DENSITIES.at(-1);
  const each = rows[0].isShared ? Math.min(SHARED_HEIGHT, height(density)) : height(density);
  let next = top;
  const places = rows.map((row, i) => {
    if (i) next += gapAbove(row, density.gap);
    const place = { ...row, top: next, height: each };
    next += each;
    return place;
  });
  return { density: density.name, places };
}
