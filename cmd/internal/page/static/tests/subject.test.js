// During a lesson, the picture and the headline stay on the subject.
import test from 'node:test';
import { browser } from './browser.js';
import { Cluster, equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage({ node: '', faults: true }), NAMES = ['larry', 'gary', 'harry'];
const texts = selector => document.querySelectorAll(selector).map(element => element.textContent);

/** Begins a lesson. The cluster's function slide shows a slide of a part, after the viewer has read for a while. */
function openLesson(hidden = '') {
  page.clear();
  const c = connectCluster(page, NAMES);
  c.slide = (part, after = 5000) => c.add({ kind: 'slide', slide: { part, hidden, text: '', waits: true }, after });
  c.slide(0);
  return c;
}

function draw(c) {
  browser.now = c.at;
  browser.stream.beat();
  page.goLive();
  for (let i = 0; i < 2; i++) browser.draw(); // the first frame measures the diagram
}

/** Lets a vehicle in at larry, and tells the others. Returns its mark. */
function spread(c, plate) {
  const change = c.enter('larry', plate), mark = c.history.marks.at(-1);
  for (const node of NAMES.slice(1)) c.receive(node, [change]);
  return mark;
}

/** Returns where a mark stands, from 0 at the left edge of the diagram to 1 at its right edge. */
const share = mark => (page.diagram.x(mark.x) - page.area.left) / (page.area.right - page.area.left);

test('fit: the events of a part fill the diagram, however long the viewer reads', () => {
  const c = openLesson(), earlier = spread(c, 'OLD');
  c.slide(0);
  c.slide(1, 1);
  const marks = ['A', 'B', 'C', 'D', 'E', 'F', 'G'].map(plate => {
    c.slide(1);
    return spread(c, plate);
  });
  draw(c);
  const { zoom } = page;
  equal([share(marks[0]) > .15, share(marks[0]) < .4, share(earlier) < share(marks[0])], [true, true, true], `the fit at the zoom ${zoom}`);
  for (let i = 0; i < 20; i++) c.slide(1, 30_000);
  draw(c);
  equal([page.zoom, share(marks[0]) > .15], [zoom, true], 'the zoom and the first event after 20 slides in ten minutes');
  c.slide(2);
  draw(c);
  equal(page.zoom, zoom, 'the zoom in a part without events');
  c.add({ kind: 'verdict', outcome: 'kept', checks: [] });
  draw(c);
  equal([page.zoom <= zoom, share(marks[0]) > .15], [true, true], 'the zoom and the first event after a verdict');
  spread(c, 'H');
  draw(c);
  equal(page.zoom, 2, 'the zoom in a short part');
});

test('fit: a lesson that hides members begins after the nodes have joined', () => {
  for (const [hidden, isVisible] of [['', true], ['members', false]]) {
    const c = openLesson(hidden);
    c.add({ kind: 'life', node: 'moe', turn: 'started', life: 'moe/1', spaces: 4 });
    c.slide(0, 1000);
    draw(c);
    equal(share(c.history.lives.at(-1)) > 0, isVisible, `whether the diagram shows the start of moe, with "${hidden}" hidden`);
  }
});

test('fit: the zoom of the viewer stays until the next part', () => {
  const c = openLesson();
  c.slide(1);
  spread(c, 'A');
  draw(c);
  page.zoomBy(1 / 4);
  c.slide(1);
  spread(c, 'B');
  draw(c);
  equal(page.zoom, .5, 'in the same part');
  c.slide(2);
  spread(c, 'C');
  draw(c);
  equal(page.zoom, 2, 'in the next part');
});

/** Lets gary count larry as failed, claim its gate, and tell harry. The message to larry is lost. */
function takeOver(c) {
  c.add({ kind: 'member', node: 'gary', of: 'larry', turn: 'failed', after: 5000 });
  const made = [{ dot: 'gary/1:1', what: 'claim', gate: 1, supersedes: [] }], lot = { digest: 'c1a1', content: 'd0', taken: 0, spaces: 4 };
  c.add({ kind: 'change', node: 'gary', made, ...lot });
  c.add({ kind: 'lost', node: 'gary', to: 'larry', dots: ['gary/1:1'] });
  c.add({ kind: 'gate', node: 'gary', gates: [1], on: true, why: 'larry failed' });
  c.add({ kind: 'merge', node: 'harry', from: 'gary', lane: 'gossip', made, dots: ['gary/1:1'], ...lot });
  c.slide(0);
}

test('hidden: each word leaves out its part of the page, and nothing else', () => {
  const look = hidden => {
    const c = openLesson(hidden), { history } = c;
    c.add({ kind: 'gate', node: 'larry', gates: [1], on: true, why: 'first node' });
    c.cut(['larry'], ['gary', 'harry']);
    const moments = history.scale.times.length;
    takeOver(c);
    draw(c);
    return {
      headline: texts('#headline h1')[0],
      state: texts('.node[data-node="gary"] .state')[0],
      digest: texts('.lot[data-node="gary"] .hex')[0],
      drawn: [texts('.gate'), history.marks, history.arrows, history.drops, history.scale.times.slice(moments)].map(list => list.length),
    };
  };
  const all = { headline: 'Gate 1 runs on two nodes at once: gary and larry.', state: 'cannot see larry', digest: 'c1a1 ', drawn: [2, 2, 1, 1, 4] };
  const doubt = 'gary believes that larry has failed.', cut = 'The network is cut: harry gary | larry.';
  equal(look(''), all, 'a talk');
  equal(look('digests'), { ...all, digest: '' }, 'digests');
  equal(look('takeovers'), { ...all, headline: doubt }, 'takeovers');
  equal(look('members'), { ...all, state: 'running' }, 'members');
  equal(look('gates members'), { ...all, headline: cut, state: 'running', drawn: [0, 0, 0, 0, 0] }, 'gates and members');
});

test('headline: routine does not replace a result, but the next result replaces any headline', () => {
  const c = new Cluster(NAMES), headline = () => c.history.headlines.at(c.history.scale.position(c.at + 5000), true).what;
  c.add({ kind: 'member', node: 'gary', of: 'larry', turn: 'failed' });
  c.add({ kind: 'verdict', outcome: 'kept', checks: [] });
  c.add({ kind: 'refused', node: 'larry', plate: 'A', gate: 1, why: 'full', after: 2000 });
  equal(headline(), 'larry turned A away at gate 1.', 'after a verdict');
  c.add({ kind: 'member', node: 'gary', of: 'larry', turn: 'joined', after: 2000 });
  c.add({ kind: 'member', node: 'harry', of: 'larry', turn: 'failed' });
  c.add({ kind: 'gate', node: 'gary', gates: [1], on: true, why: 'both sides ran it' });
  equal(headline(), 'larry turned A away at gate 1.', 'after routine');
  c.add({ kind: 'life', node: 'gary', turn: 'died', after: 2000 });
  equal(headline(), 'gary has died.', 'after a death');
});

test('headline: the death of the only node with a change is no agreement', () => {
  const c = new Cluster(NAMES);
  c.enter('larry', 'A');
  equal(c.history.headlines.at(c.add({ kind: 'life', node: 'larry', turn: 'died', after: 2000 })).what, 'larry has died.', 'the headline');
});

test('headline: it tells how a lost change arrived after all', () => {
  const recover = (loss, arrival) => {
    const c = new Cluster(NAMES);
    if (!loss) c.add({ kind: 'fault', id: '1', on: true, what: 'link', cut: ['larry>gary'] });
    const change = c.enter('larry', 'A');
    if (loss) c.add({ kind: 'lost', node: 'larry', to: 'gary', dots: [change.dot], ...loss, after: 0 });
    c.receive('harry', [change]);
    c.receive('gary', [change], { sent: c.at, ...arrival });
    const { what, more } = c.history.headlines.at(Infinity);
    equal(what, 'A came in at larry through gate 1.', 'the first line');
    return more;
  };
  const lost = 'The message to gary was lost, but 2 ms later ';
  equal(recover({}, { lane: 'pull' }), lost + 'gary asked larry for it.', 'a pull');
  equal(recover({}, { from: 'harry' }), lost + 'harry passed it on.', 'gossip');
  equal(recover({ what: 'the entry of A' }, {}), lost + 'larry sent it again.', 'a message that the viewer has chosen');
  equal(recover({}, { sent: 0 }), lost + 'another message brought it.', 'an unknown sender');
  equal(recover(null, { sent: 0 }), 'larry could not reach gary, but 2 ms later harry passed it on.', 'a cut link');
});
