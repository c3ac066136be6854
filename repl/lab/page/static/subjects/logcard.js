// The card of a node's log. A column has the same index on every card.
import { box } from './subject.js';

const CELLS = 4; // of a log
const TERM_COLOURS = 3; // see cards.css

/** @typedef {import('./log.js').Entry} Entry */
/** @typedef {import('../nodehistory.js').NodeHistory} Node */

/**
 * Says in a word or two what an entry does.
 * @param {Entry} entry
 */
export function describe({ roster, wants: [first, second] }) {
  if (!first) return roster ? 'voters' : 'new leader';
  if (first.plate) return (first.what === 'exit' ? '− ' : '') + first.plate + (second?.plate ? ' …' : '');
  return first.what === 'set' ? 'setting' : 'gate';
}

/** @type {(node: Node, position?: number) => Entry[]} */
export const tailOf = (node, position) => node.at(position)?.group?.tail ?? [];

/** @type {(node: Node, position: number, index: number) => Entry | undefined} Also searches the tails that the process reported earlier. */
function findEntry(node, position, index) {
  const tail = tailOf(node, position), [first] = tail, { life } = node.at(position);
  if (!first || index >= first.index) return tail.find(e => e.index === index);
  const view = node.views.findLast((v, i) => node.positions[i] <= position && v.life === life && v.group?.tail?.[0]?.index <= index);
  const entry = view?.group.tail[index - view.group.tail[0].index];
  // An uncommitted entry may have been replaced since, but not if the log continues in the same term.
  return entry?.committed ? entry : entry?.term === first.term ? { ...entry, committed: first.committed } : undefined;
}

/** @type {(nodes: Node[], position: number) => number[]} Chooses the indexes to show: above all, where the logs end and diverge. */
function chooseIndexes(nodes, position) {
  const ends = nodes.flatMap(node => tailOf(node, position).at(-1)?.index ?? []), last = Math.max(CELLS, ...ends);
  /** @type {Entry[][]} */
  const uncommitted = nodes.map(node => [...node.at(position).group?.log ?? [], ...tailOf(node, position).filter(e => !e.committed)]);
  /** @type {(entry: Entry) => boolean} An entry that the page hasn't seen may differ, too. */
  const conflicts = ({ index, term }) =>
    nodes.some(node => tailOf(node, position).some(e => e.index >= index) && findEntry(node, position, index)?.term !== term);
  const forks = uncommitted.map(entries => Math.min(...entries.filter(conflicts).map(e => e.index))).filter(Number.isFinite);
  const latest = Array.from({ length: CELLS }, (_, i) => last - i);
  const wanted = new Set([last, Math.min(last, ...ends), ...forks, ...forks.map(index => index - 1), ...ends, ...latest]);
  return [...wanted].slice(0, CELLS).sort((a, b) => a - b);
}

/** @type {(node: Node, running: Node[], position: number) => import('./subject.js').Box[]} */
export function logCard(node, running, position) {
  const tail = tailOf(node, position), end = tail.at(-1)?.index ?? 0;
  /** @param {number} index */
  const cell = index => {
    const entry = findEntry(node, position, index);
    if (!entry) return index > end ? box('cell') : box('cell unseen', box('index', String(index)), box('other', 'not seen'));
    const style = `cell term${entry.term % TERM_COLOURS} ${entry.committed ? 'committed' : 'stored'}`;
    const what = box(entry.wants[0]?.plate ? 'plate' : 'other', describe(entry));
    return box(style, box('index', String(entry.index)), what, box('term', `term ${entry.term}`));
  };
  const cells = chooseIndexes(running, position)
    .flatMap((index, i, all) => all[i + 1] > index + 1 ? [cell(index), box('skipped', index < end ? '…' : '')] : cell(index));
  const done = tail.findLast(e => e.committed)?.index, only = tail.some(e => !e.committed) ? 'only ' : '';
  return [box('cells', ...cells), box('caption', done ? `committed ${only}up to ${done}` : '')];
}
