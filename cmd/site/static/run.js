// One run of the cluster: the program cmd/tab with its clock, and all that the user has done. The same scenario gives
// the same run, however fast the computer is.
//
// A scenario has the seed, the setup (tab.Setup), the inputs (tab.Input), and the time of its end, until. Each input has
// a time, at. These times are in microseconds since the start.
import { Clock, START } from './clock.js';

export class Run {
  /** Starts a compiled program. The class Go of wasm_exec.js must exist. */
  static async start(module, scenario) {
    const run = new Run(scenario), go = new Go();
    run.clock = new Clock(go, scenario.seed);
    go.env = { GOGC: '400' }; // the heap is small, so it may grow more between two collections
    go.exit = () => { run.failure ??= 'The program crashed because of a bug. The browser console has the details.'; };
    const instance = await WebAssembly.instantiate(module, go.importObject);
    instance.exports.mem.grow(768); // by 48 MB at once, which is much faster than the many small steps that Go would take
    run.program = globalThis.parkingPage = { setup: JSON.stringify(scenario.setup), receive: text => run.receive(text), fail: text => { run.failure = text; } };
    go.run(instance);
    return run;
  }

  constructor({ inputs }) {
    this.inputs = [...inputs];
    this.handled = 0; // the number of inputs that the program has got
    this.now = 0; // everything until this time has happened
    this.events = []; // for the live page; the caller removes them
    this.replies = new Map(); // by the number of the input; the number 0 stands for the setup
    this.messages = new Map(); // by ID: the messages on their way
    this.moves = 0; // how often a message has left or arrived
    this.digest = 0; // of all that the program has reported
    this.activeAt = 0; // the time of the last input or event
  }

  receive(text) {
    for (let i = 0; i < text.length; i++) this.digest = Math.imul(this.digest ^ text.charCodeAt(i), 0x01000193) + 1 >>> 0;
    const event = JSON.parse(text), { kind, id, state, at, from, to, what, dots = [] } = event;
    if (kind === 'message') {
      const known = this.messages.get(id);
      if (state === 'arrived' || state === 'stopped') this.events.push({ sent: at, ...event }); // see the directory rounds
      if (state === 'stopped') return;
      const last = this.events.at(-1), isCopy = last?.kind === 'lost' && last.node === from && last.to === to && at - last.at < .1;
      if (state === 'lost' && !isCopy) this.events.push({ kind: 'lost', at, sent: event.sent, node: from, to, dots, what: what + (event.tcp ? '. TCP sends it again after 200 ms' : '') });
      if (state === 'lost' || state === 'arrived') this.messages.delete(id);
      else this.messages.set(id, { ...event, latency: known?.latency ?? event.due - at });
      this.moves++;
      return;
    }
    if (kind === 'reply') this.replies.set(event.number, event);
    this.events.push(event);
    if (kind !== 'timer') this.activeAt = this.now; // heartbeats never stop
  }

  /** Runs the program until a time, or until isDone returns true. */
  advance(until, isDone = () => false) {
    while (!this.failure) {
      const input = this.coming, timer = Math.ceil(this.clock.next / 1000), next = Math.min(timer, input?.at ?? Infinity);
      if (next > this.now && isDone()) return;
      this.now = Math.max(this.now, Math.min(next, until));
      if (next > until) return;
      if (timer === next) this.clock.fire();
      else {
        this.clock.time = Math.max(this.clock.time, next * 1000);
        this.activeAt = next;
        this.program.send(JSON.stringify({ ...input, number: ++this.handled }));
      }
    }
  }

  /** Sends the program an input now. It replaces the inputs of the scenario that are still to come. Returns its number. */
  add(input) {
    const at = this.now + 1;
    this.inputs.length = this.handled;
    this.inputs.push({ ...input, at });
    this.advance(at);
    return this.inputs.length;
  }

  /** The next input of the scenario, if the run has not reached it yet. */
  get coming() { return this.inputs[this.handled]; }

  /** The time on the program's clock, in milliseconds since 1970. */
  get time() { return START + this.now / 1000; }
}
