// The picture of the logs explains what real nodes do under Raft. See pictures.test.mjs for the variables.
import assert from 'node:assert/strict';
import test from 'node:test';
import { Picture, find } from './picture.mjs';

const { SEED = 1 } = process.env;

async function start(hasDisks = true) {
  const p = await Picture.start({ ledger: 'raft', hasDisks }, Number(SEED)), history = p.chosen.get('consensus');
  p.wait(1);
  const notes = label => history.marks.filter(mark => mark.label === label);
  return { p, history, notes, timers: history.subject.timers, headline: () => Object.values(history.headlines.at(1e9)).join(' ') };
}

test(`an isolated leader's followers time out when their timers say so (SEED=${SEED})`, async () => {
  const { p, history, notes, timers, headline } = await start(), before = timers.get('gary').length;
  p.wait(1);
  assert.equal(timers.get('gary').length - before, 10, 'each heartbeat resets the timer');
  p.ask('larry', 'isolate larry');
  p.wait(.2);
  const due = node => timers.get(node).at(-1).due, promised = { gary: due('gary'), harry: due('harry') };
  p.wait(5);
  assert.deepEqual(notes('timed out').map(note => note.node).sort(), ['gary', 'harry']);
  for (const { node } of notes('timed out')) {
    const next = timers.get(node).find(timer => timer.due > promised[node]);
    assert.ok(Math.abs(next.at - promised[node]) < 3, `${node} gave up at ${next.at}, not ${promised[node]}`);
  }
  assert.match(headline(), /is the leader.*election timeout expired/);
  const { attempts } = timers.get('larry').at(-1), { activeAt } = p.run;
  p.wait(2);
  assert.ok(timers.get('larry').at(-1).attempts >= attempts + 3, 'larry keeps asking');
  assert.equal(history.node('larry').now.group.term, 2, 'pre-votes start no term');
  assert.equal(p.run.activeAt, activeAt, 'timers let an idle run rest');
});

test(`a kill starts the election early (SEED=${SEED})`, async () => {
  const { p, notes, headline } = await start();
  p.ask('gary', 'kill-node larry');
  p.wait(2);
  assert.deepEqual([notes('disconnected').length, notes('timed out').length], [2, 0]);
  assert.match(headline(), /is the leader.*lost its connection to larry/);
});

test(`a pre-vote fails while the others hear the leader (SEED=${SEED})`, async () => {
  const { p, notes, headline } = await start();
  p.ask('larry', 'link larry>gary delay 1s');
  p.wait(1.5);
  assert.deepEqual(notes('has a leader').map(note => note.node), ['harry']);
  assert.match(headline(), /gary heard from larry and stopped asking/);
});

for (const fault of ['link larry>gary cut', 'link larry>gary delay 1s', 'pause gary 9s']) {
  test(`at full speed, there is time to read about ${fault} (SEED=${SEED})`, async () => {
    const { p, history: { headlines, scale, allFaults } } = await start();
    p.ask('larry', fault);
    p.wait(7);
    const after = (ms, isFullSpeed) => headlines.at(scale.position(scale.time(allFaults[0].from) + ms), true, isFullSpeed).what;
    assert.equal(after(1500, true), after(100, true));
    assert.match(after(1500, false), /timeout expired|stopped asking/);
    assert.equal(after(6000, true), after(6000, false));
  });
}

test(`the commit of a refused request doesn't hide the refusal (SEED=${SEED})`, async () => {
  const { p, headline } = await start();
  p.ask('larry', 'track_entry VAN 1');
  for (const [spaces, want] of [[1, /turned BUS away/], [2, /committed entry \d+: BUS/]]) {
    p.ask('larry', `set spaces ${spaces}`);
    p.ask('larry', 'track_entry BUS 1');
    p.wait(1);
    assert.match(headline(), want);
  }
});

test(`the point where two logs diverge stays in view (SEED=${SEED})`, async () => {
  const { p, history } = await start(), cells = node => find(history.subject.card(node, Infinity), 'cell');
  p.ask('larry', 'isolate larry');
  p.ask('larry', 'track_entry LATE 1');
  for (let i = 0; i < 12; i++) p.ask('gary', `track_entry A${i} 1`);
  const [short, long] = [cells('larry'), cells('gary')];
  assert.deepEqual(short[0], long[0]);
  assert.deepEqual([short[1], long[1]], [[long[1][0], 'LATE', 'term 2'], [short[1][0], 'no-op', 'term 3']]);
  assert.deepEqual([short[7], long[7][1]], [[], 'A11']);
});

for (const hasDisks of [false, true]) {
  test(`two of three nodes restart ${hasDisks ? 'with' : 'without'} disks (SEED=${SEED})`, async () => {
    const { p, headline } = await start(hasDisks);
    // The cut makes harry leaderless before it learns of the deaths.
    for (const line of ['isolate harry', 'kill-node larry', 'kill-node gary', 'heal', 'restart larry', 'restart gary']) {
      p.ask('harry', line);
      p.wait(3);
    }
    const words = text => text.toLowerCase().match(/[\w-]+/g).join(' ');
    if (hasDisks) assert.doesNotMatch(headline(), /has lost its majority/);
    else assert.equal(words(headline()), words(p.ask('harry', 'read').replace('read', 'harry> $&').replace('FILE', "$& in harry's terminal")));
  });
}

/** Types commands such as "larry> heal", and lets the cluster settle after each. */
function play(p, ...lines) {
  for (const line of lines) {
    p.ask(...line.split(/> (.*)/));
    p.wait(2);
  }
}

for (const ledger of ['raft', 'crdt']) {
  test(`under ${ledger}, an arrow on a slow link starts when its message was sent (SEED=${SEED})`, async () => {
    const p = await Picture.start({ ledger }, Number(SEED));
    p.wait(1);
    for (const node of ['larry', 'gary']) p.ask(node, `link ${node}>harry delay 300ms jitter 20ms`);
    const since = p.run.time;
    play(p, 'larry> track_entry SLOW 1');
    for (const { arrows, scale, subject, changes } of p.chosen.values()) {
      const slow = arrows.filter(a => a.to === 'harry' && scale.time(a.x) > since && changes.get(a.dots[0])?.plate);
      const durations = slow.map(({ start, x }) => scale.time(x) - scale.time(start));
      assert.ok(slow.length && durations.every(ms => ms > 200), `the arrows of "${subject.name}" take ${durations} ms`);
    }
  });
}

for (const hasDisks of [false, true]) {
  test(`a rejected append and its retry show their fields, ${hasDisks ? 'with' : 'without'} disks (SEED=${SEED})`, async () => {
    const { p, history, headline } = await start(hasDisks), commitOf = node => Number(/commit +(\d+)/.exec(p.ask(node, 'status'))[1]);
    play(p, 'larry> isolate harry', 'larry> track_entry A 1', 'larry> track_entry B 1', 'gary> kill-node larry');
    const [short, long] = ['harry', 'gary'].map(commitOf), known = history.arrows.length;
    play(p, 'gary> heal');
    const shown = new Set(history.arrows.slice(known).map(arrow => arrow.fields?.replace(/\s+/g, ' ')));
    const append = (previous, entries) =>
      `AppendEntries term=3 leaderId=gary prevLogIndex=${previous} prevLogTerm=2 entries=[${entries}] leaderCommit=${long}`;
    assert.deepEqual([...shown].filter(text => !text?.includes('pre-vote')).slice(0, 5), [
      `RequestVote term=3 candidateId=gary lastLogIndex=${long} lastLogTerm=2`,
      'RequestVote reply term=3 voteGranted=true',
      append(long, long + 1),
      'AppendEntries reply term=3 success=false',
      append(short, `${short + 1}–${long + 1}`),
    ]);
    assert.match(headline(), new RegExp(`repaired harry’s log.*it had no entry ${long}\\. The logs matched at ${short}`));
    assert.match(history.arrows.findLast(arrow => arrow.indexes).text[1], new RegExp(`its entry ${short} .* gary has the same entry`));
    assert.equal(history.subject.hasCard(history.node('larry').now), hasDisks, 'only a disk keeps the log of a dead node');
    p.check();
  });
}

test(`a rejected duplicate doesn't undo the repair (SEED=${SEED})`, async () => {
  const { p, history, headline } = await start();
  play(p, 'larry> start mary', 'larry> start terry');
  play(p, 'larry> isolate harry', 'larry> track_entry A 1', 'gary> kill-node larry', 'gary> heal');
  assert.match(headline(), /repaired harry’s log/);
  assert.equal(history.arrows.filter(arrow => arrow.label === 'rejected').length, 1);
});

for (const actions of [['hold', 'release'], ['lose']]) {
  test(`a commit that queues behind an append leaves after it: ${actions} (SEED=${SEED})`, async () => {
    const { p, history } = await start();
    p.run.add({ kind: 'command', node: 'larry', line: 'track_entry X 1' });
    p.wait(.001);
    const { id } = [...p.run.messages.values()].find(m => m.to === 'harry' && m.what === 'log entries');
    for (const kind of actions) {
      p.run.add({ kind, messages: [id] });
      p.wait(.3);
    }
    p.check();
    assert.match(history.arrows.findLast(arrow => arrow.to === 'harry' && arrow.isLogged).fields, /^AppendEntries/);
  });
}

test(`an append is rejected because the terms differ (SEED=${SEED})`, async () => {
  const { p, history } = await start();
  play(p, ...[1, 2, 3, 4].map(gate => `larry> gate ${gate} move harry`)); // so that no claims lengthen the new leader's log
  p.ask('larry', 'isolate larry');
  play(p, 'larry> track_entry LATE 1');
  play(p, `gary> kill-node ${history.node('gary').now.group.leader}`, 'larry> heal');
  assert.match(history.arrows.findLast(arrow => arrow.label === 'rejected').text[1], /from term 3 first, but its own was from term 2/);
  const { text: [, why], indexes: [first] } = history.arrows.findLast(arrow => arrow.indexes);
  assert.match(why, new RegExp(`\\(term 2\\) could match.* is from term 3, so it went back to ${first - 1}, its last entry from term 2`));
});

test(`a phone's cards keep the headline's entry in view (SEED=${SEED})`, async () => {
  const { p, history, headline } = await start();
  p.ask('larry', 'isolate larry');
  play(p, 'larry> track_entry LATE 1');
  for (let i = 0; i < 12; i++) p.ask('gary', `track_entry A${i} 1`);
  play(p, 'gary> heal');
  const [, index] = /dropped the request for LATE.*index (\d+)/.exec(headline());
  for (const node of p.names) {
    const card = history.subject.card(node, Infinity, { width: 240, small: true, topic: history.headlines.choose(1e9).item });
    assert.deepEqual([find(card, 'topic'), find(card, 'current')], [[[index, 'no-op', 't3']], [['term 3']]], node);
    assert.equal(find(card, 'caption')[0][0], `committed up to ${find(card, 'cell').at(-1)[0]}`);
  }
});
