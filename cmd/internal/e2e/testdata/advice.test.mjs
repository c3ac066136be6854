// Tests the suggestions of free play under Raft against the nodes' answers. TestSite puts the directory of the site into SITE.
// STORIES=100 tries more random stories.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';

const { SITE, SEED = 1, STORIES = 1 } = process.env, SECOND = 1e6;
const load = name => import(pathToFileURL(`${SITE}/${name}`));
const [{ advise }, { Run }, { History }] = await Promise.all(['advice.js', 'run.js', 'page/history.js'].map(load));
new Function(readFileSync(`${SITE}/wasm_exec.js`, 'utf8'))();
const program = await WebAssembly.compile(gunzipSync(readFileSync(`${SITE}/${readdirSync(SITE).find(name => name.endsWith('.gz'))}`)));

/** A visitor of free play under Raft. */
class Visitor {
  history = new History();

  static async arrive(seed, ledger = 'raft', hasDisks = ledger === 'raft') {
    const visitor = new Visitor(), setup = visitor.setup = { ledger, hasDisks, spaces: 6, spreadsGates: true, vehicles: ['TAXI', 'VAN'] };
    if (ledger === 'raft') visitor.history.setSlide({ subject: 'consensus', hidden: 'digests gates members' }); // as the page begins
    visitor.run = await Run.start(program, { seed, setup, inputs: [] });
    visitor.wait(0);
    return visitor;
  }

  /** Waits for the reply to an input, unless it takes long, and then for one more second. */
  wait(number) {
    this.run.advance(this.run.now + 3 * SECOND, () => this.run.replies.has(number));
    this.run.advance(this.run.now + SECOND);
    for (const event of this.run.events.splice(0)) if (event.kind !== 'reply') this.history.add(event);
  }

  type(node, line) {
    const number = this.run.add({ kind: 'command', node, line });
    this.wait(number);
    return this.run.replies.get(number);
  }

  get running() { return this.history.running().map(node => node.name); }
  get story() { return this.run.inputs.map(({ node, line }) => `${node}> ${line}`).join('\n'); }

  /** Follows the suggestions until one leaves the run, and returns their labels. Only a minority may refuse a command. */
  follow() {
    const labels = [];
    while (labels.length < 25) {
      const hasCompared = labels.includes('Compare with a CRDT');
      const { text, label, node, line, compares } = advise(this.history, this.run.inputs, hasCompared, this.setup);
      labels.push(label);
      if (compares) continue;
      if (!line) return labels;
      const reply = this.type(node, line);
      assert.equal(reply?.ok, !text.includes('cannot reach a majority'), `${this.story}\n${text}\n${reply?.answer}`);
    }
    return assert.fail(`the suggestions do not end:\n${this.story}`);
  }
}

test(`the suggestions show a refusal and an election, and lead to the course (SEED=${SEED})`, async () => {
  const visitor = await Visitor.arrive(Number(SEED)), labels = visitor.follow();
  const [first, second] = visitor.history.consensus.leaderships.slice(-2).map(leadership => leadership.node);
  assert.notEqual(first, second);
  assert.deepEqual([...new Set(labels)], [
    'Let a vehicle in', 'Cut larry off', 'Let a vehicle in at larry', 'Let a vehicle in at gary', 'Heal the network',
    'Compare with a CRDT', `Kill ${first}`, `Start ${first} again`, 'Start mary', 'Take the course',
  ]);
  const crdt = await Visitor.arrive(Number(SEED), 'crdt');
  for (const { node, line } of visitor.run.inputs.slice(0, labels.indexOf('Compare with a CRDT'))) crdt.type(node, line);
  assert.deepEqual([visitor, crdt].map(({ history }) => history.node('larry').now.taken), [6, 7], 'the comparison has something to show');
});

/** Checks that the suggestions give a lot up at once or never, and only if the nodes give it up, too. */
function checkEnd(visitor) {
  const labels = visitor.follow(), goesOn = labels.at(-1) === 'Take the course';
  if (!goesOn) assert.deepEqual(labels, ['Start again'], visitor.story);
  for (const node of visitor.running) if (visitor.history.faults.size) visitor.type(node, 'heal');
  for (const node of visitor.running) assert.equal(!!visitor.type(node, 'read')?.ok, goesOn, visitor.story);
  return goesOn;
}

for (const [goesOn, ...lines] of [
  [false, 'kill-node larry', 'kill-node harry', 'restart larry', 'restart harry'],
  [false, 'harry> quit', 'kill-node larry'],
  [false, 'kill-node larry', 'kill-node harry', 'kill-node'],
  [true, 'harry> quit', 'larry> quit'],
  [true, 'larry> quit', 'isolate gary', 'harry> start terry'],
]) {
  test(`after ${lines.join(', ')}, the lot ${goesOn ? 'goes on' : 'needs disks'} (SEED=${SEED})`, async () => {
    for (const hasDisks of goesOn ? [false] : [false, true]) {
      const visitor = await Visitor.arrive(Number(SEED), 'raft', hasDisks);
      for (const line of lines) visitor.type('gary', line);
      assert.equal(checkEnd(visitor), goesOn || hasDisks);
    }
  });
}

for (let seed = Number(SEED); seed < Number(SEED) + Number(STORIES); seed++) {
  test(`after random faults, the suggestions agree with the nodes (SEED=${seed})`, async () => {
    const hasDisks = seed % 4 > 0, visitor = await Visitor.arrive(seed, 'raft', hasDisks);
    let state = seed;
    const pick = list => list[((state = Math.imul(state, 0x2c9277b5) + 0x3c6ef35f >>> 0) >>> 16) % list.length];
    for (let i = 0; i < 5 && visitor.running.length; i++) {
      const node = pick(visitor.running), other = pick(visitor.running), newcomer = pick(['larry', 'gary', 'harry', 'mary', 'terry']);
      visitor.type(node, pick([`kill-node ${other}`, `isolate ${other}`, `start ${newcomer}`, `start ${newcomer}`, 'heal', 'quit']));
    }
    assert.ok(checkEnd(visitor) || !hasDisks, visitor.story);
  });
}
