// Chooses what the headline at the top of the page is about, so that a presenter can stay silent. sentences.js writes
// it.
import { Sentences } from './sentences.js';
import { isFromUser } from './spread.js';
import { lastIndexUpTo } from './timescale.js';
import { sides } from './words.js';

const TOGETHER = 1000; // milliseconds; events of one kind within this time share a headline
const BUSY = 25; // with more changes in a second, the page only counts them
const LONG = 500; // milliseconds; a shorter difference between the lots gets no headline
// A headline stays although a less important one follows. For each unit by which their weights differ, it stays:
const READING = 60; // for this distance while the page moves,
const STANDING = 4; // for this distance while the page stands still,
const LONGEST = 1000; // and at most for this many milliseconds, because idle time has almost no width
const FAULT_READING = 5000; // milliseconds that a viewer needs to read about a fault
const RESULTS = new Set(['beginning', 'mark', 'drop', 'full', 'agreement', 'leadership', 'verdict']); // routine never replaces these

export class Headlines {
  constructor(history) {
    this.history = history;
    this.sentences = new Sentences(history);
    this.all = [];
    this.positions = []; // of the headlines
    this.recent = []; // the changes of the last second
    this.doubts = new Set(); // "gary>larry": gary counts larry as failed, although larry runs
    this.areFull = false; // whether the network is cut and the lot is full on each side
  }

  /**
   * Adds a headline at the position x about a thing of the history. kind is the method of Sentences that describes the
   * item. If several headlines come together, the page shows the one with the greatest weight.
   */
  add(x, weight, kind, item) {
    if (this.history.hidden.hasHeadline(kind)) return;
    this.all.push({ x, weight, kind, item });
    this.positions.push(x);
  }

  /**
   * Adds a headline about what several nodes report of the same subject, one soon after the other. A report that comes
   * later, or after a headline of at least this weight, begins a new item.
   */
  addReport(x, at, weight, kind, subject, report) {
    const last = this.all.findLast(headline => headline.weight >= weight);
    const isSame = last?.kind === kind && last.item.subject === subject && at - last.item.at < TOGETHER;
    const item = isSame ? last.item : { subject, reports: [] };
    item.at = at;
    item.reports.push({ x, ...report });
    this.add(x, weight, kind, item);
  }

  /** Whether the latest headline is a result, which the viewer may still be reading about. */
  get showsResult() { return RESULTS.has(this.all.at(-1)?.kind); }

  /**
   * Returns the headline for a position: the latest one, or an older one that is more important and still stays. At full
   * speed, an item with isAside waits until the viewer has read about the fault before it.
   */
  choose(x, isMoving = false, isFullSpeed = false) {
    const { scale } = this.history, reach = isMoving ? READING : STANDING, latest = lastIndexUpTo(this.positions, x);
    let best = this.all[latest];
    for (let i = latest - 1; i >= 0 && x - this.positions[i] < 5 * reach; i--) {
      const older = this.all[i], lead = older.weight - best.weight;
      if (x - older.x < reach * lead && scale.time(x) - scale.time(older.x) < LONGEST * lead) best = older;
    }
    const main = isFullSpeed && best?.item?.isAside && this.all.findLast(headline => headline.x <= x && !headline.item?.isAside);
    if (main?.kind === 'fault' && scale.time(x) - scale.time(main.x) < FAULT_READING) best = main;
    return best;
  }

  /** Returns the sentences of the headline that choose picks. */
  at(x, isMoving, isFullSpeed) {
    const best = this.choose(x, isMoving, isFullSpeed);
    return best && this.sentences.headline(best, x);
  }

  /** Reports that a node has started, ended, paused or gone on. While a cluster forms, the headline is about all nodes. */
  life(life) {
    const { history } = this, isNew = life.turn === 'started' && !life.isBack;
    const isForming = isNew && (history.hidden.has('members') || history.running().every(node => !node.now.taken));
    // The gates of a node that leaves have moved already. The headline about them is more important, and should stay.
    this.add(life.x, life.turn === 'left' ? 2 : 3, isForming ? 'beginning' : 'life', life);
  }

  /** Reports a change of the lot. mark is null if the event only counts its changes. */
  change({ node, at, made = [], entries = 0, exits = 0 }, x, mark) {
    const moves = made.filter(c => c.plate).length || entries + exits;
    this.recent = [...this.recent.filter(r => r.at > at - 1000), { at, node, moves }];
    const total = this.recent.reduce((sum, r) => sum + r.moves, 0), nodes = [...new Set(this.recent.map(r => r.node))];
    if (total > BUSY) this.add(x, 2, 'rush', { total, nodes });
    else if (made.some(isFromUser)) this.add(x, 2, 'mark', mark);
  }

  /** Reports the moment when the lot has become full on each side of a cut network, with different vehicles. */
  checkSides(x) {
    const running = this.history.running(), views = running.map(n => n.now), wereFull = this.areFull;
    const cut = new Set([...this.history.faults.values()].flatMap(fault => [...fault.cut]));
    const parts = cut.size ? sides(running.map(n => n.name), cut).length : 1;
    this.areFull = parts > 1 && new Set(views.map(v => v.content)).size > 1 && views.every(v => v.spaces > 0 && v.taken >= v.spaces);
    if (!this.areFull || wereFull) return;
    const isComplete = views.every(v => !v.since), vehicles = new Set(running.flatMap(n => [...n.lot.values()].map(v => v.plate))).size;
    this.add(x, 3, 'full', { parts, vehicles: isComplete && vehicles, spaces: views[0].spaces });
  }

  /** Reports that a node wrongly counts another one as failed, and later that it sees the other one again. */
  member({ node, of, turn, why, at }, x) {
    const pair = `${node}>${of}`;
    if (turn === 'joined' && this.doubts.delete(pair) && !this.showsResult) this.addReport(x, at, 1, 'reunion', of, { node });
    // If why is empty, the other node has only not answered. Then it can still run.
    if (turn !== 'failed' || why || !this.history.running().some(n => n.name === of)) return;
    // In a browser tab, or on another host, pause only cuts a node off. A node that stands still would believe nothing.
    if ([...this.history.faults.values()].some(fault => fault.pauses === node)) return;
    this.doubts.add(pair);
    if (!this.showsResult) this.addReport(x, at, 1, 'doubt', of, { node });
  }

  /** Reports that a node has started gates. This is routine, unless a user has asked for it, or another node is gone. */
  gates({ node, gates, why = '', at }, x) {
    const [, failed] = /^(\S+) failed$/.exec(why) ?? [];
    const isNews = failed ? !this.history.node(node).now.sees.has(failed) : /^moved by |^new gate$| left$/.test(why);
    if (!isNews && this.showsResult) return;
    const { kind, item } = this.all.findLast(headline => headline.kind !== 'takeover') ?? {};
    this.addReport(x, at, 3, 'takeover', why, { node, gates });
    // Under Raft, the gates of a leader move only after an election, which is the greater news.
    const isElection = / (failed|left)$/.test(why) && kind === 'leadership' && item.to === Infinity && item.from >= this.history.action?.x;
    if (isElection && this.all.at(-1).kind === 'takeover') this.all.at(-1).item.election = item;
    // A node that leaves has stopped its gates, although the page may not know it yet.
    const ownersOf = gate => this.history.ownersOf(gate, x).filter(name => why !== `${name} left`);
    if (gates.some(gate => ownersOf(gate).length > 1)) this.add(x, 4, 'twice', { x, node, why, groups: this.sentences.sharedGates(x) });
  }

  /** Reports that all running nodes have the same lot again, unless they differed only for a moment, or the odd one has died. */
  agreement(period, at) {
    if (this.history.lives.at(-1)?.x === period.from || !this.history.subject.showsLots) return;
    if (at - period.before.began >= LONG && this.history.running().length > 1) this.add(period.from, 3, 'agreement', period);
  }

  forgetBefore(x) {
    const first = Math.max(0, lastIndexUpTo(this.positions, x));
    this.all.splice(0, first);
    this.positions.splice(0, first);
  }
}
