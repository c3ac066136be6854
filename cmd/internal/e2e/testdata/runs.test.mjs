// Tests the program of the site in Node. TestSite builds the site, and puts its directory into the variable SITE.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { Run } from '../../../site/static/run.js';

const { SITE, SEED = 1 } = process.env, seed = Number(SEED), course = new URL('../../../../docs/course/', import.meta.url);
new Function(readFileSync(`${SITE}/wasm_exec.js`, 'utf8'))();
const program = await WebAssembly.compile(gunzipSync(readFileSync(`${SITE}/${readdirSync(SITE).find(name => name.endsWith('.gz'))}`)));

const SECOND = 1e6, LONGEST = 600 * SECOND;
const load = name => import(pathToFileURL(`${SITE}/${name}`));

async function start(setup, runSeed = seed) {
  const run = await Run.start(program, { seed: runSeed, setup, inputs: [] });
  run.advance(LONGEST, () => run.replies.has(0));
  assert.equal(run.failure ?? run.replies.get(0).answer, '');
  return run;
}

for (const ledger of ['crdt', 'raft']) {
  test(`a scenario repeats a run of ${ledger}, however the time is divided (SEED=${seed})`, async () => {
    const run = await start({ ledger });
    let longest = 0;
    const pass = time => { // in steps of many lengths, as a page does
      for (const end = run.now + time; run.now < end;) run.advance(run.now + 1 + (longest += 7919) % 30_000);
    };
    const type = (node, line) => run.add({ kind: 'command', node, line });
    for (const kind of ['lose', 'hold']) {
      type('gary', `gate 1 enter ${kind}`);
      run.advance(run.now + 1000);
      assert.ok(run.messages.size > 0, 'a message is on its way');
      run.add({ kind, messages: [...run.messages.keys()] });
      pass(SECOND / 3);
    }
    for (const line of ['partition larry | gary harry', 'track_entry B 1', 'heal', 'kill-node larry', 'restart larry', 'verdict']) {
      type('harry', line);
      pass(2 * SECOND);
    }
    const repeat = async (inputs, runSeed) => {
      const again = await Run.start(program, { seed: runSeed, setup: { ledger }, inputs });
      again.advance(run.now);
      return again;
    };
    const same = await repeat(run.inputs, seed);
    assert.deepEqual(same.events, run.events);
    assert.equal(same.digest, run.digest);
    assert.notEqual((await repeat(run.inputs.slice(0, 1), seed + 1)).events[0].life, run.events[0].life);
  });
}

const FREE_PLAY = { spaces: 6, spreadsGates: true, vehicles: ['TAXI', 'VAN'] };

/** Adds a measurement to a run, and returns what the comparison takes from it. */
function measure(run) {
  const number = run.add({ kind: 'measure' });
  run.advance(LONGEST, () => run.replies.has(number));
  const commands = run.inputs.slice(0, -1).map((input, i) => ({ ...input, reply: run.replies.get(i + 1) }));
  return { ...run.replies.get(number), commands };
}

test(`the suggestions overfill the lot, and lead to the course (SEED=${seed})`, async () => {
  const [{ advise }, { describeDifference }, { History }] = await Promise.all(['advice.js', 'difference.js', 'page/history.js'].map(load));
  const run = await start(FREE_PLAY), history = new History(), labels = [];
  let difference;
  while (labels.length < 20 && labels.at(-1) !== 'Take the course') {
    run.advance(run.now + 2 * SECOND);
    for (const event of run.events.splice(0)) if (event.kind !== 'reply') history.add(event);
    const { label, node, line, compares } = advise(history, run.inputs, !!difference);
    labels.push(label);
    if (line) run.add({ kind: 'command', node, line });
    if (!compares) continue;
    const raft = await Run.start(program, { seed, setup: { ...FREE_PLAY, ledger: 'raft' }, inputs: run.inputs });
    raft.advance(run.now);
    difference = describeDifference(measure(run), measure(raft));
  }
  assert.deepEqual([...new Set(labels)], [
    'Let a vehicle in', 'Cut larry off', 'Let a vehicle in at larry', 'Let a vehicle in at gary', 'Heal the network',
    'Compare with Raft', 'Kill larry', 'Start larry again', 'Start mary', 'Take the course',
  ]);
  assert.deepEqual([...run.replies.values()].filter(reply => !reply.ok), []);
  assert.equal(difference.sentence,
    'Raft did not confirm 2 entries or exits that the CRDT carried out; the CRDT had 1 vehicle too many, and Raft never overfilled the lot.');
  assert.equal(difference.example.node, 'larry');
});

test(`without a fault, the ledgers differ only in their speed (SEED=${seed})`, async () => {
  const { describeDifference } = await load('difference.js'), results = [];
  for (const ledger of ['crdt', 'raft']) {
    const run = await start({ ...FREE_PLAY, ledger });
    run.add({ kind: 'command', node: 'gary', line: 'track_entry A 1' });
    results.push(measure(run));
  }
  assert.match(describeDifference(...results).sentence,
    /^The same commands succeeded with both; the slowest answers took .* and \d+ms with Raft\.$/);
});

test(`the summary counts what the table counts, also after all nodes have died (SEED=${seed})`, async () => {
  const { describeDifference } = await load('difference.js'), results = [];
  for (const ledger of ['crdt', 'raft']) {
    const run = await start({ ...FREE_PLAY, ledger, hasDisks: ledger === 'raft' });
    const commands = [['gary', 'track_entry A 1'], ['larry', 'kill-node'], ['gary', 'kill-node'], ['harry', 'set spaces 9'], ['harry', 'kill-node']];
    for (const [node, line] of commands) {
      run.add({ kind: 'command', node, line });
      run.advance(run.now + 5 * SECOND);
    }
    results.push(measure(run));
  }
  const { sentence, example } = describeDifference(...results);
  assert.equal(sentence, 'The same entries and exits succeeded with both; the CRDT lost 4 confirmed changes, and Raft lost nothing.');
  assert.equal(example.line, 'set spaces 9');
});

// Users keep links. A file links.json has links that the site of a release has made. Beside each link it has the lesson
// that the link has opened, or the outcome of each command and the lot that the last command, read, has shown.
const { adapt, decode } = await load('link.js'), releases = new URL('releases/', import.meta.url);
const RETITLED = { '10. Consensus: the same session under Raft': '10. Consensus: one log under Raft' };
for (const release of readdirSync(releases)) {
  const file = new URL(`${release}/links.json`, releases);
  if (!existsSync(file)) continue;
  JSON.parse(readFileSync(file, 'utf8')).forEach(({ link, lesson, commands, lot }, i) => test(`link ${i + 1} of ${release}`, async () => {
    const [page, hash] = link.split(/(?=#)/);
    // Right after a release, the site still has the link's version, so force a mismatch.
    const { scenario, note } = adapt({ ...await decode(hash), version: release }, 'link');
    const run = await Run.start(program, scenario);
    assert.ok(existsSync(`${SITE}/${page.split('?')[0]}`), `the site has ${page}`);
    assert.match(note, lesson ? /starts over/ : /commands were replayed/);
    run.advance(scenario.until ?? 5 * SECOND);
    assert.equal(run.failure ?? run.replies.get(0).answer, '');
    const { session, shown } = run.events.findLast(event => event.slide)?.slide ?? {};
    if (lesson) return assert.deepEqual([session, shown], [RETITLED[lesson] ?? lesson, 1]);
    run.advance(LONGEST, () => run.replies.has(run.inputs.length));
    const outcomes = run.inputs.map(({ node, line }, k) => line && `${node}> ${line}: ${run.replies.get(k + 1)?.ok ? 'ok' : 'error'}`);
    assert.deepEqual(outcomes.filter(Boolean), commands);
    const { answer } = run.replies.get(run.inputs.length);
    for (const words of lot) assert.ok(answer.includes(words), `${words} is missing in\n${answer}`);
  }));
}

readdirSync(course).filter(name => /^\d/.test(name)).forEach((_, i) => {
  const lesson = i + 1, slideOf = run => run.events.findLast(event => event.slide)?.slide ?? {};

  test(`lesson ${lesson} plays to its end (SEED=${seed})`, async () => {
    const run = await start({ lesson });
    for (let played = 0; !slideOf(run).outcome && run.now < LONGEST;) {
      run.advance(LONGEST, () => slideOf(run).outcome || slideOf(run).waits && slideOf(run).number > played);
      run.advance(run.now + SECOND / 4); // the reader needs some time
      run.add({ kind: 'next', slide: played = slideOf(run).number });
    }
    assert.deepEqual(run.events.map(event => event.slide?.last?.failure).filter(Boolean), []);
    assert.match(slideOf(run).outcome, /^The lesson is over\./);
  });

  test(`lesson ${lesson} opens at its last heading (SEED=${seed})`, async () => {
    const first = await start({ lesson });
    first.advance(LONGEST, () => slideOf(first).waits);
    const [, slide, heading] = /value="(\d+)">([^<]*)<\/button>$/.exec(slideOf(first).headings);
    const run = await start({ lesson, slide: Number(slide) });
    run.advance(run.now + SECOND);
    assert.deepEqual([slideOf(run).heading, slideOf(run).waits], [heading, true], slideOf(run).last?.answer);
  });
});
