// The cluster in the worker, as the live page sees it. This class takes the place of page/server.js.
import { showProgress } from './progress.js';
import { early, first, worker } from './started.js';

const NOT_READY = { ok: false, answer: 'the nodes are not ready yet' };

export class Cluster {
  isLive = true;
  now = 0; // the present of the cluster, in milliseconds since 1970
  scenario = first.scenario;
  number = 0; // counts the runs
  state = { messages: [], inputs: [] }; // the latest report of the worker
  isOpening = true; // the worker still runs a scenario from its beginning
  isShared = !!first.isShared; // the run is that of the link in the address bar, and the visitor has added nothing
  sent = []; // for each input that the worker has not numbered yet: the function that takes its reply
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
    if (report.added) this.awaited.set(report.added, this.sent.shift());
    if (report.story) this.takeStory(report.story);
    for (const event of report.events) {
      if (event.kind === 'reply') this.awaited.get(event.number)?.(event);
      else page.add(event);
    }
    if (report.isOpen) {
      Object.assign(this, { isOpening: false, program: report.program });
      page.begin(report);
    }
    page.isDirty ||= page.showsMessages || report.isResting || page.history.subject.timers.size > 0;
  }

  /** Replaces the run by that of another scenario. Inputs after its end play at the viewer's speed. */
  open(scenario) {
    Object.assign(this, { scenario, isOpening: true, isShared: false, now: 0, sent: [], awaited: new Map() });
    this.page.clear();
    this.page.goLive(); // a moment of the old run may lie far behind the end of the new one
    showProgress({ task: 'Starting the nodes' });
    worker.postMessage({ kind: 'open', scenario, number: ++this.number });
  }

  /** Plays the run of the link from its start. */
  watch() {
    this.open({ ...first.scenario, until: 0 });
    this.isShared = true;
  }

  /** The scenario that repeats the run until now, with the subject that the viewer has chosen. */
  get past() {
    const { inputs, now } = this.state;
    return { seed: this.scenario.seed, setup: this.scenario.setup, inputs, until: now, subject: this.page.history.choice?.subject };
  }

  /** Sends the cluster an input, and returns the reply. Only commands get a reply. */
  send(input) {
    if (this.isOpening) return Promise.resolve(NOT_READY);
    worker.postMessage({ kind: 'input', input });
    this.isShared = false;
    return new Promise(done => this.sent.push(done));
  }

  /** Returns the reply to the command "story". Any input would change the run, so a copy of the run gets this one. */
  story() {
    if (this.isOpening) return Promise.resolve(NOT_READY);
    const { past } = this, input = { kind: 'command', node: this.page.controls.speaker, line: 'story', at: past.until + 1 };
    worker.postMessage({ kind: 'story', scenario: { ...past, inputs: [...past.inputs, input] } });
    return new Promise(done => { this.takeStory = done; });
  }

  command(node, line) { return this.send({ kind: 'command', node, line }); }
  async next(slide, text) { this.send({ kind: 'next', slide, text }); }
  setSpeed(speed, wakes) { worker.postMessage({ kind: 'speed', speed, wakes, skipsGossip: this.page.history.subject.name === 'consensus' }); }
  step() { if (!this.isOpening) worker.postMessage({ kind: 'step' }); }
}
