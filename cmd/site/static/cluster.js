// The cluster in the worker, as the live page sees it. This class takes the place of page/server.js.
import { early, first, showProgress, worker } from './start.js';

export class Cluster {
  isLive = true;
  now = 0; // the present of the cluster, in milliseconds since 1970
  scenario = first.scenario;
  number = 0; // counts the runs
  state = { messages: [], inputs: [] }; // the latest report of the worker
  isOpening = true; // the worker still runs a scenario from its beginning
  awaited = new Map(); // by the number of an input: the function that takes its reply

  constructor(page) { this.page = page; }

  listen() {
    worker.onmessage = ({ data }) => this.receive(data);
    for (const report of early.splice(0)) this.receive(report);
  }

  receive(report) {
    const { page } = this;
    if (report.number < this.number) return;
    showProgress(report);
    if (!report.events) return;
    Object.assign(this, { state: report, now: report.time });
    for (const event of report.events) {
      if (event.kind === 'reply') this.awaited.get(event.number)?.(event);
      else page.add(event);
    }
    if (report.isOpen) {
      Object.assign(this, { isOpening: false, inputCount: report.inputs.length, program: report.program });
      page.begin(report);
    }
    page.isDirty ||= page.showsMessages || report.isResting;
  }

  /** Replaces the run by that of another scenario. */
  open(scenario) {
    Object.assign(this, { scenario, isOpening: true, now: 0, awaited: new Map() });
    this.page.clear();
    showProgress({ task: 'Starting the nodes' });
    worker.postMessage({ kind: 'open', scenario, number: ++this.number });
  }

  /** The scenario that repeats the run until now. */
  get past() {
    const { inputs, now } = this.state;
    return { seed: this.scenario.seed, setup: this.scenario.setup, inputs, until: now };
  }

  /** Sends the cluster an input, and returns the reply. Only commands get a reply. */
  send(input) {
    if (this.isOpening) return Promise.resolve({ ok: false, answer: 'the nodes are not ready yet' });
    worker.postMessage({ kind: 'input', input });
    return new Promise(done => this.awaited.set(++this.inputCount, done));
  }

  command(node, line) { return this.send({ kind: 'command', node, line }); }
  async next(slide, text) { this.send({ kind: 'next', slide, text }); }
  story() { return this.command(this.page.controls.speaker, 'story'); }
  setSpeed(speed, wakes) { worker.postMessage({ kind: 'speed', speed, wakes }); }
  step() { if (!this.isOpening) worker.postMessage({ kind: 'step' }); }
}
