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
export const SAME_HEAL = 100; // milliseconds; one heal reports the ends of its cuts one after the other

export class Layout {
  constructor(history) { this.history = history; }

  /**
   * Returns the rows, from top to bottom, of a diagram that shows the time from first to position. The members of a row
   * are the names of its nodes, and its name is the first of them. While the network is cut, the nodes of each side
   * stand together.
   */
  rows(first, position) {
    const { names } = this.history, isShared = names.length > MOST_ROWS, faults = this.cuts(first, position);
    // A lesson on Raft puts the first leader between its followers, so that either can be cut off without moving a row.
    if (this.history.lastSlide?.subject === 'consensus' && names.length === 3) names.unshift(names.pop());
    const groups = this.sides(names, faults).map(side => isShared ? this.share(side, position) : side.map(name => ({ members: [name] })));
    while (groups.flat().length > MOST_ROWS && mixSmallest(groups));
    const rows = groups.flat(), bands = faults.map(fault => findBands(rows, fault, this.history.allFaults));
    return rows.map((row, i) => {
      const [name] = row.members;
      return { ...row, name, isShared, isUp: isUp(this.history.node(name).at(position)), isCutOff: bands.some(links => links.has(i)) };
    });
  }

  /** Returns the cuts in force, or else the last ones that the diagram shows, so that the rows do not move when a cut ends. */
  cuts(first, position) {
    const visible = this.history.allFaults.filter(fault => fault.cut.size && fault.from <= position && fault.to > first), end = Math.max(...visible.map(fault => fault.to));
    const { scale } = this.history;
    return visible.filter(fault => fault.to > position || scale.time(end) - scale.time(fault.to) < SAME_HEAL);
  }

  /** Groups the nodes by the sides of the cut network. A node that was dead before the cut stays below its neighbour. */
  sides(all, faults) {
    const { last } = this, names = all.filter(name => faults.some(fault => this.history.node(name).at(fault.from)?.state !== 'dead'));
    if (!names.length) return [all];
    const isKnown = last?.names.join() === all.join() && last.faults.length === faults.length;
    if (isKnown && faults.every((w, i) => w === last.faults[i])) return last.groups;
    const order = new Map(all.map((name, i) => [name, i])), groups = sides(names, new Set(faults.flatMap(w => [...w.cut])));
    all.forEach((name, i) => names.includes(name) || groups.find(group => group.includes(i ? all[i - 1] : names[0])).push(name));
    for (const group of groups) group.sort((a, b) => order.get(a) - order.get(b));
    groups.sort((a, b) => order.get(a[0]) - order.get(b[0]));
    this.last = { names: all, faults, groups };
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

/**
 * Returns the links of a fault, by the index of the row above which their band lies. A link between distant rows shares a band
 * that lies between them, or gets one above its lower row. Faults that overlap in time share their bands, and those that last
 * longest choose first.
 */
export function findBands(rows, fault, allFaults) {
  if (!fault.cut.size) return new Map();
  const overlaps = other => other.from < fault.to && fault.from < other.to;
  const faults = allFaults.filter(other => other === fault || overlaps(other)).sort((a, b) => b.to - a.to);
  const key = [...rows.map(row => row.members), ...faults.map(other => other.to)].join(';');
  if (fault.bands?.key === key) return fault.bands.links; // a large partition has thousands of links
  const rowOf = new Map(rows.flatMap((row, i) => row.members.map(name => [name, i]))), links = new Map(), bands = new Set();
  const cut = new Set(faults.flatMap(other => [...other.cut]));
  const spans = [...cut].map(link => [link, ...link.split('>').map(name => rowOf.get(name)).sort((a, b) => a - b)]);
  for (const [link, top, bottom] of spans.filter(([, a, b]) => a < b).sort(([, a, b], [, c, d]) => b - a - (d - c))) {
    const below = [...bands].find(i => top < i && i <= bottom) ?? bottom;
    bands.add(below);
    if (fault.cut.has(link)) (links.get(below) ?? links.set(below, []).get(below)).push(link);
  }
  fault.bands = { key, links };
  return links;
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
