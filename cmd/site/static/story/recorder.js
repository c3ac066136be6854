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
const DURATIONS = { slice: 45, change: 650, entry: 1100 }; // milliseconds of a frame, by what is new in it

class Surprise extends Error {}

/** Returns the recorded steps. A test may pass another story. */
export async function record(program, seed, story = tell) {
  const recorder = new Recorder(program, seed);
  try {
    await story(recorder);
  } catch (error) {
    if (!(error instanceof Surprise)) throw error;
    recorder.say(SURPRISE);
  }
  return recorder.steps;
}

class Recorder {
  steps = [];
  frames = []; // of the present step
  commands = []; // of the present step; a step without commands keeps those of the step before
  isNewStep = true; // the present step has typed nothing yet
  picture; // of the latest frame

  constructor(program, seed) { Object.assign(this, { program, seed }); }

  /** Starts three new nodes, and types the lines of the setup at larry. The film begins after that. */
  async start(ledger, setup) {
    this.run = await Run.start(this.program, { seed: this.seed, setup: { ledger }, inputs: [] });
    this.scene = new Scene(CARS);
    this.commands = [];
    this.until(() => this.run.replies.has(0));
    for (const line of setup) {
      this.isNewStep = true;
      this.succeed(this.type('larry', line));
    }
    this.run.advance(this.run.now + SETTLE);
    this.observe();
    this.frames = [];
    this.commands = [];
  }

  lot(name) { return this.picture.lots.find(lot => lot.name === name); }

  /** Returns the node that a node takes for Raft's leader, or "". */
  leader(name) { return this.scene.nodes[name].leader; }

  /** Puts a car in front of a node. The node learns of it from ask. */
  arrive(name, car) {
    this.scene.nodes[name].arrival = car;
    this.shoot();
  }

  leave(name) { this.arrive(name, undefined); }

  /** Asks a gate to admit the car in front of a node. */
  ask(name, gate) {
    const node = this.scene.nodes[name];
    node.arrival = { ...node.arrival, isWaiting: true };
    return this.type(name, `gate ${gate} enter ${node.arrival.plate}`);
  }

  /** Types a line, and returns the command. When the node answers, the command gets ok, answer and took (milliseconds). */
  type(node, line) {
    if (this.isNewStep) this.commands = [];
    this.isNewStep = false;
    const command = { node, line, began: this.run.time, number: this.run.add({ kind: 'command', node, line }) };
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
      const { moves } = run, isTravelling = this.picture?.messages.some(message => !message.isLost);
      if (!isTravelling) run.advance(deadline, () => run.events.length > 0 || run.moves > moves);
      this.pass();
    }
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
      if (command) Object.assign(command, { ok: event.ok, answer: event.answer.trim(), took: run.time - command.began });
      this.scene.hear(event);
      if (event.kind === 'life') this.shoot(); // the others react to a death within the same slice
    }
    this.shoot();
  }

  shoot() {
    this.addFrame(this.scene.picture([...this.run.messages.values()], this.run.time));
    this.scene.closeGates();
  }

  /** Adds a frame, unless it would look like the one before. */
  addFrame(picture) {
    const commands = this.commands.map(({ node, line, ok, answer }) => ({ node, line, ok, answer }));
    const last = this.frames.at(-1), differs = (a, b) => JSON.stringify(a) !== JSON.stringify(b);
    if (last && !differs([picture, commands], [last.picture, last.commands])) return;
    let duration = DURATIONS.slice;
    if (differs([picture.lots, picture.cables], [this.picture?.lots, this.picture?.cables])) duration = DURATIONS.change;
    if (picture.lots.some(lot => lot.gates.some(gate => gate.isOpen))) duration = DURATIONS.entry;
    this.frames.push({ picture, commands, duration });
    this.picture = picture;
  }

  /** Ends a step with the present state of the nodes. */
  say(texts) {
    this.shoot();
    this.endStep(texts);
  }

  /** Adds a step that shows one picture, which the story has put together from earlier ones. */
  sayAbout(picture, texts) {
    this.commands = [];
    this.addFrame(picture);
    this.endStep(texts);
  }

  endStep(texts) {
    this.steps.push({ ...texts, frames: this.frames.splice(0) });
    this.isNewStep = true;
  }
}
