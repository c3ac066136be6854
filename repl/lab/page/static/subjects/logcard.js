// The card of a node's log. A column has the same index on every card.
import { commitOf, findEntry, findLandmarks, findTopic, tailOf } from './logcolumns.js';
import { box } from './subject.js';

const MOST_COLUMNS = 8; // as many entries as a node reports at a time
const COLUMN_WIDTH = 48; // units that a column needs on average
const MOST_LETTERS = 10; // a column grows with its plates, up to this length
const ROOMY = 440, TALL = 104; // units; a narrower or lower card abbreviates its words
/** @type {Record<string, string>} */
const ABBREVIATIONS = { 'new leader': 'no-op', voters: 'conf', setting: 'set' };
const TERM_COLOURS = 3; // see cards.css

/** @typedef {import('./log.js').Entry} Entry */
/** @typedef {import('../nodehistory.js').NodeHistory} Node */
/** @typedef {import('./subject.js').History} History */
/** @typedef {import('./subject.js').Box} Box */

/**
 * Says in a word or two what an entry does.
 * @param {Entry} entry
 */
export function describe({ roster, wants: [first, second] }) {
  if (!first) return roster ? 'voters' : 'new leader';
  if (first.plate) return (first.what === 'exit' ? '− ' : '') + first.plate + (second?.plate ? ' …' : '');
  return first.what === 'set' ? 'setting' : 'gate';
}

/** @type {(entry: Entry) => string} */
function explain({ roster, wants: [first, second] }) {
  if (!first) return roster ? 'a change to the list of voters and learners' : 'the empty entry with which a new leader begins its term';
  /** @type {Record<string, string>} */
  const requests = {
    entry: `a request to let ${first.plate} in`,
    exit: `a request to let ${first.plate} out`,
    set: `a request to set ${first.key} to ${first.value ?? 0}`,
    claim: `a node's claim to run gate ${first.gate}`,
  };
  return requests[first.what] + (second ? ', and more' : '');
}

/** @type {(node: Node, position: number, entry: Entry, isTopic: boolean) => Box['tip']} */
function tipOf(node, position, entry, isTopic) {
  const { index, term, committed } = entry;
  const old = node.at(position).group.replaced.find((/** @type {Entry} */ e) => e.index === index && e.term !== term);
  const status = committed ? 'It is committed.' : `${node.name} has stored it, but doesn't know whether it is committed.`;
  const past = old ? ` It replaced ${explain(old)}, from term ${old.term}.` : '';
  const key = isTopic ? ' Its index is yellow because the headline is about it.' : '';
  return { what: `Entry ${index}, term ${term}: ${explain(entry)}.`, more: status + past + key };
}

/** @type {(wanted: number[], count: number) => number[]} Takes the first indexes that are wanted, and fills up with the latest. */
function chooseColumns(wanted, count) {
  const last = Math.max(count, ...wanted), latest = Array.from({ length: count }, (_, i) => last - i);
  return [...new Set([...wanted, ...latest])].slice(0, count).sort((a, b) => a - b);
}

/** @type {(entry: Entry, isTight: boolean) => Box[]} */
function contentsOf(entry, isTight) {
  const words = describe(entry);
  const what = entry.wants[0]?.plate ? box('plate', words) : box('other', isTight && ABBREVIATIONS[words] || words);
  return [box('index', String(entry.index)), what, box('term', (isTight ? 't' : 'term ') + entry.term)];
}

/** @type {(node: Node, position: number) => Box} */
function summaryOf(node, position) {
  const { state, group } = node.at(position), commit = commitOf(node, position);
  const term = group?.term ? box(`current term${group.term % TERM_COLOURS}`, `term ${group.term}`) : '';
  return box('summary', term, box('caption', state === 'dead' ? 'kept on disk' : commit ? `committed up to ${commit}` : ''));
}

/** @type {(history: History, node: Node, position: number, options: import('./subject.js').CardOptions) => Box[]} */
export function logCard(history, node, position, { width = ROOMY, height = TALL, topic }) {
  const focus = findTopic(history, topic), count = Math.min(MOST_COLUMNS, Math.round(width / COLUMN_WIDTH));
  const columns = chooseColumns([...focus, ...findLandmarks(history, position), ...focus.slice(0, 1).map(i => i - 1)], count);
  const tails = [...history.nodes.values()].flatMap(other => tailOf(other, position));
  const end = tailOf(node, position).at(-1)?.index ?? 0, isTight = width < ROOMY || height < TALL;
  /** @type {(index: number) => Box} */
  const cell = index => {
    const lengths = tails.filter(e => e.index === index).map(e => e.wants[0]?.plate ? describe(e).length + 1 : 0);
    const letters = lengths.length ? Math.min(MOST_LETTERS, Math.max(isTight ? 4.5 : 5.5, ...lengths)) : 7;
    if (index > end) return { ...box('cell'), letters };
    const entry = findEntry(history, node, position, index);
    if (!entry) {
      const tip = { what: `The page hasn't seen entry ${index}.`, more: 'Nodes report only the end of their logs.' };
      return { ...box('cell unseen', box('index', String(index)), box('other', 'not seen')), letters, tip };
    }
    const isTopic = Math.min(...focus) <= index && index <= Math.max(...focus);
    const style = `cell term${entry.term % TERM_COLOURS} ${entry.committed ? 'committed' : 'stored'}${isTopic ? ' topic' : ''}`;
    return { ...box(style, ...contentsOf(entry, isTight)), letters, tip: tipOf(node, position, entry, isTopic) };
  };
  const cells = columns
    .flatMap((index, i) => columns[i + 1] > index + 1 ? [cell(index), box('skipped', index < end ? '…' : '')] : cell(index));
  return [box('cells', ...cells), summaryOf(node, position)];
}
