// What the page leaves out while a lesson is about something else. The slides of the lesson name it: see watch.Slide.
import { isFromUser } from './spread.js';

const HEADLINES = { takeover: 'takeovers', twice: 'takeovers', doubt: 'members', reunion: 'members' }; // the word that hides each

export class Hidden extends Set {
  constructor(words = '') { super(words.split(' ')); }

  hasHeadline(kind) { return this.has(HEADLINES[kind]); }

  /**
   * Returns an event without what is hidden, or null if nothing is left of it. changes has the known changes, by dot.
   * The history never learns of hidden gates, so no part of the page can show them, or make room for them.
   */
  filter(event, changes) {
    if (!this.has('gates')) return event;
    const isAboutGates = list => list?.length > 0 && list.every(change => change && !isFromUser(change));
    switch (event.kind) {
      case 'gate': return null;
      case 'snapshot': return { ...event, nodes: event.nodes?.map(node => ({ ...node, gates: [] })) };
      case 'change': case 'merge': return isAboutGates(event.made) ? { ...event, kind: 'unseen' } : event;
      case 'lost': return !event.what && isAboutGates(event.dots?.map(dot => changes.get(dot))) ? null : event;
      case 'group': return { ...event, group: { ...event.group, log: event.group.log.filter(entry => !isAboutGates(entry.wants)) } };
      default: return event;
    }
  }
}
