// Without a lesson, the viewer chooses the subject, and the diagram keeps the last action in view.
import test from 'node:test';
import { browser } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage(), NAMES = ['larry', 'gary', 'harry'], list = document.querySelector('#subject');
const texts = selector => document.querySelectorAll(selector).map(element => element.textContent);

function choose(subject) {
  list.value = subject;
  list.dispatch('change');
  return browser.settle(); // the page may open another stream
}

async function begin(subject = '') {
  page.clear();
  page.zoom = page.fit.zoom = 1;
  page.stream.latest = 0; // each cluster begins at the same time
  await choose(subject);
  return connectCluster(page, NAMES);
}

function draw(c) {
  browser.now = c.at;
  browser.stream.beat();
  page.goLive();
  for (let i = 0; i < 2; i++) browser.draw(); // the first frame measures the diagram
}

test('choice: the list offers the subjects of the ledger, and only some of them cost the nodes anything', async () => {
  const c = await begin(), offered = () => list.children.filter(option => !option.hidden).map(option => option.textContent);
  draw(c);
  equal(offered(), ['Vehicles', 'Gossip', 'Dots', 'Failure detection'], 'the list under crdt');
  c.report('larry', {});
  draw(c);
  equal(offered(), ['Vehicles', 'Failure detection', 'Logs'], 'the list under raft');
  const asks = subject => {
    choose(subject);
    return browser.stream.address.endsWith('&details');
  };
  equal(['', 'gossip', 'dots', 'consensus', 'failure detection'].map(asks), [false, true, false, true, false], 'who asks for details');
});

test('choice: it draws the past again, but counts no copies that the nodes have not reported', async () => {
  const c = await begin();
  c.add({ kind: 'gate', node: 'larry', gates: [1], on: true, why: 'first node' });
  c.receive('gary', [c.enter('larry', 'OLD')]);
  c.add({ kind: 'member', node: 'gary', of: 'harry', turn: 'failed' });
  const look = async subject => {
    await choose(subject);
    draw(c);
    return [texts('.gate'), texts('.lot[data-node="gary"] .more')[0], page.history.marks.length];
  };
  equal(await look('failure detection'), [[], 'larryaliveharryfailed', 3], 'failure detection');
  equal(await look('dots'), [[], 'seenlarry 1carsOLDlarry 1', 2], 'dots');
  equal(await look(''), [['1'], '', 2], 'vehicles');
  equal(await look('gossip'), [[], '', 2], 'gossip');
  const change = c.enter('larry', 'NEW');
  for (const from of ['larry', 'harry']) c.add({ kind: 'copy', node: 'gary', lane: 'gossip', from, dots: [change.dot] });
  c.receive('gary', [change]);
  equal((await look('gossip'))[1], '2 copies', 'a later change');
  equal(page.history.arrows.at(-1).x > page.history.marks.at(-1).x, true, 'whether the faint copy ends behind the merge');
});

test('choice: a lesson only sets it', async () => {
  const c = await begin(), slide = () => c.add({ kind: 'slide', slide: { subject: 'anti-entropy', hidden: 'gates', text: '' } });
  const look = () => [list.value, page.history.subject.name, [...page.history.hidden].join(' ')];
  page.history.choice = null;
  slide();
  equal(look(), ['gossip', 'anti-entropy', 'gates'], 'at first');
  await choose('');
  slide();
  equal(look(), ['', '', ''], 'after a choice');
  await choose('gossip');
  equal(look(), ['gossip', 'anti-entropy', 'gates'], 'after the way back');
});

test('fit: an action stays in view with all its effects, until the next one', async () => {
  const c = await begin(), isInView = x => page.diagram.x(x) > page.area.left;
  const died = c.add({ kind: 'life', node: 'larry', turn: 'died', after: 5000 });
  for (let gate = 1; gate < 30; gate++) c.add({ kind: 'gate', node: 'gary', gates: [gate], on: true, why: 'larry failed', after: 300 });
  c.add({ kind: 'command', node: 'gary', line: 'status', ok: true, after: 10_000 });
  draw(c);
  equal([isInView(died), page.zoom < 1], [true, true], `the death at the zoom ${page.zoom}`);
  c.enter('gary', 'A');
  draw(c);
  equal([isInView(died), page.zoom], [false, 1], 'the death and the zoom after the next action');
  page.zoomBy(1 / 2);
  draw(c);
  c.cut(['gary'], ['harry']);
  draw(c);
  equal(page.zoom, .5, 'the zoom of the viewer');
  page.zoomBy(2);
  draw(c);
  c.at += 5000;
  for (let i = 0; i < 100; i++) c.enter('gary', 'P' + i);
  draw(c);
  equal(page.zoom, 1, 'the zoom while a program lets vehicles in');
});

test('fit: the zoom survives a frame in which nothing can fit', async () => {
  const c = await begin();
  c.enter('gary', 'A');
  draw(c);
  page.area = { ...page.area, right: page.area.left - 1 };
  page.fit.advance(16);
  equal(page.zoom, 1, 'the zoom after a frame without room for the diagram');
  draw(c);
  page.clear();
  Object.defineProperty(page, 'firstInView', { value: 0, configurable: true }); // the site knows a run's inputs before its events
  page.fit.advance(16);
  delete page.firstInView;
  equal(page.zoom, 1, 'the zoom after a frame without events');
});

test('headline: under Raft, an election comes before the gates, and a cut link has no detour', async () => {
  const c = await begin(), headline = () => Object.values(page.history.headlines.at(page.history.scale.position(c.at + 9000))).join(' ');
  for (const node of NAMES) c.report(node, { leader: 'larry' });
  c.add({ kind: 'fault', id: '1', on: true, what: 'link', cut: ['larry>harry', 'harry>larry'], after: 5000 });
  equal(headline().includes('nodes relay nothing'), true, headline());
  c.add({ kind: 'life', node: 'larry', turn: 'died', after: 5000 });
  c.add({ kind: 'member', node: 'gary', of: 'larry', turn: 'failed' });
  c.report('gary', { term: 2, leader: 'gary' });
  c.add({ kind: 'gate', node: 'gary', gates: [1], on: true, why: 'larry failed' });
  equal(headline(), 'larry has died. gary wins the election for term 2. Then gary takes gate 1.', 'after an election');
  c.add({ kind: 'life', node: 'gary', turn: 'died', after: 5000 });
  equal(headline(), 'gary has died. The lot is unavailable: 2 of 3 voters must agree.', 'without a majority');
});

test('headline: it tells of an election that the page has missed', async () => {
  const c = await begin();
  for (const node of NAMES) c.report(node, { leader: 'larry' });
  const { group, ...state } = page.history.node('gary').now;
  const gary = { ...state, name: 'gary', sees: [], group: { ...group, term: 2, leader: 'gary' } };
  equal(page.history.headlines.at(c.add({ kind: 'snapshot', part: true, nodes: [gary], after: 5000 })).what, 'gary is the leader.', 'it');
});

test('loss: the cross of a message between distant rows lies on no line', async () => {
  const c = await begin();
  c.add({ kind: 'lost', node: 'larry', to: 'harry', dots: [], what: 'a probe' });
  c.add({ kind: 'command', node: 'gary', line: 'status', ok: true, after: 5000 });
  draw(c);
  const { kind, item, ...place } = page.diagram.targets.lines.find(line => line.kind === 'drop'), y = Object.values(place).flat(2).at(-1);
  const [, gary, harry] = page.area.rows.map(row => row.line);
  equal([kind, item.to, gary + 20 < y && y < harry - 20], ['drop', ['harry'], true], `the cross at ${y}`);
});

test('prompt: the end of the node that serves the page is no error of the command that ends it', async () => {
  browser.answers.command = () => { throw new TypeError('failed to fetch'); };
  const replies = await Promise.all(['kill-node larry', 'restart larry', 'kill-node harry'].map(line => page.stream.command('gary', line)));
  equal(replies.map(reply => reply.ok), [true, true, false], 'the outcomes');
});
