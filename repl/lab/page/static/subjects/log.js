// Consensus: each card shows the end of its node's log, and the arrows of consensus.js get labels. Only a tab sees
// acknowledgements and refused votes: see cmd/site/static/rounds.
import { nodeNames } from '../words.js';
import { Subject, box } from './subject.js';

const CELLS = 4; // of a log
const TERM_COLOURS = 3; // see cards.css

/** @typedef {{index: number, term: number, committed: boolean, roster?: boolean, wants: Record<string, any>[]}} Entry */

/**
 * Says in a word or two what an entry does.
 * @param {Entry} entry
 */
function describe({ roster, wants: [first, second] }) {
  if (!first) return roster ? 'voters' : 'new leader';
  if (first.plate) return (first.what === 'exit' ? '− ' : '') + first.plate + (second?.plate ? ' …' : '');
  return first.what === 'set' ? 'setting' : 'gate';
}

export class Log extends Subject {
  showsLots = false;
  /** The index of the latest entry whose commit the picture has marked. */
  committed = 0;
  /** @type {Entry | undefined} the last entry that the latest event has brought, if it needs an arrow */
  caughtUp;

  /** @type {(node: string, position?: number) => Entry[]} */
  tailOf(node, position) { return this.history.node(node).at(position)?.group?.tail ?? []; }

  /** @type {Subject['draws']} A follower that catches up without a vehicle would get no arrow. */
  draws({ kind, node, group }) {
    /** @type {Entry[]} */
    const tail = kind === 'group' && group.leader && group.leader !== node && group.tail || [], before = this.tailOf(node);
    const added = tail.filter(e => !before.some(old => old.index === e.index && old.term === e.term));
    const isRepair = added.length > 1 || added[0]?.index <= (before.at(-1)?.index ?? 0);
    this.caughtUp = before.length && isRepair && !added.some(e => e.wants[0]?.plate) ? tail.at(-1) : undefined;
    return !!this.caughtUp;
  }

  /** @type {Subject['hear']} */
  hear({ kind, node, group, sent }, x) {
    if (kind !== 'group') return;
    if (group.leader === node) this.markCommit(node, group.voters, x);
    if (!this.caughtUp) return;
    const { history, caughtUp: { index } } = this, from = group.leader, since = history.node(node).now.stateSince;
    const start = sent ? history.scale.position(sent) : Math.min(x, history.consensus.earliest(from, node, since));
    const text = [`${from} sent ${node} its log up to entry ${index}.`];
    history.addArrow({ from, to: node, start, x, label: `up to ${index}`, tone: 'soft', text });
  }

  /**
   * Marks the moment at which a leader commits the request for a vehicle.
   * @param {string} node
   * @param {string[]} voters
   * @param {number} x
   */
  markCommit(node, voters, x) {
    const entry = this.tailOf(node).findLast(e => e.committed && e.index > this.committed && e.wants[0]?.plate);
    if (!entry) return;
    this.committed = entry.index;
    const { history } = this, majority = `${Math.floor(voters.length / 2) + 1} of ${voters.length} voters`;
    if (!history.consensus.entries.some(e => e.node === node && e.index === entry.index && e.to === x)) return; // an earlier leader did it
    /** @param {number} position */
    const text = position => {
      /** @type {(name: string) => boolean} */
      const lacks = name => !this.tailOf(name, position).some(e => e.index >= entry.index && e.term >= entry.term);
      const late = voters.filter(lacks), rest = late.length ? ` ${nodeNames(late)} ${late.length > 1 ? 'lack' : 'lacks'} it.` : '';
      return [`${node} committed entry ${entry.index}: ${describe(entry)}.`, `A majority, ${majority}, had stored it.${rest}`];
    };
    history.headlines.add(x, 3, 'note', history.addNote(node, x, `commits ${entry.index}`, 'good', text));
  }

  /** @type {Subject['label']} */
  label({ message, entry, isLogged, to, start, dots }) {
    if (isLogged) {
      if (this.history.arrows.some(a => a.message === 'entry' && a.to === to && a.start === start)) return ''; // it came with the entry
      const committed = this.history.consensus.entries.findLast(e => e.dots.includes(dots[0]));
      return committed ? `${committed.index} committed` : 'committed';
    }
    /** @type {Record<string, string>} */
    const labels = { question: 'vote for me?', vote: 'yes', request: 'request', entry: `entry ${entry?.index}` };
    return labels[message] ?? '';
  }

  /** @type {Subject['heading']} */
  heading() { return 'The logs at'; }

  /** @type {Subject['card']} All cards show the same indexes, so that a conflict stands in one column, unless a log ends too early. */
  card(node, position) {
    const ends = this.history.running(position).map(({ name }) => this.tailOf(name, position).at(-1)?.index ?? 0);
    const tail = this.tailOf(node, position), firstOf = (/** @type {number[]} */ lasts) => Math.max(CELLS, ...lasts) - CELLS + 1;
    const needed = (tail.find(e => !e.committed) ?? tail.at(-1))?.index ?? Infinity;
    const first = firstOf(needed < firstOf(ends) ? tail.map(e => e.index) : ends);
    const cells = Array.from({ length: CELLS }, (_, i) => {
      const entry = tail.find(e => e.index === first + i);
      if (!entry) return box('cell');
      const style = `cell term${entry.term % TERM_COLOURS} ${entry.committed ? 'committed' : 'stored'}`;
      const what = box(entry.wants[0]?.plate ? 'plate' : 'other', describe(entry));
      return box(style, box('index', String(entry.index)), what, box('term', `term ${entry.term}`));
    });
    const done = tail.findLast(e => e.committed)?.index, only = tail.some(e => !e.committed) ? 'only ' : '';
    return [box('cells', ...cells), box('caption', done ? `committed ${only}up to ${done}` : '')];
  }
}
