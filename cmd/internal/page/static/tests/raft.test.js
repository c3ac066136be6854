import test from 'node:test';
import { equal } from './cluster.js';
import { compareDiagram, connectCluster, openPage, Transcript } from './screen.js';

const page = await openPage({ node: 'gary', faults: false });

test('page: what it shows while three nodes keep a replicated log', () => {
  const c = connectCluster(page, ['larry', 'gary', 'harry']), t = new Transcript(page);
  const request = (index, wants, more) => ({ index, term: 1, from: 'gary', wants, count: wants.length, ...more });
  const store = (entry, ...names) => { for (const name of names) c.report(name, { log: [entry], waiting: name === 'gary' }); };
  /** Each node carries an entry of gary out. For gary it is a change of its own. */
  const commit = (made, ...names) => names.forEach(name => {
    c.report(name, { log: [], waiting: false });
    const lot = { made: [made], digest: 'log' + made.dot, taken: c.taken(name) + 1, spaces: 4 };
    c.add(name === 'gary' ? { kind: 'change', node: name, by: 'own', ...lot } : { kind: 'merge', node: name, lane: 'log', dots: [made.dot], ...lot });
  });
  const elect = (leader, voter, term) => {
    c.report(leader, { term, vote: leader, votes: [], leader: '' });
    c.report(voter, { term, vote: leader, leader: '' });
    c.report(leader, { leader, votes: [voter] });
    c.report(voter, { leader });
  };

  t.step('A new group has one voter.', () => c.report('larry', { leader: 'larry', vote: 'larry', voters: ['larry'] }));
  t.step('It takes no requests yet.', () => c.add({ kind: 'refused', node: 'larry', plate: 'NO', gate: 1, why: 'unreachable' }));
  t.step('gary learns.', () => {
    c.report('larry', { learners: ['gary'] });
    c.report('gary', { leader: 'larry', voters: ['larry'], learners: ['gary'] });
  });
  t.step('All three vote.', () => { for (const name of c.names) c.report(name, { leader: 'larry', voters: c.names, learners: [] }); });
  t.step('The leader loses its majority.', () => {
    c.at += 2000;
    c.report('larry', { leader: '' });
  });
  t.step('It leads again.', () => c.report('larry', { leader: 'larry' }));
  t.step('harry runs a gate.', () => c.add({ kind: 'gate', node: 'harry', gates: [1], on: true, why: 'new gate' }));
  for (const [term, first, second] of [[1, 'larry', 'harry'], [3, 'larry', 'harry']]) {
    let made, entry;
    const author = { term, from: 'gary' };
    t.step('gary asks the leader.', () => c.report('gary', { waiting: true }));
    t.step('The leader stores the request.', () => {
      entry = request(5 * term, [{ what: 'entry', plate: 'A' + term, gate: 1 }], author);
      store(entry, first);
    });
    t.step('It waits long.', () => c.add({ kind: 'command', node: 'gary', line: 'read', ok: true, answer: '', after: 300 }));
    t.step('The other nodes get it.', () => store(entry, 'gary', second));
    t.step('The nodes carry it out.', () => {
      made = { dot: `gary/1:${100 + term}`, what: 'entry', plate: 'A' + term, gate: 1, at: c.at, supersedes: [] };
      commit(made, first, 'gary', second);
    });
    t.step('The nodes agree on a claim, a setting and many changes.', () => {
      const wants = [[{ what: 'claim', gate: 10 }], [{ what: 'set', key: 'spaces' }, { what: 'set', key: 'gates' }, { what: 'set', key: 'acks' }], [1, 2, 3, 4].map(n => ({ what: 'entry', plate: 'P' + n, gate: 1 })), [{ what: 'entry', plate: 'Q', gate: 1 }, { what: 'exit', plate: 'R', gate: 1 }]];
      wants.forEach((some, i) => {
        store(request(5 * term + 1 + i, some, author), first, second);
        for (const name of [first, second]) c.report(name, { log: [] });
      });
    });
    t.step('The group cannot be reached.', () => c.add({ kind: 'refused', node: 'gary', plate: 'NO', gate: 1, why: 'unreachable' }));
    t.step('The network is cut.', () => c.cut([first], ['gary', second]));
    t.step('The leader stores a request that nobody else gets.', () => store(request(5 * term + 5, [{ what: 'entry', plate: 'LONELY', gate: 1 }], { ...author, from: first }), first));
    t.step('The others elect gary.', () => elect('gary', second, term + 1));
    t.step('The old leader gives up.', () => c.report(first, { leader: '' }));
    t.step('The old leader refuses a vehicle.', () => c.add({ kind: 'refused', node: first, plate: 'NO', gate: 1, why: 'unreachable' }));
    t.step('The cut ends, and the old leader drops the request.', () => {
      c.heal();
      c.report(first, { term: term + 1, leader: 'gary', vote: '', votes: [], log: [], replaced: c.history.node(first).now.group.log });
    });
    if (term === 1) compareDiagram(page, 'raft.svg');
    t.step('gary stands still, and the others elect the old leader again.', () => {
      c.add({ kind: 'life', node: 'gary', turn: 'paused' });
      elect(first, second, term + 2);
    });
    t.step('gary goes on.', () => {
      c.add({ kind: 'life', node: 'gary', turn: 'resumed', after: 1500 });
      c.report('gary', { term: term + 2, leader: first, vote: '', votes: [] });
    });
  }
  t.step('The leader dies.', () => c.add({ kind: 'life', node: 'larry', turn: 'died', after: 1500 }));
  t.step('No side has a majority.', () => c.cut(['gary'], ['harry'], ['larry']));
  t.compare('raft.txt');
  page.zoomBy(.2);
  page.follow(page.history.marks.find(mark => mark.plate === 'A1' && mark.what === 'entry'));
  page.render();
  const { strength } = page.diagram, { marks } = page.history;
  equal(marks.filter(mark => strength.call(page.diagram, mark.dots) === 1).map(mark => `${mark.node} ${mark.what}`), ['larry stored', 'gary stored', 'harry stored', 'larry merge', 'gary entry', 'harry merge'], 'the marks of a followed change');
});

test('page: without faults, it offers no way to cut the network', () => {
  const row = document.querySelector('.node'), guide = document.querySelector('#guide');
  row.dispatch('keydown', { key: 'c' });
  row.dispatch('pointerdown', { button: 0, pointerId: 1, clientX: 0, clientY: 0 });
  document.dispatch('pointermove', { pointerId: 1, clientX: 0, clientY: 100 });
  equal([document.body.classList.contains('cutting'), guide.querySelector('p').hidden, guide.querySelector('dl').textContent.includes('cut the network')], [false, true, false], 'the cutter and its help');
});

test('help: it explains the words of Raft', () => {
  document.body.dispatch('keydown', { key: '?' });
  const texts = document.querySelector('#terms').querySelectorAll('canvas').flatMap(canvas => canvas.getContext().texts);
  const cells = ['9 TAXI', '10 VAN', '9 TAXI', '10 VAN', '2 no-op', '3 conf'].flatMap(cell => [...cell.split(' '), 't2']);
  equal([document.querySelector('#raft').hidden, texts], [false, ['leads in term 2', '?', '✓', ...cells]], 'the drawings of the terms');
});
