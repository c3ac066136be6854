import test from 'node:test';
import { NodeHistory } from '../nodehistory.js';
import { describeWay } from '../spread.js';
import { TimeScale } from '../timescale.js';
import { count, describeCut, duration, gateList, gateNames, nodeNames } from '../words.js';
import { Cluster, START, equal, random, seed } from './cluster.js';

test('time scale: a position never changes, and time turns it back', () => {
  const scale = new TimeScale(), next = random(7), placed = [];
  // Often there are more events in a second than the scale has room for.
  for (let time = START, i = 0; i < 2000; i++, time += i % 400 < 300 ? next(100) / 50 : next(5000)) {
    if (next(4)) scale.mark(time);
    placed.push([time, scale.place(time)]);
  }
  placed.forEach(([time, position], i) => {
    equal(scale.position(time), position, `position ${i}`);
    if (i && position < placed[i - 1][1]) throw new Error(`position ${i} is before the one of an earlier moment`);
  });
  const [time, position] = placed[1500];
  scale.forgetBefore(position);
  equal([scale.position(time), scale.position(placed[1800][0])], [position, placed[1800][1]], 'positions after forgetting');
});

test('node: its vehicles at any past position are those of a plain replay', () => {
  const next = random(seed), node = new NodeHistory('larry', 0), states = [[]];
  for (let i = 1; i <= 700; i++) {
    const now = states.at(-1), gone = now.filter(() => !next(4)), vehicle = { dot: 'a:' + i };
    node.changeVehicles(i, [vehicle], gone);
    states.push([...now.filter(dot => !gone.includes(dot)), vehicle.dot]);
  }
  const check = from => {
    for (let i = 0; i < 300; i++) {
      const x = from + next(states.length - from);
      equal(node.vehicles(x).map(vehicle => vehicle.dot), states[x], `position ${x}`);
    }
  };
  check(0);
  node.forgetBefore(400);
  check(400);
});

test('history: a past moment shows what was recorded', () => {
  const c = new Cluster(['larry', 'gary']), first = c.enter('larry', 'A'), between = c.history.scale.position(c.at);
  c.receive('gary', [first, c.enter('larry', 'B')]);
  equal(c.plates('gary', between), [], 'gary before the message');
  equal(c.plates('larry', between), ['A'], 'larry before the second vehicle');
  equal(c.plates('gary'), ['A', 'B'], 'gary after one message with two changes');
});

test('history: a partial snapshot replaces only its nodes', () => {
  const c = new Cluster(['larry', 'gary']);
  c.enter('larry', 'A');
  const vehicle = { dot: 'larry/1:9', plate: 'Z', gate: 1, node: 'larry', at: c.at };
  c.add({ kind: 'snapshot', part: true, nodes: [{ name: 'gary', state: 'up', digest: 'x', taken: 1, spaces: 4, gates: [], sees: [] }], lots: { x: [vehicle] } });
  equal([c.plates('larry'), c.plates('gary'), c.history.gaps.length], [['A'], ['Z'], 0], 'plates and gaps');
});

test('history: nodes with the same vehicles have the same colour, whoever runs the gates', () => {
  const c = new Cluster(['larry', 'gary']), { history } = c, now = name => history.node(name).now;
  const claim = (node, digest, content, gates) => {
    c.add({ kind: 'change', node, by: 'own', made: [{ dot: `${node}/1:${digest}`, what: 'claim', gate: 1, supersedes: [] }], digest, content, taken: 0, spaces: 4 });
    c.add({ kind: 'gate', node, gates, on: true, why: '' });
  };
  claim('larry', 'd1', 'empty/4', [1]);
  claim('gary', 'd2', 'empty/4', [1, 2]);
  equal([now('larry').colour, history.agreements.at(-1).equal], [now('gary').colour, true], 'colour, and whether the lots are equal');
  equal(history.headlines.sentences.compareLots([now('larry'), now('gary')]), 'Same vehicles, different gates: gate 1 runs on more than one node.', 'the comparison');
  equal(history.headlines.sentences.agreement(history.agreements.at(-1), history.scale.position(c.at))[0], 'Same vehicles, different gates: gate 1 runs on more than one node.', 'the explanation of =');
  claim('gary', 'd3', 'empty/5', [3]);
  equal([now('larry').colour === now('gary').colour, history.agreements.at(-1).equal], [false, false], 'after gary has another number of spaces');
});

test('headline: it names the nodes of each gate that runs twice', () => {
  const c = new Cluster(['larry', 'gary', 'harry', 'moe', 'curly']), { headlines } = c.history;
  const run = (node, gates, on = true) => {
    const { what, more } = headlines.at(c.add({ kind: 'gate', node, gates, on, why: on ? 'new gate' : '' }));
    return [what, more];
  };
  run('larry', [1, 2, 3, 4]);
  const reason = 'The lot has more gates now.';
  equal(run('gary', [1]), ['Gate 1 runs on two nodes at once: gary and larry.', reason], 'one gate');
  equal(run('gary', [3]), ['Gates 1 and 3 run on two nodes at once: gary and larry.', reason], 'two gates');
  equal(run('harry', [2, 4]), ['Gates 1, 2, 3 and 4 run on two nodes at once.', 'gary and larry run gates 1 and 3; harry and larry run gates 2 and 4.'], 'two pairs of nodes');
  equal(run('moe', [1]), ['Gates 1, 2, 3 and 4 run on several nodes at once.', 'moe, gary and larry run gate 1; harry and larry run gates 2 and 4; gary and larry run gate 3.'], 'a gate on three nodes');
  equal(run('curly', [4]), ['4 gates run on several nodes at once.', reason], 'too many groups for a headline');
  equal(run('larry', [1, 2, 3, 4], false), ['Gates 1 and 4 run on two nodes at once.', 'moe and gary run gate 1; curly and harry run gate 4.'], 'after larry has stopped its gates');
});

test('headline: a node believes that another one has failed only while it does not see it', () => {
  const c = new Cluster(['larry', 'gary']), take = gate => c.history.headlines.at(c.add({ kind: 'gate', node: 'gary', gates: [gate], on: true, why: 'larry failed', after: 2000 })).more;
  c.add({ kind: 'fault', id: '1', on: true, what: 'loss 10%' });
  equal(take(1), 'Both nodes have the same lot.', 'gary sees larry');
  c.add({ kind: 'member', node: 'gary', of: 'larry', turn: 'failed' });
  equal(take(2), 'gary believes that larry has failed. larry did not answer in time.', 'gary does not see larry');
});

test('headline: what a node believes while pause cuts it off is no news', () => {
  const c = new Cluster(['larry', 'gary']);
  c.add({ kind: 'fault', id: '1', on: true, what: 'pause larry 5s', effects: { pauses: 'larry' }, cut: ['larry>gary', 'gary>larry'] });
  c.add({ kind: 'member', node: 'gary', of: 'larry', turn: 'failed', after: 5000 });
  const x = c.add({ kind: 'member', node: 'larry', of: 'gary', turn: 'failed', after: 5000 });
  equal(c.history.headlines.at(x).what, 'gary believes that larry has failed.', 'the headline');
});

test('history: changes that were only counted add up', () => {
  const c = new Cluster(['larry']), fold = dots => c.add({ kind: 'change', node: 'larry', dots, entries: 1, exits: 1, digest: 'x', taken: 3, spaces: 4, after: 20 });
  fold(['larry/1:1-100']);
  const x = fold(['larry/1:101-200', 'gary/1:7']);
  equal(c.history.bursts.map(b => [b.counts, b.to]), [[[100, 201], x]], 'bursts');
});

test('history: memory is bounded, and the state before the oldest event stays right', () => {
  const c = new Cluster(['larry', 'gary'], { spaces: 100 }), kept = c.enter('larry', 'KEPT');
  c.receive('gary', [kept]);
  for (let i = 0; i < 60_000; i++) c.add({ kind: 'refused', node: 'gary', plate: 'X', gate: 1, why: 'full' });
  const { events, marks, scale } = c.history;
  if (Math.max(events.length, marks.length) > 55_000) throw new Error(`${events.length} events and ${marks.length} marks`);
  equal(c.plates('gary', scale.start + 1), ['KEPT'], 'the oldest moment');
});

test('arrows: only messages whose sender the events prove', () => {
  const c = new Cluster(['larry', 'gary', 'harry']), arrows = () => c.history.arrows.map(a => `${a.from}>${a.to}`);
  c.receive('gary', [c.enter('larry', 'A')], { sent: c.at });
  equal(arrows(), ['larry>gary'], 'a message with its time');
  c.add({ kind: 'fault', id: '1', on: true, what: 'link', cut: ['larry>gary'] });
  const change = c.enter('larry', 'B');
  c.receive('harry', [change], { sent: c.at });
  c.receive('gary', [change]);
  equal(arrows().at(-1), 'harry>gary', 'only harry could pass the change on');
  const again = c.enter('larry', 'C');
  c.heal();
  c.receive('harry', [again], { sent: c.at });
  c.receive('gary', [again]);
  equal(arrows().at(-1), 'larry>harry', 'larry or harry has sent the change to gary');
  for (const a of c.history.arrows) if (a.start > a.x) throw new Error('an arrow ends before it starts');
});

test('history: the past has marks and colours, but no arrows', () => {
  for (const group of [undefined, { leader: 'larry', voters: ['larry', 'gary'] }]) { // without and with a replicated log
    const c = new Cluster(['larry', 'gary']), { history } = c, at = (kind, node) => ({ kind, node, content: 'A/4', taken: 1, spaces: 4, made: [a], dots: [a.dot] });
    const a = { dot: 'larry/1:1', what: 'entry', plate: 'A', gate: 1, at: c.at, supersedes: [] };
    for (const node of history.nodes.values()) node.now.group = group;
    c.add(at('change', 'larry'));
    c.add(at('merge', 'gary'));
    for (const turn of ['died', 'died']) c.add({ kind: 'life', node: 'gary', turn }); // its history and the server report it
    equal([history.marks.map(mark => mark.what), history.arrows.length, history.lives.length], [['entry', 'merge'], 0, 1], 'marks, arrows and deaths');
    equal(new Set(['larry', 'gary'].map(name => history.node(name).now.colour)).size, 1, 'colours');
    const between = (history.marks[0].x + history.marks[1].x) / 2;
    equal(history.node('larry').at(between).digest, '', 'the digest, which the lots print');
    equal(history.headlines.sentences.mark(history.marks[1], Infinity), ['gary learned of A.', 'No page was open at the time, so the sender is unknown.'], 'the explanation');
    c.add({ kind: 'snapshot', part: true, nodes: [{ name: 'larry', state: 'up', digest: 'd9', content: 'A/4', taken: 1, spaces: 4, gates: [], sees: [] }], lots: {} });
    equal(history.node('larry').now.colour, history.marks[0].colour, 'the colour of the present');
  }
});

test('headline: the page of a node that was always alone says what to do next', () => {
  const c = new Cluster(['larry']), headline = () => c.history.headlines.at(Infinity).more;
  c.add({ kind: 'gate', node: 'larry', gates: [1], on: true });
  equal(headline(), 'Start a second node to see what they tell each other.', 'the headline while larry is alone');
  c.add({ kind: 'slide', slide: {} });
  equal(headline(), '', 'the headline while a session plays');
  c.add({ kind: 'life', node: 'gary', turn: 'started', life: 'gary/1', spaces: 4, after: 2000 });
  equal(headline(), 'Each keeps its own list of vehicles.', 'the headline after gary has started');
});

test('gates: the last node that ran a gate hands it over', () => {
  const c = new Cluster(['larry', 'gary']);
  c.add({ kind: 'gate', node: 'larry', gates: [1, 2], on: true });
  c.add({ kind: 'life', node: 'larry', turn: 'silent' });
  c.add({ kind: 'gate', node: 'gary', gates: [2, 1], on: true });
  equal(c.history.moves.map(({ from, to, gates }) => [from, to, gates]), [['larry', 'gary', [1, 2]]], 'moves');
});

test('log: an election shows who asked, who voted, and who leads', () => {
  const c = new Cluster(['larry', 'gary', 'harry']), arrows = () => c.history.arrows.map(a => `${a.from} ${a.message} ${a.to}`);
  for (const name of c.names) c.report(name, { leader: 'larry' });
  c.add({ kind: 'life', node: 'larry', turn: 'died' });
  c.report('gary', { leader: '', vote: 'gary', term: 2 });
  c.report('harry', { leader: '', vote: 'gary', term: 2 });
  equal(arrows(), ['gary question harry'], 'the message to harry, and none to larry');
  const x = c.report('gary', { leader: 'gary', votes: ['harry'] });
  equal(arrows().slice(1), ['harry vote gary'], 'the vote');
  equal(c.history.consensus.leaderships.map(r => [r.node, r.term, r.to === Infinity]), [['larry', 1, false], ['gary', 2, true]], 'leaders');
  equal(c.history.headlines.at(x), { what: 'gary is the leader.', more: 'harry voted for gary in term 2.' }, 'headline');
});

test('log: an entry waits until a majority has it, or a new leader replaces it', () => {
  const c = new Cluster(['larry', 'gary']), { history } = c, outcomes = () => history.consensus.entries.map(e => `${e.node} ${e.index} ${e.outcome}`);
  const entry = (index, plate) => ({ index, term: 1, from: 'larry', wants: [{ what: 'entry', plate, gate: 1 }], count: 1 });
  for (const name of c.names) c.report(name, { leader: 'larry' });
  for (const name of c.names) c.report(name, { log: [entry(5, 'A')] });
  const change = c.enter('larry', 'A');
  c.report('larry', { log: [] });
  c.receive('gary', [change], { lane: 'log' });
  c.report('gary', { log: [] });
  equal(outcomes(), ['larry 5 committed', 'gary 5 committed'], 'with a majority');
  equal(history.arrows.map(a => [a.from, a.to, a.message ?? 'committed', a.dots]), [['larry', 'gary', 'entry', [change.dot]], ['larry', 'gary', 'committed', [change.dot]]], 'messages');

  c.report('larry', { log: [entry(6, 'B')] });
  c.report('larry', { term: 2, leader: 'gary' });
  const x = c.report('larry', { log: [], replaced: [entry(6, 'B')] });
  equal([outcomes().at(-1), history.headlines.at(x).what], ['larry 6 replaced', 'larry dropped the request for B.'], 'without a majority');
});

test('log: a snapshot shows no votes, because it does not say when they were given', () => {
  const c = new Cluster(['larry']), group = { term: 3, leader: 'larry', vote: 'larry', votes: ['gary'], voters: ['larry', 'gary'], learners: [], log: [], replaced: [] };
  c.add({ kind: 'snapshot', part: true, nodes: [{ name: 'larry', state: 'up', digest: 'd0', taken: 0, spaces: 4, gates: [], sees: [], group }], lots: { d0: [] } });
  c.report('larry', {});
  equal([c.history.marks.length, c.history.arrows.length, c.history.consensus.leaderships.length], [0, 0, 1], 'marks, arrows and leaders');
});

test('gap: nothing stays that ended while the page missed events', () => {
  const c = new Cluster(['larry', 'gary', 'harry']), { history } = c;
  const node = (name, more) => ({ name, life: name + '/1', state: 'up', digest: 'd0', spaces: 4, taken: 0, gates: [], sees: [], ...more });
  const faults = () => [...history.faults].map(([id, fault]) => [id, [...fault.cut].join()].join(' '));
  const group = { term: 1, leader: 'larry', vote: '', votes: [], voters: c.names, learners: [], log: [{ index: 1, term: 1, from: 'larry', wants: [], count: 0 }], replaced: [] };
  const open = list => list.filter(period => period.to === Infinity).length;
  for (let i = 1; i <= 2; i++) {
    const fault = (id, ...cut) => c.add({ kind: 'fault', id: id + i, on: true, what: id, cut });
    fault('ended', 'larry>gary');
    fault('smaller', 'larry>gary', 'gary>larry');
    fault('same', 'gary>harry');
    c.report('larry', group);
    c.report('gary', group);
    equal([open(history.consensus.leaderships), open(history.consensus.entries)], [1, 2], 'leaders and waiting entries before the gap');
    const x = c.add({
      kind: 'snapshot', nodes: [node('larry', { state: 'dead', group }), node('gary', { life: 'gary/' + (i + 1), group: { ...group, leader: '', log: [] } })], lots: {},
      faults: [{ id: 'smaller' + i, cut: ['gary>larry'] }, { id: 'same' + i, cut: ['gary>harry'] }, { id: 'new' + i, cut: null }, { id: 'pause' + i, cut: null, pauses: 'harry' }],
    });
    equal(faults(), [`same${i} gary>harry`, `smaller${i} gary>larry`, `new${i} `], 'faults');
    equal(open(history.allFaults), 3, 'faults that the diagram draws to the right edge');
    equal(['larry', 'gary', 'harry'].map(name => history.node(name).now.state), ['dead', 'up', 'paused'], 'states');
    equal([open(history.consensus.leaderships), open(history.consensus.entries), history.gaps.length], [0, 0, i], 'leaders, waiting entries and gaps');
    equal(history.consensus.entries.map(e => e.outcome), Array(2 * i).fill(''), 'outcomes that nobody knows');
    equal(history.headlines.at(x).what, 'This page has missed some events.', 'headline');
    c.add({ kind: 'snapshot', nodes: c.names.map(name => node(name)), lots: {}, faults: [] });
    equal([faults(), open(history.allFaults)], [[], 0], 'faults after the next gap');
    history.gaps.pop();
  }
});

test('gap: a part of a snapshot ends no fault, and no dead node leads', () => {
  const c = new Cluster(['larry', 'gary']), { history } = c;
  c.cut(['larry'], ['gary']);
  const group = { term: 1, leader: 'gary', vote: '', votes: [], voters: [], learners: [], log: [], replaced: [] };
  c.add({ kind: 'snapshot', part: true, nodes: [{ name: 'gary', state: 'dead', digest: '', gates: [], group }] });
  equal([history.faults.size, history.gaps.length, history.consensus.leaderships.length, history.node('larry').now.state], [1, 0, 0, 'up'], 'faults, gaps, leaders and the other node');
});

test('history: a node that ended long ago disappears, and questions about it do not bring it back', () => {
  const c = new Cluster(['larry', 'gary', 'harry', 'barry']), { history } = c, change = c.enter('gary', 'A');
  for (const name of ['larry', 'harry', 'barry']) c.receive(name, [change], { sent: c.at });
  c.add({ kind: 'life', node: 'gary', turn: 'died' });
  c.add({ kind: 'life', node: 'harry', turn: 'silent' });
  c.add({ kind: 'life', node: 'barry', turn: 'paused' });
  for (let i = 0; i < 3; i++) c.enter('larry', 'B' + i);
  history.forgetBefore(c.history.scale.position(c.at));
  equal(history.names, ['larry', 'barry'], 'nodes');
  describeWay(history, history.changes.get(change.dot), Infinity);
  history.headlines.at(Infinity);
  c.add({ kind: 'member', node: 'larry', of: 'gary', turn: 'failed' });
  equal(history.names, ['larry', 'barry'], 'nodes after questions about the others');
  c.add({ kind: 'life', node: 'gary', turn: 'started', life: 'gary/2', spaces: 4 });
  equal(history.names, ['larry', 'barry', 'gary'], 'nodes after one of them has come back');
});

test('history: forgetting leaves nothing of the time before', () => {
  const c = new Cluster(['larry', 'gary']), { history } = c;
  const live = () => {
    const change = c.enter('larry', 'A'), group = { leader: 'larry', vote: 'larry', log: [{ index: c.changes, term: 1, from: 'larry', wants: [{ what: 'entry', plate: 'A' }], count: 1 }] };
    c.receive('gary', [change], { sent: c.at });
    c.add({ kind: 'lost', node: 'larry', to: 'gary', dots: [change.dot], fault: '1' });
    c.cut(['larry'], ['gary']);
    c.heal();
    c.leave('gary', change);
    c.receive('larry', [c.leave('gary', change)]);
    for (const [from, to] of [['larry', 'gary'], ['gary', 'larry']]) {
      c.add({ kind: 'gate', node: to, gates: [1], on: true, why: 'new gate' });
      c.add({ kind: 'gate', node: to, gates: [1], on: false, why: 'moved by ' + from });
    }
    c.add({ kind: 'command', node: 'larry', line: 'read', ok: true, answer: '' });
    c.add({ kind: 'verdict', outcome: 'kept', checks: [] });
    c.add({ kind: 'snapshot', nodes: [], faults: [] });
    c.add({ kind: 'change', node: 'larry', dots: ['larry/1:1-9'], entries: 9, digest: 'x' + c.changes, taken: 0, spaces: 4 });
    c.report('gary', group);
    c.report('gary', { ...group, term: c.changes, log: [] });
    return c.add({ kind: 'life', node: 'larry', turn: 'heard', after: 5000 });
  };
  const sizes = () => {
    const lists = Object.entries({ ...history, ...history.consensus, ...history.headlines, colours: history.colours.all }).filter(([, list]) => Array.isArray(list) || list instanceof Map);
    return Object.fromEntries(lists.map(([name, list]) => [name, list.length ?? list.size]));
  };
  history.forgetBefore(live());
  const before = sizes();
  for (let i = 0; i < 5; i++) history.forgetBefore(live());
  equal(sizes(), before, 'the sizes of all lists');
});

test('history: a whole state has an arrow, although it does not list its changes', () => {
  const c = new Cluster(['larry', 'gary']);
  c.enter('larry', 'A');
  for (let i = 1; i <= 2; i++) {
    c.add({ kind: 'merge', node: 'gary', from: 'larry', lane: 'state', sent: c.at, digest: 'd1', taken: 1, spaces: 4 });
    equal([c.history.arrows.length, c.history.arrows.at(-1).asked, c.history.node('gary').now.digest], [i, true, 'd1'], 'arrows and the lot');
  }
});

test('bursts: a pause of one second ends a burst, and each node has its own', () => {
  const c = new Cluster(['larry', 'gary']), fold = (node, after, kind = 'change') => c.add({ kind, lane: 'several', node, dots: [node + '/1:1-10'], digest: 'x', taken: 3, spaces: 4, after });
  fold('larry', 1);
  fold('gary', 1);
  fold('larry', 1, 'merge');
  fold('larry', 997);
  fold('larry', 999);
  fold('larry', 1000);
  fold('larry', 1);
  equal(c.history.bursts.map(b => [b.node, b.received, b.counts]), [['larry', false, [10, 20, 30]], ['gary', false, [10]], ['larry', true, [10]], ['larry', false, [10, 20]]], 'bursts');
});

test('headlines: more than 25 changes in a second are only counted', () => {
  const c = new Cluster(['larry'], { spaces: 100 }), headline = x => c.history.headlines.at(x).what;
  for (let round = 0; round < 2; round++) {
    c.at += 1000;
    for (let i = 0; i < 25; i++) c.enter('larry', 'P' + i);
    equal(headline(Infinity), 'P24 came in at larry through gate 1.', 'with 25 changes');
    c.enter('larry', 'LAST');
    equal(headline(Infinity), '26 changes in one second.', 'with one more');
  }
});

test('headlines: they tell the start of a node from that of a new process', () => {
  const c = new Cluster([]), start = (node, life) => c.history.headlines.at(c.add({ kind: 'life', node, turn: 'started', life, spaces: 4, after: 5000 })).what;
  equal([start('larry', '1'), start('gary', '1')], ['larry is running alone.', '2 nodes share a lot with 4 spaces.'], 'while the cluster forms');
  c.enter('larry', 'A');
  equal([start('moe', '1'), start('gary', '2')], ['moe has started.', 'gary is back as a new process.'], 'later');
});

test('headlines: a vehicle that left without a gate', () => {
  const c = new Cluster(['larry', 'gary']), entry = c.enter('larry', 'A', { gate: 2 });
  equal(c.history.headlines.at(Infinity).what, 'A came in at larry through gate 2.', 'the entry');
  c.change('gary', { what: 'exit', plate: 'A', supersedes: [entry.dot], gate: undefined });
  equal(c.history.headlines.at(Infinity).what, 'A left at gary.', 'the exit');
});

test('headlines: full lots are on two sides only if the network has two sides', () => {
  const c = new Cluster(['larry', 'gary'], { spaces: 1 }), texts = () => c.history.headlines.all.map(headline => c.history.headlines.sentences.describe(headline, headline.x).what).filter(text => text.includes('full'));
  c.add({ kind: 'fault', id: 'one way', on: true, what: 'link', cut: ['larry>gary'] });
  for (const name of c.names) c.enter(name, name);
  equal(texts(), [], 'with messages in one direction');
  c.cut(['larry'], ['gary']);
  c.enter('gary', 'more');
  equal(texts(), ['Both sides are full.'], 'without messages');
});

test('headlines: only a node that runs can wrongly count as failed, and only several voters vote', () => {
  const c = new Cluster(['larry', 'gary']), texts = () => c.history.headlines.all.splice(0).map(headline => c.history.headlines.sentences.describe(headline, headline.x).what), member = (turn, why) => c.add({ kind: 'member', node: 'larry', of: 'gary', turn, why });
  texts();
  for (const [turn, why] of [['failed', 'its address refuses connections'], ['joined'], ['left'], ['joined']]) member(turn, why);
  equal(texts(), [], 'without a doubt');
  for (let i = 0; i < 2; i++) {
    member('failed');
    member('joined');
    member('joined');
    equal(texts(), ['larry believes that gary has failed.', 'larry sees gary again.'], 'with a wrong belief');
  }
  c.add({ kind: 'life', node: 'gary', turn: 'died' });
  texts();
  member('failed');
  equal(texts(), [], 'after a death');
  c.report('larry', { term: 2, vote: 'larry', voters: ['larry'] });
  equal(texts(), [], 'with one voter');
  c.report('larry', { term: 3, vote: 'larry', voters: ['larry', 'gary'] });
  equal(texts(), ['larry asked for votes in term 3.'], 'with two voters');
});

test('gap: a snapshot can have no nodes', () => {
  const c = new Cluster(['larry']);
  c.add({ kind: 'snapshot' });
  equal([c.history.node('larry').now.state, c.history.gaps.length], ['unheard', 1], 'the state of the only node, and gaps');
});

test('colours: five lots have different colours, and a change is always visible', () => {
  const names = ['a', 'b', 'c', 'd', 'e', 'f'], c = new Cluster(names), colour = name => c.history.node(name).now.colour;
  equal(new Set(names.map(colour)).size, 1, 'colours of equal lots');
  for (const name of names.slice(0, 4)) {
    const before = colour(name);
    c.enter(name, name);
    if (colour(name) === before) throw new Error(`${name} has the same colour for another lot`);
  }
  equal([new Set(names.map(colour)).size, colour('e') === colour('f')], [5, true], 'colours of five lots');
  c.enter('e', 'e');
  equal(new Set(names.map(colour)).size <= 5, true, 'colours of six lots');
});

test('time scale: the first moments have positions, too', () => {
  const scale = new TimeScale();
  equal([scale.position(START), scale.time(5), scale.start], [0, 0, 0], 'without any moment');
  for (const time of [START, START + 1000]) scale.mark(time);
  const positions = [START - 1, START, START + .5, START + 999, START + 1000, START + 1001].map(time => scale.position(time));
  equal([positions[0], positions[1]], [0, 0], 'the first moment, and the time before');
  equal(positions.slice(1).every((x, i) => !i || x > positions[i]), true, `whether later moments stand farther right: ${positions}`);
});

test('words: durations, lists and numbers at their limits', () => {
  equal([0.94, 1, 99, 100, 59_900, 60_000, 61_000, 599_000, 600_000, 601_000].map(duration), ['0.9 ms', '1 ms', '99 ms', '0.1 s', '59.9 s', '1 min', '1 min 1 s', '9 min 59 s', '10 min', '10 min'], 'durations');
  equal([1, 2, 3, 4, 5].map(n => nodeNames(['a', 'b', 'c', 'd', 'e'].slice(0, n))), ['a', 'a and b', 'a, b and c', 'a, b, c and d', '5 nodes'], 'names');
  equal([[1], [1, 10]].map(gates => [gateNames(gates), gateList(gates)]), [['gate 1', 'gate 1'], ['gates 1 10', 'gates 1 and 10']], 'gates');
  equal([0, 1, 2, 1000].map(n => count(n, 'vehicle')), ['0 vehicles', '1 vehicle', '2 vehicles', '1,000 vehicles'], 'counts');
  const names = ['a', 'b', 'c', 'd', 'e', 'f'], cut = (...links) => describeCut(names, new Set(links)), around = names.slice(1).flatMap(name => ['a>' + name, name + '>a']);
  equal([cut('a>b'), cut('a>b', 'b>a'), cut('a>b', 'b>c'), cut(...around), cut(...around.slice(1))], [
    'Messages from a to b are lost.', 'The network between a and b is cut.', '2 one-way links are cut.', 'The network is cut: a | 5 nodes.', '9 one-way links are cut.',
  ], 'cuts');
  const between = ['a', 'b'].flatMap(x => ['c', 'd', 'e', 'f'].flatMap(y => [`${x}>${y}`, `${y}>${x}`]));
  equal(cut(...between), 'The network is cut: a b | c d e f.', 'a cut with four nodes on one side');
});

test('history: whatever happens later, a past moment stays as it was', () => {
  const next = random(seed), names = ['a', 'b', 'c'], c = new Cluster(names, { spaces: 8 }), { history } = c, moments = [];
  const pick = list => list[next(list.length)], changes = [];
  const see = x => names.map(name => {
    const node = history.node(name), view = node.at(x);
    return view && [view.state, view.digest, view.gates, [...view.sees], view.taken, node.vehicles(x).map(vehicle => vehicle.dot), node.bands.find(band => band.from <= x && x < band.to)?.gates ?? []];
  });
  const acts = [
    () => changes.push(c.enter(pick(names), 'P' + next(9))),
    () => { if (changes.length) c.receive(pick(names), [pick(changes)]); },
    () => { if (changes.length) c.leave(pick(names), pick(changes)); },
    () => c.add({ kind: 'gate', node: pick(names), gates: [1 + next(12)], on: !next(2), why: 'new gate' }),
    () => c.add({ kind: 'life', node: pick(names), turn: pick(['died', 'left', 'paused', 'resumed', 'silent', 'heard']) }),
    () => c.add({ kind: 'life', node: pick(names), turn: 'started', life: 'life' + next(999), spaces: 8 }),
    () => c.add({ kind: 'member', node: pick(names), of: pick(names), turn: pick(['joined', 'left', 'failed']) }),
    () => c.cut([pick(names)], names),
    () => c.heal(),
    () => c.add({ kind: 'change', node: pick(names), dots: ['a/1:1-9'], entries: 9, digest: 'x' + next(99), taken: 3, spaces: 8 }),
    () => c.add({ kind: 'snapshot', nodes: [{ name: pick(names), state: 'up', life: 'x', digest: 'y' + next(99), taken: 1, spaces: 8, gates: [next(9)], sees: [] }], lots: {}, faults: [] }),
  ];
  for (let i = 0; i < 1500; i++) {
    c.at += next(300);
    pick(acts)();
    const x = history.scale.position(c.at);
    if (moments.at(-1)?.x === x) moments.pop(); // nothing has happened, or both events stand at the same place
    moments.push({ i, x, seen: JSON.stringify(see(x)) });
    if (i === 1000) {
      history.forgetBefore(moments[500].x);
      moments.splice(0, moments.findIndex(moment => moment.x > moments[500].x));
    }
  }
  for (const { i, x, seen } of moments) equal(JSON.stringify(see(x)), seen, `the nodes after event ${i}`);
});
