// Consensus: each card shows the end of its node's log, and the arrows of consensus.js get labels. Only a tab sees
// acknowledgements and pre-votes: see cmd/site/static/rounds.
import { isSame } from '../consensus.js';
import { firstFrom } from '../timescale.js';
import { entryRange, nodeNames } from '../words.js';
import { describe, logCard } from './logcard.js';
import { hasLog, tailOf } from './logcolumns.js';
import { Subject } from './subject.js';

/** @typedef {{index: number, term: number, committed: boolean, roster?: boolean, wants: Record<string, any>[]}} Entry */
/** @typedef {import('./subject.js').Event} Event */

export class Log extends Subject {
  showsLots = false;
  /** The index of the latest entry whose commit the picture has marked. */
  committed = 0;
  /** @type {Record<string, any> | undefined} the mark of that commit, until the leader has applied the entry */
  commitNote;
  /** @type {{range: string, last: Entry, indexes: number[]} | undefined} what the latest event has brought, if it repaired a log */
  repair;

  /** @type {(node: string, position?: number) => Entry[]} */
  tailOf(node, position) { return tailOf(this.history.node(node), position); }

  /** @type {Subject['draws']} */
  draws(event) {
    if (event.kind !== 'group') return false;
    this.repair = this.findRepair(event);
    return !!this.repair || !!this.findCommit(event);
  }

  /** @type {(event: Event) => Log['repair']} Without this, a follower that catches up would get no arrow. */
  findRepair({ node, group, isRetry }) {
    /** @type {Entry[]} */
    const tail = group.leader && group.leader !== node && group.tail || [], before = this.tailOf(node);
    const added = tail.filter(e => !before.some(isSame(e))), [first] = added, last = added.at(-1), oldEnd = before.at(-1);
    if (!last || !oldEnd) return;
    if (first === last && first.index > oldEnd.index && !isRetry) return; // an ordinary append
    // A long repair begins before the tail, at an index that the page doesn't know.
    const range = first === tail[0] ? `entries up to ${last.index}` : entryRange(first.index, last.index);
    return { range, last, indexes: added.map(e => e.index) };
  }

  /** @type {(event: Event) => Entry | undefined} Returns the vehicle's entry that a leader reports as newly committed. */
  findCommit({ node, group }) {
    /** @type {Entry[]} */
    const tail = group.leader === node && group.tail || [];
    return tail.findLast(e => e.committed && e.index > this.committed && e.wants[0]?.plate);
  }

  /** @type {Subject['hear']} */
  hear(event, x) {
    const { history, commitNote } = this, { kind, node } = event;
    if (kind === 'group') {
      this.markCommit(event, x);
      this.drawRepair(event, x);
    } else if (kind === 'change' && event.made && commitNote && commitNote.node === node) {
      history.marks.at(-1).side = 'right';
      history.headlines.add(x, 3, 'note', commitNote); // the commit is bigger news than the vehicle that it lets in
    }
    // A tab knows the real message behind each arrow.
    for (const arrow of history.arrows.slice(firstFrom(history.arrows, 'x', x))) if (arrow.to === node) event.annotate?.(arrow);
  }

  /** @type {Subject['hear']} */
  drawRepair({ node, group: { leader }, whyResent }, x) {
    if (!this.repair) return;
    const { history, repair: { range, last, indexes } } = this, text = [`${leader} sent ${node} ${range}.`, whyResent];
    const labels = { label: range, shortLabel: range.replace('entries ', '') };
    const arrows = history.arrows.filter(a => a.message === 'entry' && a.to === node && a.x === x);
    arrows.forEach((arrow, i) => Object.assign(arrow, { text, indexes }, i ? { label: '' } : labels));
    if (arrows.length) return;
    const { views, positions } = history.node(leader);
    const stored = positions[views.findIndex((/** @type {Event} */ view) => view.group?.tail?.some(isSame(last)))] ?? 0;
    const start = Math.min(x, history.consensus.earliest(leader, node, Math.max(stored, history.node(node).now.stateSince)));
    history.addArrow({ message: 'entry', entry: last, indexes, from: leader, to: node, start, x, ...labels, text });
  }

  /** @type {Subject['hear']} Marks the moment at which a leader commits the request for a vehicle. */
  markCommit(event, x) {
    const { node, at, group: { voters } } = event, entry = this.findCommit(event);
    if (this.commitNote?.node === node) this.commitNote = undefined;
    if (!entry) return;
    this.committed = entry.index;
    const { history } = this, majority = `${Math.floor(voters.length / 2) + 1} of ${voters.length} voters`;
    if (!history.consensus.entries.some(e => e.node === node && e.index === entry.index && e.to === x)) return; // an earlier leader did it
    /** @param {number} position */
    const text = position => {
      /** @type {(name: string) => boolean} */
      const lacks = name => !this.tailOf(name, position).some(e => e.index >= entry.index && e.term >= entry.term);
      const late = voters.filter(lacks), rest = late.length ? ` ${nodeNames(late)} ${late.length > 1 ? 'are' : 'is'} missing it.` : '';
      return [`${node} committed entry ${entry.index}: ${describe(entry)}.`, `A majority, ${majority}, had stored it.${rest}`];
    };
    this.commitNote = Object.assign(history.addNote(node, x, `commits ${entry.index}`, 'good', text), { entry, side: 'left' });
    history.headlines.add(x, 3, 'note', this.commitNote);
    history.scale.separate(at);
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

  /** @type {Subject['hasCard']} */
  hasCard(view) { return hasLog(view); }

  /** @type {Subject['card']} */
  card(node, position, options = {}) { return logCard(this.history, this.history.node(node), position, options); }
}
