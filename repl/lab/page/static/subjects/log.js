// Consensus: each card shows the end of its node's log, and the arrows of consensus.js get labels. Only a tab sees
// acknowledgements and pre-votes: see cmd/site/static/rounds.
import { nodeNames } from '../words.js';
import { describe, logCard, tailOf } from './logcard.js';
import { Subject } from './subject.js';

/** @typedef {{index: number, term: number, committed: boolean, roster?: boolean, wants: Record<string, any>[]}} Entry */

export class Log extends Subject {
  showsLots = false;
  /** The index of the latest entry whose commit the picture has marked. */
  committed = 0;
  /** @type {{range: string, hasVehicle: boolean} | undefined} the entries that the latest event has brought, if it repaired a log */
  repair;

  /** @type {(node: string, position?: number) => Entry[]} */
  tailOf(node, position) { return tailOf(this.history.node(node), position); }

  /** @type {Subject['draws']} A follower that catches up without a vehicle would get no arrow. */
  draws({ kind, node, group }) {
    /** @type {Entry[]} */
    const tail = kind === 'group' && group.leader && group.leader !== node && group.tail || [], before = this.tailOf(node);
    const added = tail.filter(e => !before.some(old => old.index === e.index && old.term === e.term));
    const isRepair = added.length > 1 || added[0]?.index <= (before.at(-1)?.index ?? 0);
    // A long repair begins before the tail, at an index that the page doesn't know.
    const first = added[0]?.index, last = added.at(-1)?.index, isWhole = added[0] !== tail[0];
    const range = !isWhole ? `entries up to ${last}` : first === last ? `entry ${last}` : `entries ${first}–${last}`;
    this.repair = before.length && isRepair ? { range, hasVehicle: added.some(e => e.wants[0]?.plate) } : undefined;
    return !!this.repair;
  }

  /** @type {Subject['hear']} */
  hear({ kind, node, group, sent }, x) {
    if (kind !== 'group') return;
    if (group.leader === node) this.markCommit(node, group.voters, x);
    if (!this.repair) return;
    const { history, repair: { range, hasVehicle } } = this, from = group.leader, since = history.node(node).now.stateSince;
    const text = [`${from} sent ${node} ${range}.`], labels = { label: range, shortLabel: range.replace('entries ', '') };
    const arrows = history.arrows.filter(a => a.message === 'entry' && a.to === node && a.x === x);
    arrows.forEach((arrow, i) => Object.assign(arrow, { text }, i ? { label: '' } : labels));
    if (arrows.length || hasVehicle) return; // a vehicle has its own arrow
    const start = sent ? history.scale.position(sent) : Math.min(x, history.consensus.earliest(from, node, since));
    history.addArrow({ from, to: node, start, x, ...labels, tone: 'soft', text });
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
      const late = voters.filter(lacks), rest = late.length ? ` ${nodeNames(late)} ${late.length > 1 ? 'are' : 'is'} missing it.` : '';
      return [`${node} committed entry ${entry.index}: ${describe(entry)}.`, `A majority, ${majority}, had stored it.${rest}`];
    };
    const note = history.addNote(node, x, `commits ${entry.index}`, 'good', text), last = history.headlines.all.at(-1)?.item;
    const isRefused = last?.what === 'refused' && last.plate === entry.wants[0].plate; // the commit would read like a success
    if (!isRefused) history.headlines.add(x, 3, 'note', note);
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

  /** @type {Subject['card']} */
  card(node, position) { return logCard(this.history.node(node), this.history.running(position), position); }
}
