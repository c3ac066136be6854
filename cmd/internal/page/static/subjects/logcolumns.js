// Reconstructs the logs from the tails that nodes report, and chooses the indexes that are worth showing.
import { isUp } from '../nodehistory.js';

/** @typedef {import('./log.js').Entry} Entry */
/** @typedef {import('./subject.js').History} History */
/** @typedef {import('../nodehistory.js').NodeHistory} Node */

/** @type {(node: Node, position?: number) => Entry[]} */
export const tailOf = (node, position) => node.at(position)?.group?.tail ?? [];

/** @type {(view: Record<string, any> | null) => boolean} Reports whether a node is running, or has left a known log on disk. */
export const hasLog = view => isUp(view) || view?.state === 'dead' && !!view.group?.disk && !!view.group.tail;

/** @type {(node: Node, position: number) => number | undefined} */
export const commitOf = (node, position) => node.at(position).group?.commit;

/** @type {(node: Node, position: number, index: number) => Entry | undefined} Also searches the tails that the process reported earlier. */
function findReported(node, position, index) {
  const tail = tailOf(node, position), [first] = tail;
  if (!first || index >= first.index) return tail.find(e => e.index === index);
  const { life } = node.at(position);
  const view = node.views.findLast((v, i) => node.positions[i] <= position && v.life === life && v.group?.tail?.[0]?.index <= index);
  const entry = view?.group.tail[index - view.group.tail[0].index];
  // An uncommitted entry may have been replaced since, but not if the log continues in the same term.
  return entry?.committed ? entry : entry?.term === first.term ? { ...entry, committed: first.committed } : undefined;
}

/**
 * Returns an entry of a node's log. A follower never reports the start of a long repair, but its committed entries are the leader's.
 * @type {(history: History, node: Node, position: number, index: number) => Entry | undefined}
 */
export function findEntry(history, node, position, index) {
  const entry = findReported(node, position, index);
  if (entry || index > (commitOf(node, position) ?? 0)) return entry;
  return findReported(history.node(node.at(position).group.leader), position, index);
}

/** @type {(history: History, topic?: Record<string, any>) => number[]} Returns the indexes that a headline's item is about. */
export function findTopic({ consensus }, { indexes, entry, plate, why, dots = [], x } = {}) {
  if (indexes || entry) return indexes ?? [entry.index];
  if (why === 'unreachable') return []; // the request never reached a log
  /** @type {(stored: Entry & Record<string, any>) => boolean} */
  const matches = stored => {
    if (dots.length) return stored.dots.includes(dots[0]);
    return stored.from <= x && !stored.isAgain && stored.wants.some(want => want.plate === plate);
  };
  const stored = (plate || dots.length) && consensus.entries.findLast(matches);
  return stored ? [stored.index] : [];
}

/**
 * Returns indexes in order of importance, with repeats: where the logs diverge and end, and how far they are committed.
 * @type {(history: History, position: number) => number[]}
 */
export function findLandmarks(history, position) {
  const nodes = [...history.nodes.values()].filter(node => hasLog(node.at(position)) && tailOf(node, position).length);
  const ends = nodes.map(node => tailOf(node, position).at(-1)?.index ?? 0);
  /** @type {Entry[][]} */
  const uncommitted = nodes.map(node => [...node.at(position).group.log, ...tailOf(node, position).filter(e => !e.committed)]);
  /** @type {(entry: Entry) => boolean} An entry that the page hasn't seen may differ, too. */
  const conflicts = ({ index, term }) =>
    nodes.some((node, i) => ends[i] >= index && findEntry(history, node, position, index)?.term !== term);
  const forks = uncommitted.map(entries => Math.min(...entries.filter(conflicts).map(e => e.index)));
  const commits = nodes.flatMap(node => commitOf(node, position) ?? []), shortest = Math.min(...ends);
  const all = [...forks, Math.max(...ends), Math.max(...commits), ...forks.map(index => index - 1), shortest, ...commits, ...ends];
  return all.filter(index => index > 0 && index < Infinity);
}
