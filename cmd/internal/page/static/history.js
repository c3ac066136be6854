// What happened on all nodes, as the server reported it. Each event gets a position from the time scale, and the page
// can ask for the state of any node at any position.
import { TimeScale, firstFrom, lastIndexUpTo } from './timescale.js';
import { NodeHistory, isUp } from './nodehistory.js';
import { addToBursts } from './bursts.js';
import { Colours } from './colours.js';
import { Consensus } from './consensus.js';
import { Headlines } from './headlines.js';
import { Hidden } from './hidden.js';
import { findRoute } from './routes.js';
import { countLinks } from './slowlinks.js';
import { isFromUser } from './spread.js';
import { choiceOf } from './subjects/index.js';
import { findTakeovers, isResuming, recordGates } from './takeovers.js';

export { isUp };

const MOST_EVENTS = 50_000;
const TOGETHER = 1000; // milliseconds; what users do with shorter breaks is one action
const MOST_STEPS = 20; // of an action; more come from a program
// Only these events get a width: the diagram draws them, or the arrow keys stop at them.
const DRAWN = new Set(['snapshot', 'life', 'change', 'merge', 'lost', 'refused', 'gate', 'fault', 'verdict']);

export class History {
  /** The subject that the viewer has chosen, or null: see subjects/index.js. After a change, clear the history, and fill it again. */
  choice = null;
  /** Earlier events lack the details of subjects. */
  detailsSince = 0;

  constructor() { this.clear(); }

  clear() {
    this.scale = new TimeScale();
    this.nodes = new Map(); // by name, in the order in which the page learned of them
    this.events = []; // the position of each event
    this.changes = new Map(); // by dot: what the change did, who made it, and who has it
    this.faults = new Map(); // by ID, only those in force
    this.colours = new Colours();
    // What the diagram draws, each list in the order of its positions.
    this.marks = []; // changes, and their arrivals
    this.arrows = []; // messages that arrived
    this.drops = []; // messages that a fault stopped
    this.allFaults = []; // the faults that are or were in force
    this.bursts = []; // so many changes at once that the events only count them
    this.moves = []; // gates that went from one node to another
    this.lives = []; // starts, deaths and pauses
    this.agreements = []; // periods in which all replicas were equal, and in which they were not
    this.commands = [];
    this.verdicts = [];
    this.gaps = []; // where this page missed events
    this.stops = []; // positions where something changed; the arrow keys stop there, and at notes
    this.headlines = new Headlines(this);
    this.consensus = new Consensus(this);
    this.subject = null;
    this.setSlide(null);
    this.latest = 0; // the time of the latest event
  }

  /** Returns what the page knows about a node. If it knows nothing, the result is empty, and gets no row on the page. */
  node(name) { return this.nodes.get(name) ?? new NodeHistory(name, this.latest); }

  /** Returns what the page knows about a node, in order to change it. Adds the node if the page does not know it yet. */
  addNode(name) {
    const node = this.node(name);
    this.nodes.set(name, node);
    return node;
  }

  /** The names of all nodes, in the order in which the nodes started. */
  get names() { return [...this.nodes.values()].sort((a, b) => a.began - b.began).map(n => n.name); }

  /** The nodes that run at a position, and whose lot the page knows. */
  running(x = Infinity) { return [...this.nodes.values()].filter(n => isUp(n.at(x)) && n.at(x).content); }

  /** The names of the nodes that run a gate at a position. A paused node runs nothing. */
  ownersOf(gate, x) { return this.running(x).filter(n => n.at(x).state === 'up' && n.at(x).gates.includes(gate)).map(n => n.name); }

  add(reported) {
    if (reported.kind === 'message' || reported.kind === 'timer') return; // only a tab has these, for its rounds
    this.latest = Math.max(this.latest, reported.at);
    if (reported.slide) this.setSlide(reported.slide);
    const event = this.hidden.filter(reported, this.changes);
    if (!event || this.subject.omits(event)) return;
    const isDrawn = this.subject.draws(event) || (event.kind === 'group' ? this.consensus.hasNews(event) : DRAWN.has(event.kind));
    if (isDrawn) for (const time of [event.sent, event.at]) if (time) this.scale.mark(time);
    const position = this.scale.place(event.at);
    this[event.kind]?.(event, position); // a newer server can send kinds that this page does not know
    this.subject.hear(event, position);
    this.events.push(position);
    if (this.events.length > MOST_EVENTS * 1.1) this.forgetBefore(this.events[this.events.length - MOST_EVENTS]);
  }

  /** Takes the latest slide of a lesson or a talk. It sets the subject, unless the viewer has chosen one. */
  setSlide(slide) {
    const { subject = '', hidden } = this.choice ?? slide ?? {};
    this.lastSlide = slide;
    this.action = null; // what a user has done last, since this slide
    this.hidden = new Hidden(hidden);
    if (subject !== this.subject?.name) this.subject = new (choiceOf(subject).type)(subject, this);
  }

  /** Records that a user has done something at a position. All that happens until the next action counts as its effect. */
  act(x) {
    const at = this.latest;
    if (!(at - this.action?.at < TOGETHER)) this.action = { x, steps: 0 };
    Object.assign(this.action, { at, isFlood: ++this.action.steps > MOST_STEPS });
  }

  /**
   * Adds an arrow that says what it means: text has the sentences, and tone is a colour of the theme. It may have a label, and
   * may lie in the past.
   */
  addArrow(arrow) {
    this.arrows.splice(this.arrows.findLastIndex(other => other.x <= arrow.x) + 1, 0, { dots: [], ...arrow });
  }

  /** Adds a mark with a label to the line of a node, and returns it. text can also be a function of the position shown. */
  addNote(node, x, label, tone, text) {
    const note = { x, node, what: 'note', label, tone, text, dots: [] };
    this.marks.splice(this.marks.findLastIndex(other => other.x <= x) + 1, 0, note);
    return note;
  }

  /** Forgets what happened before a position. What each node had at this position stays known. */
  forgetBefore(x) {
    this.events.splice(0, lastIndexUpTo(this.events, x));
    for (const list of [this.marks, this.arrows, this.drops, this.moves, this.lives, this.commands, this.verdicts, this.gaps]) {
      list.splice(0, firstFrom(list, 'x', x));
    }
    this.stops.splice(0, lastIndexUpTo(this.stops, x));
    this.agreements.splice(0, firstFrom(this.agreements, 'to', x));
    this.bursts = this.bursts.filter(burst => burst.to >= x);
    this.allFaults = this.allFaults.filter(fault => fault.to >= x);
    const needed = new Set(), contents = new Set();
    for (const [name, node] of this.nodes) {
      node.forgetBefore(x);
      if (!isUp(node.now) && node.now.stateSince < x) this.nodes.delete(name);
      for (const view of node.views) contents.add(view.content);
      for (const dot of node.lot.keys()) needed.add(dot);
    }
    for (const [dot, change] of this.changes) if (!needed.has(dot) && !(change.seen.at(-1)?.x >= x)) this.changes.delete(dot);
    this.colours.keep(contents);
    this.headlines.forgetBefore(x);
    this.consensus.forgetBefore(x);
    this.scale.forgetBefore(x);
  }

  snapshot(event, x) {
    const isGap = !event.part && this.nodes.size > 0;
    if (isGap) {
      this.gaps.push({ x });
      for (const node of this.nodes.values()) {
        const found = event.nodes?.find(n => n.name === node.name);
        if (!isUp(found) || found.life !== node.now.life) this.consensus.forget(node.name, x); // its process has ended
        if (!found) node.set(x, { state: 'unheard' });
      }
    }
    for (const n of event.nodes ?? []) {
      const node = this.addNode(n.name), vehicles = event.lots?.[n.digest] ?? [], content = n.content ?? n.digest;
      if (event.part && n.state === 'up') this.recover(n.name, event.at, x);
      if (n.started) node.began = Math.min(node.began, n.started);
      for (const vehicle of vehicles) this.learn({ ...vehicle, what: 'entry', supersedes: [] }, vehicle.node, vehicle.at);
      node.replaceVehicles(x, vehicles);
      if (n.group && isUp(n)) this.consensus.catchUp(n.name, n.group, x);
      node.set(x, {
        state: n.state, life: n.life, digest: n.digest, content, taken: n.taken, spaces: n.spaces, gates: n.gates,
        sees: new Set(n.sees), since: n.since ?? 0, page: n.page, group: n.group, colour: this.colours.pick(content, node, this.running()),
      });
    }
    this.replaceFaults(event, x);
    recordGates([...this.nodes.values()], x);
    if (isGap) this.headlines.add(x, 4, 'gap', {});
    else if (!event.part && this.running().length) this.headlines.add(x, 0, 'beginning', {});
    this.compare(event.at, x);
  }

  /** Ends a node's silence or pause. Its snapshot can overtake the event that says so, which would then not be news. */
  recover(node, at, x) {
    const turn = { silent: 'heard', paused: 'resumed' }[this.lives.findLast(life => life.node === node)?.turn];
    if (turn) this.life({ node, turn, at }, x);
  }

  /** Ends the faults that a snapshot lacks, and adds its new ones. A part of a snapshot ends nothing. */
  replaceFaults({ part, faults }, x) {
    const found = faults ?? [];
    if (!part) for (const id of this.faults.keys()) if (!found.some(f => f.id === id)) this.fault({ kind: 'fault', id, on: false }, x);
    for (const { id, what, cut, pauses, effects } of found) {
      const links = cut ?? [], known = this.faults.get(id);
      // A paused process is a state of its node, and no fault of the network.
      if (pauses && this.node(pauses).now.state === 'unheard') this.addNode(pauses).set(x, { state: 'paused' });
      // A heal can end a part of a fault.
      const hasShrunk = known && (links.length < known.cut.size || countLinks(effects?.links) < countLinks(known.links));
      if (!pauses && (!known || hasShrunk)) this.fault({ kind: 'fault', id, on: true, what, cut: links, effects }, x);
    }
  }

  life(event, x) {
    const node = this.addNode(event.node), before = node.now;
    const changes = {
      died: { state: 'dead', hasLeft: false, gates: [] }, left: { state: 'dead', hasLeft: true, gates: [] },
      paused: { state: 'paused' }, resumed: { state: 'up' }, silent: { state: 'unheard' }, heard: { state: 'up' },
    }[event.turn];
    if (changes?.state === before.state || event.turn === 'silent' && before.state === 'paused') return; // the page knows this already
    if (['started', 'leaving', 'died', 'paused'].includes(event.turn)) this.act(x);
    if (changes && !isUp(changes)) this.consensus.forget(event.node, x);
    if (event.turn === 'started') node.restart(x, event.life, event.spaces ?? 0);
    else if (changes) node.set(x, changes);
    else return;
    recordGates([...this.nodes.values()], x);
    const life = { x, node: event.node, turn: event.turn, gates: before.gates, isBack: !!before.life };
    this.lives.push(life);
    this.stops.push(x);
    this.headlines.life(life);
    this.compare(event.at, x);
  }

  change(event, x) {
    for (const c of event.made ?? []) this.learn(c, event.node, event.at, { node: event.node, x, at: event.at });
    if (this.node(event.node).now.group) this.recordMessage(event, x); // the leader sends a node its own changes, too
    const view = this.apply(event, x), first = (event.made ?? []).find(isFromUser);
    if ((first || !event.made) && !view.group) this.act(x); // under Raft, the request is the action
    if (event.made) {
      const label = first?.what === 'set' && this.lastSlide && this.nodes.size > 1 ? `${first.key} ${first.value}` : undefined;
      this.marks.push({ x, node: event.node, colour: view.colour, what: first?.what ?? 'claim', plate: first?.plate, label, dots: event.made.map(c => c.dot) });
      this.stops.push(x);
    } else addToBursts(this.bursts, event, x);
    this.headlines.change(event, x, this.marks.at(-1));
    this.headlines.checkSides(x);
    this.compare(event.at, x);
  }

  merge(event, x) {
    const { node, from, lane, made = [], dots = [] } = event, isBurst = lane === 'several';
    for (const c of made) this.learn(c, from, event.sent || event.at);
    if (lane === 'state') this.consensus.forget(node, x);
    const sender = this.recordMessage(event, x), view = this.apply(event, x);
    if (isBurst) addToBursts(this.bursts, event, x);
    else this.marks.push({ x, node, colour: view.colour, what: 'merge', dots });
    for (const c of made) this.changes.get(c.dot).seen.push({ node, x, at: event.at, lane, from: sender });
    this.headlines.checkSides(x);
    this.compare(event.at, x);
  }

  /** Takes a change or a merge of which the page shows only the new digest: see hidden.js. */
  unseen(event, x) {
    for (const c of event.made) this.learn(c, event.from ?? event.node, event.at);
    this.apply(event, x);
    this.compare(event.at, x);
  }

  /** Records the message that has brought changes to a node. Returns the sender if the events prove it. */
  recordMessage(event, x) {
    const { node, lane, made = [], dots = made.map(c => c.dot) } = event, isLogged = !!this.node(node).now.group && lane !== 'state';
    if (isLogged && made.length) this.consensus.carryOut(node, made);
    const { sender, start, isAfterCut } = findRoute(this, event, x);
    if (!sender) return;
    const colour = this.node(sender).at(start)?.colour ?? -1, isMinor = made.length > 0 && !made.some(isFromUser);
    this.arrows.push({ from: sender, start, to: node, x, asked: lane === 'pull' || lane === 'state', isAfterCut, dots, isMinor, colour, isLogged });
    return sender;
  }

  /** Updates a replica after a change or a merge. */
  apply(event, x) {
    const node = this.addNode(event.node), made = event.made ?? [];
    let { since } = node.now;
    if (made.length) {
      const removed = made.flatMap(c => c.supersedes), gone = new Set(removed);
      const entries = made.filter(c => c.what === 'entry' && !c.overtaken && !gone.has(c.dot))
        .map(({ dot, plate, gate, at }) => ({ dot, plate, gate, at, node: dot.split('/')[0] }));
      node.changeVehicles(x, entries, removed);
    } else if (event.lane !== 'state') {
      // The event only counts its changes, so the page does not know the vehicles any more. After a whole state, the
      // page keeps the old vehicles until a snapshot comes.
      node.replaceVehicles(x, []);
      since = event.at;
    }
    const { digest = '', content = digest, taken, spaces } = event; // events from the histories have no digest
    return node.set(x, { since, digest, content, taken, spaces, colour: this.colours.pick(content, node, this.running()) });
  }

  learn(change, node, at, first) {
    const known = this.changes.get(change.dot);
    if (!known) this.changes.set(change.dot, { ...change, node, at, seen: first ? [first] : [] });
    else if (first) known.seen.push(first); // with a replicated log, another node can have the change before its author
  }

  lost({ node, to, dots, what, sent = 0 }, x) {
    const last = this.drops.at(-1);
    if (last?.x === x && last.node === node && !what) last.to = [...new Set([...last.to, to])];
    else this.drops.push({ x, node, to: [to], dots, what, colour: this.node(node).now.colour, isMinor: !what && !this.changes.get(dots[0])?.plate });
    if (!what) return;
    if (sent) this.drops.at(-1).start = this.scale.position(sent);
    this.headlines.add(x, 3, 'drop', this.drops.at(-1)); // a viewer has chosen this message
    if (this.action) this.action.at = this.latest; // it belongs to the action that has sent it
  }

  gate(reported, x) {
    const event = { ...reported, gates: reported.gates.toSorted((a, b) => a - b) };
    const node = this.addNode(event.node), rest = node.now.gates.filter(g => !event.gates.includes(g));
    const gates = event.on ? [...rest, ...event.gates].sort((a, b) => a - b) : rest;
    const isNews = event.on && !(node.now.group && isResuming([...this.nodes.values()], event));
    if (event.on) this.moves.push(...findTakeovers([...this.nodes.values()], event, x));
    node.set(x, { gates });
    recordGates([...this.nodes.values()], x);
    if (isNews) this.headlines.gates(event, x);
  }

  member(event, x) {
    const node = this.addNode(event.node), sees = new Set(node.now.sees);
    if (event.turn === 'joined') sees.add(event.of);
    else sees.delete(event.of);
    node.set(x, { sees });
    this.headlines.member(event, x);
  }

  fault(event, x) {
    const old = this.faults.get(event.id);
    if (old) {
      old.to = x;
      // In a tab, a pause is a cut. Its end must not hide what the node has done meanwhile.
      const isRoutine = old.pauses && this.headlines.showsResult;
      if (!event.on && !isRoutine) this.headlines.add(x, old.cut.size ? 4 : 2, 'heal', old);
    }
    this.faults.delete(event.id);
    if (event.on) {
      const { keep, pauses, links = [] } = event.effects ?? {};
      const fault = { from: x, to: Infinity, what: event.what, by: event.by, cut: new Set(event.cut ?? []), keep, pauses, links };
      this.faults.set(event.id, fault);
      this.allFaults.push(fault);
      this.act(x);
      this.headlines.add(x, 4, 'fault', fault);
    }
    this.stops.push(x);
  }

  refused(event, x) {
    const { node, plate, gate, why, count = 1 } = event, mark = { x, node, colour: -1, what: why === 'unknown' ? 'unknown' : 'refused', plate, count, gate, why, dots: [] };
    this.marks.push(mark);
    this.stops.push(x);
    if (why !== 'unknown') this.act(x);
    this.headlines.add(x, why === 'unknown' || why === 'unreachable' ? 3 : 2, 'mark', mark);
  }

  group(event, x) { this.consensus.report(event, x); }

  /** The end of a fault is an action only if a user has asked for it. */
  command(event, x) {
    this.commands.push({ x, ...event });
    const start = this.scale.position(event.sent ?? event.at);
    if (/^\s*(heal|resume)\b/i.test(event.line) && this.stops.at(-1) >= start) this.act(start);
  }

  verdict(event, x) {
    this.verdicts.push({ x, ...event });
    this.stops.push(x);
    this.headlines.add(x, 5, 'verdict', event);
  }

  /** Records since when all running replicas have been equal, or different. */
  compare(at, x) {
    const running = this.running();
    if (!running.length) return;
    const equal = new Set(running.map(n => n.now.content)).size === 1, last = this.agreements.at(-1);
    if (last?.equal === equal) return;
    if (last) {
      last.to = x;
      last.ended = at;
    }
    const period = { from: x, to: Infinity, began: at, equal, before: last && { from: last.from, began: last.began } };
    this.agreements.push(period);
    if (equal && last) {
      this.stops.push(x);
      this.headlines.agreement(period, at);
    }
  }
}
