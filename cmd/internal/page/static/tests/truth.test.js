// The signs, the headline and the cards never contradict each other.
import test from 'node:test';
import { browser } from './browser.js';
import { Cluster, equal, random, seed } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage({ node: '', faults: true }), NAMES = ['larry', 'gary', 'harry'];

test('"=" stands only between equal digests', () => {
  const c = connectCluster(page, NAMES), next = random(seed), state = Object.fromEntries(NAMES.map(name => [name, ['d0', 'd0']]));
  const seen = new Set();
  for (let i = 0; i < 200; i++) {
    const node = NAMES[next(3)], content = 'lot' + next(2), digest = content + next(2);
    state[node] = [content, digest];
    c.add({ kind: 'merge', node, lane: 'several', digest, content, taken: 1, spaces: 4, after: 100 });
    browser.now = c.at;
    browser.stream.beat();
    page.goLive();
    browser.draw();
    const { texts } = document.querySelector('#diagram').getContext(), signs = texts.filter(text => /^[=≈≠]$/.test(text)).slice(-2);
    const want = [0, 1].map(row => {
      const [above, below] = [state[NAMES[row]], state[NAMES[row + 1]]];
      return above[1] === below[1] ? '=' : above[0] === below[0] ? '≈' : '≠';
    });
    equal(signs, want, `the signs between ${JSON.stringify(state)}`);
    for (const sign of signs) seen.add(sign);
  }
  equal(seen.size, 3, 'the kinds of signs');
});

test('a kept verdict above a lot that is too full gives the reason', () => {
  const twice = { name: 'resurrected', level: 'allowed', text: 'A came in twice' };
  for (const isLater of [false, true]) for (const checks of [[], [twice]]) {
    const c = new Cluster(NAMES, { spaces: 1 });
    c.enter('larry', 'A');
    if (!isLater) c.enter('larry', 'B');
    c.add({ kind: 'verdict', outcome: 'kept', checks });
    if (isLater) c.enter('larry', 'B'); // the verdict is more important, and stays for a while
    const { what, more } = c.history.headlines.at(c.history.scale.position(c.at), true);
    equal(what, 'Verdict: every promise was kept.', 'the headline');
    equal(more, '2 vehicles in 1 space? The crdt ledger does not promise this limit.', 'its reason');
  }
});

test('a kept verdict says when its lot began', () => {
  const c = new Cluster(NAMES), began = new Date(2026, 0, 2, 12, 3, 1).getTime();
  c.add({ kind: 'verdict', outcome: 'kept', checks: [], began });
  const { what } = c.history.headlines.at(c.history.scale.position(c.at), true);
  equal(what, 'Verdict: every promise was kept since this lot began at 12:03:01.', 'the headline');
});

test('the card of dots has exactly the dots that have arrived, in any order', () => {
  const c = new Cluster(NAMES), next = random(seed), arrived = new Set();
  c.add({ kind: 'slide', slide: { subject: 'dots' } });
  for (let i = 0; i < 60; i++) {
    const number = 1 + next(30);
    arrived.add(number);
    c.receive('gary', [{ dot: `larry/1:${number}`, what: 'count', supersedes: [] }]);
    const [text] = c.history.subject.card('gary', Infinity)[0].parts[1].parts[0].parts;
    const ranges = text.replace('larry ', '').split(', ').map(range => range.split('–').map(Number));
    const listed = ranges.flatMap(([first, last = first]) => Array.from({ length: last - first + 1 }, (_, k) => first + k));
    equal(listed, [...arrived].sort((a, b) => a - b), text);
    equal(ranges.length, listed.filter(n => !arrived.has(n - 1)).length, 'the number of ranges in ' + text);
  }
});

test('with real processes, an arrow begins at the relay that its receiver names', () => {
  const c = new Cluster(NAMES), change = c.enter('larry', 'A'), sent = c.at;
  c.receive('gary', [change], { sent, via: 'larry' });
  c.receive('harry', [change], { sent, via: 'gary' });
  const [first, second] = c.history.arrows;
  equal([first.from, second.from, second.start], ['larry', 'gary', first.x], 'the arrows');
});

test('under Raft, a node that starts its own gate again takes nothing over', () => {
  const c = new Cluster(NAMES), gate = (node, on) => c.add({ kind: 'gate', node, gates: [3], on, why: 'moved by larry', after: 5000 });
  for (const node of NAMES) c.report(node, {});
  gate('harry', true);
  gate('harry', false);
  c.add({ kind: 'life', node: 'larry', turn: 'died', after: 5000 });
  equal(c.history.headlines.at(gate('harry', true)).what, 'larry has died.', 'the headline after the election');
  gate('harry', false);
  equal(c.history.headlines.at(gate('gary', true)).what, 'gary takes gate 3.', 'the headline after a move');
});

test('several lost copies name their receiver once', () => {
  const c = new Cluster(NAMES), { dot } = c.enter('larry', 'A');
  for (const after of [1, 0, 50]) c.add({ kind: 'lost', node: 'larry', to: 'gary', dots: [dot], after });
  equal(c.history.headlines.at(Infinity).more, 'Only larry knows. The message to gary was lost.', 'the headline');
  equal(c.history.drops.map(drop => drop.to), [['gary'], ['gary']], 'the receivers');
});

test('a Raft node outside the group shows no lot', () => {
  page.clear();
  connectCluster(page, NAMES).report('gary', { voters: [] });
  page.goLive();
  browser.draw();
  equal(document.querySelector('.lot[data-node="gary"] .reason').textContent, "doesn't have the lot", 'the card');
});

test('a timer runs down until it is set again, and counts the attempts of a node without a leader', () => {
  page.clear();
  const c = connectCluster(page, NAMES);
  c.report('gary', { leader: 'larry' });
  c.report('harry', {});
  const { at } = c, timer = (from, attempts) => ({ at: at + from, due: at + from + 600, attempts });
  c.history.subject.timers.set('gary', [timer(0, 0), timer(450, 0)]).set('harry', [timer(0, 7)]);
  c.add({ kind: 'verdict', outcome: 'kept', checks: [], after: 1000 });
  const left = [100, 400, 550].map(passed => {
    page.go(c.history.scale.position(at + passed));
    browser.draw();
    return page.diagram.targets.points.find(point => point.kind === 'note').item.text[0].slice(-6);
  });
  equal(left, ['0.5 s.', '0.2 s.', '0.5 s.'], "gary's timer");
  equal(document.querySelector('#diagram').getContext().texts.includes('still asking (7×)'), true, "harry's label");
});

test("on a phone, the leader's bar has a label wherever it begins", () => {
  page.clear();
  const c = connectCluster(page, NAMES), start = c.report('larry', { leader: 'larry', term: 2 });
  page.goLive();
  browser.draw();
  const context = document.querySelector('#diagram').getContext();
  for (let position = start + 200; position < start + 240; position += 5) {
    page.diagram.draw(context, { ...page.view, small: true, left: 64, right: 256, zoom: 1, position });
    equal(context.texts.includes('leader'), true, `the label at ${position}`);
    page.diagram.draw(context, { ...page.view, small: true, left: 64, right: 466, zoom: 1, position });
    equal(context.texts.includes('leads in term 2'), true, `the label in a wider window at ${position}`);
  }
});

test('logs show where they may diverge, even if the page has not seen the entries there', () => {
  const c = new Cluster(['larry', 'gary']);
  const tail = (first, term, commit) => [...Array(8).keys()].map(i => ({ index: first + i, term, committed: first + i <= commit, wants: [] }));
  c.add({ kind: 'slide', slide: { subject: 'consensus' } });
  c.report('larry', { tail: tail(3, 2, 8), commit: 8 });
  c.report('gary', { tail: tail(12, 3, 19), commit: 19 });
  const columns = c.history.subject.card('gary', Infinity)[0].parts.map(({ parts: [first] }) => first.parts?.[0] ?? first);
  equal(columns, ['8', '9', '10', '…', '15', '16', '17', '18', '19'], 'the columns');
});
