// The card of a node's log. A column has the same index on every card.
import { commitOf, findEntry, findLandmarks, findTopic, tailOf } from './logcolumns.js';
import { box } from './subject.js';

const FEWEST_COLUMNS = 4, MOST_COLUMNS = 8; // a node reports eight entries at a time
const WRAP = 10; // letters after which a plate wraps, if the card is tall enough
const ROOMY = 440, TALL = 104; // units; a narrower or lower card abbreviates its words
/** @type {Record<string, string>} */
const ABBREVIATIONS = { voters: 'conf', setting: 'set' };
const TERM_COLOURS = 3; // see cards.css
const NO_OP = ' A leader adds one when its term begins, or in place of a change of voters that came too early.';

/** @typedef {import('./log.js').Entry} Entry */
/** @typedef {import('../nodehistory.js').NodeHistory} Node */
/** @typedef {import('./subject.js').History} History */
/** @typedef {import('./subject.js').Box} Box */

/**
 * Says in a word or two what an entry does.
 * @param {Entry} entry
 */
export function describe({ roster, wants: [first, second] }) {
  if (!first) return roster ? 'voters' : 'no-op';
  if (first.plate) return (first.what === 'exit' ? '− ' : '') + first.plate + (second?.plate ? ' …' : '');
  return first.what === 'set' ? 'setting' : 'gate';
}

/** @type {(entry: Entry) => string} */
function explain({ roster, wants: [first, second] }) {
  if (!first) return roster ? 'a change to the list of voters and learners' : 'an empty entry, or no-op';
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
  const origin = describe(entry) === 'no-op' ? NO_OP : '';
  const key = isTopic ? ' Yellow marks the index that the headline is about.' : '';
  return { what: `Entry ${index}, term ${term}: ${explain(entry)}.`, more: status + origin + past + key };
}

/** @type {(width: number, height: number, small?: boolean) => number} Returns how many legible letters fit across the cells. */
function capacityOf(width, height, small) {
  if (small) return width / 9;
  const summary = height >= TALL ? 0 : height >= 50 ? 75 : 136; // beside the cells: see cards.css
  return (width - summary) / (width < ROOMY ? 8 : 6.6);
}

/**
 * Takes as many of the wanted indexes as fit, and fills up with the latest.
 * @type {(wanted: number[], lettersOf: (index: number) => number, capacity: number) => number[]}
 */
function chooseColumns(wanted, lettersOf, capacity) {
  const last = Math.max(...wanted, 0), latest = Array.from({ length: MOST_COLUMNS }, (_, i) => i < last ? last - i : i + 1);
  const columns = [...new Set([...wanted, ...latest])].slice(0, MOST_COLUMNS);
  while (columns.length > FEWEST_COLUMNS && columns.reduce((sum, index) => sum + lettersOf(index), 0) > capacity) columns.pop();
  return columns.sort((a, b) => a - b);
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
export function logCard(history, node, position, { width = Infinity, height = TALL, small, topic }) {
  const tails = [...history.nodes.values()].flatMap(other => tailOf(other, position));
  const end = tailOf(node, position).at(-1)?.index ?? 0, isTight = width < ROOMY || height < TALL;
  /** @type {(index: number) => number} A column is as wide as its longest plate. */
  const lettersOf = index => {
    const lengths = tails.filter(e => e.index === index).map(e => e.wants[0]?.plate ? describe(e).length + 1 : 0);
    if (!lengths.length) return 6; // too old for any tail
    return Math.min(height < TALL ? Infinity : WRAP, Math.max(isTight ? 4.5 : 5.5, ...lengths));
  };
  const focus = findTopic(history, topic), before = focus.slice(0, 1).map(index => index - 1);
  const columns = chooseColumns([...focus, ...findLandmarks(history, position), ...before], lettersOf, capacityOf(width, height, small));
  /** @type {(index: number) => Box} */
  const cell = index => {
    const letters = lettersOf(index);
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
