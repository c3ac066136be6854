// Plays the story on real nodes as fast as possible, and records each step as a film. The page only shows these films,
// so a visitor may take any time for a step, and go back, without an effect on the nodes.
//
// A recorded step has the texts from steps.js, and frames. A frame has a picture, the latest commands with their answers,
// and its duration in milliseconds.
import { Run } from '../run.js';
import { Scene } from './scene.js';
import { CARS, SURPRISE, tell } from './steps.js';

const SLICE = 100; // microseconds of the nodes between two frames, while a message travels
const SETTLE = 300e3; // microseconds in which the last messages of the setup arrive
const PATIENCE = 30e6; // microseconds after which the recorder stops waiting for a condition
const DURATIONS = { slice: 35, change: 750, entry: 1200 }; // milliseconds of a frame, by what is new in it

class Surprise extends Error {}

/** Calls report with each step as soon as it is recorded. A test may pass another story. */
export async function record(program, seed, report, story = tell) {
  const recorder = new Recorder(program, seed, report);
  try {
    await story(recorder);
  } catch (error) {
    if (!(error instanceof Surprise)) throw error;
    recorder.say(SURPRISE);
  }
}

const differs = (a, b) => JSON.stringify(a) !== JSON.stringify(b);
const countOpenGates = picture => picture.lots.flatMap(lot => lot.gates).filter(gate => gate.isOpen).length;

/** Returns the milliseconds that a visitor needs to see what is new in a picture. */
function chooseDuration(picture, before = picture) {
  if (countOpenGates(picture) > countOpenGates(before)) return DURATIONS.entry;
  return differs([picture.lots, picture.cables], [before.lots, before.cables]) ? DURATIONS.change : DURATIONS.slice;
}

class Recorder {
  frames = []; // of the present step
  commands = []; // of the present step; a step without commands keeps those of the step before
  isNewStep = true; // the present step has typed nothing yet
  picture; // of the latest frame

  constructor(program, seed, report) { Object.assign(this, { program, seed, report }); }

  /** Starts three new nodes, and types the lines of the setup at larry. The film begins after that. */
  async start(ledger, setup) {
    this.run = await Run.start(this.program, { seed: this.seed, setup: { ledger }, inputs: [] });
    this.scene = new Scene(CARS);
    this.until(() => this.run.replies.has(0));
    for (const line of setup) this.succeed(this.type('larry', line));
    this.run.advance(this.run.now + SETTLE);
    this.observe();
    this.scene.beginStep();
    this.frames = [];
    this.commands = [];
  }

  lot(name) { return this.picture.lots.find(lot => lot.name === name); }

  /** Returns the lot of the living node that runs a gate. */
  owner(gate) { return this.picture.lots.find(lot => !lot.isDead && lot.gates.some(({ number }) => number === gate)); }

  /** Returns the node that a node takes for Raft's leader, or "". */
  leader(name) { return this.scene.nodes[name].leader; }

  /** Puts a car in front of a node. The node learns of it from ask. */
  arrive(name, car) {
    this.scene.place(name, car);
    this.shoot();
  }

  leave(name) { this.scene.place(name, undefined); }

  /** Asks a gate to admit the car in front of a node. */
  ask(name, gate) {
    this.scene.ask(name, this.run.time);
    return this.type(name, `gate ${gate} enter ${this.scene.nodes[name].arrival.plate}`);
  }

  /** Types a line, and returns the command. When the node answers, the command gets ok and answer. */
  type(node, line) {
    if (this.isNewStep) this.commands = [];
    this.isNewStep = false;
    const command = { node, line, number: this.run.add({ kind: 'command', node, line }) };
    this.commands.push(command);
    this.pass();
    return command;
  }

  /** Waits for the answer to a command, and expects ok. */
  succeed(command) {
    this.until(() => command.answer);
    this.expect(command.ok);
  }

  expect(condition) {
    if (!condition) throw new Surprise();
  }

  /** Lets the nodes run until a condition holds. */
  until(condition) {
    const { run } = this, deadline = run.now + PATIENCE;
    while (!condition()) {
      this.expect(run.now < deadline);
      const { moves } = run;
      if (!this.scene.travelling.length) run.advance(deadline, () => run.events.length > 0 || run.moves > moves);
      this.pass();
    }
  }

  /** Like until, but the film shows only the result. */
  skipUntil(condition) {
    const { length } = this.frames;
    this.until(condition);
    this.frames.splice(length, this.frames.length - length - 1);
  }

  pass() {
    this.run.advance(this.run.now + SLICE);
    this.observe();
  }

  observe() {
    const { run } = this;
    if (run.failure) throw new Error(run.failure);
    for (const event of run.events.splice(0)) {
      const command = event.kind === 'reply' && this.commands.find(({ number }) => number === event.number);
      if (command) Object.assign(command, { ok: event.ok, answer: event.answer.trim() });
      this.scene.hear(event);
      if (event.kind === 'life') this.shoot(); // the others react to a death within the same slice
    }
    this.scene.see([...run.messages.values()], run.time);
    this.shoot();
  }

  /** Adds a frame, unless it would look like the one before. */
  shoot() {
    const picture = this.scene.picture();
    const commands = this.commands.map(({ node, line, ok, answer }) => ({ node, line, ok, answer }));
    const last = this.frames.at(-1);
    if (last && !differs([picture, commands], [last.picture, last.commands])) return;
    this.frames.push({ picture, commands, duration: chooseDuration(picture, this.picture) });
    this.picture = picture;
  }

  /** Ends a step with the present state of the nodes. */
  say(texts) {
    this.shoot();
    this.report({ ...texts, frames: this.frames.splice(0) });
    this.isNewStep = true;
    this.scene.beginStep();
  }

  /** Adds a step that shows one picture, which the story has put together from earlier ones. */
  sayAbout(picture, texts) {
    this.report({ ...texts, frames: [{ picture, commands: [] }] });
  }
}
