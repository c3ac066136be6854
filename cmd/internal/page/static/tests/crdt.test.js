import test from 'node:test';
import { compareDiagram, connectCluster, openPage, Transcript } from './screen.js';

const page = await openPage();

test('page: what it shows while three nodes run, fail and recover', () => {
  const c = connectCluster(page, ['larry', 'gary', 'harry'], { spaces: 3 }), t = new Transcript(page);
  const all = c.names, others = name => all.filter(other => other !== name);
  const gate = (node, gates, on, why) => c.add({ kind: 'gate', node, gates, on, why });
  const life = (node, turn, more) => c.add({ kind: 'life', node, turn, after: 400, ...more });
  const member = (node, of, turn, why) => c.add({ kind: 'member', node, of, turn, why });
  const refuse = fields => c.add({ kind: 'refused', node: 'larry', plate: 'NO', gate: 2, after: 300, ...fields });
  let a, b, x, y;

  t.step('The nodes start their gates.', () => {
    gate('larry', [2, 1], true, 'new gate');
    gate('gary', [3], true, 'new gate');
    gate('harry', [10], true, 'new gate');
  });
  t.step('A vehicle comes in at larry.', () => { a = c.enter('larry', 'A'); });
  t.step('gary gets it by gossip, and harry asks for it.', () => {
    c.receive('gary', [a], { sent: c.at });
    c.receive('harry', [a], { lane: 'pull', from: 'gary', sent: c.at, after: 20 });
  });
  t.step('gary lets it out, and sets the spaces.', () => {
    for (const made of [c.leave('gary', a), c.change('gary', { what: 'set', key: 'spaces', value: 3, gate: undefined })]) {
      for (const name of others('gary')) c.receive(name, [made], { sent: c.at, taken: 0 });
    }
  });
  t.step('harry claims a gate.', () => {
    const claim = c.change('harry', { what: 'claim', gate: 10 });
    for (const name of others('harry')) c.receive(name, [claim], { sent: c.at, taken: 0 });
  });
  t.step('A gate of harry counts.', () => c.receive('larry', [c.change('harry', { what: 'count', gate: undefined })], { sent: c.at, taken: 0 }));
  for (const why of ['full', 'present', 'absent', 'unreachable', 'unknown']) t.step(`larry refuses a vehicle: ${why}.`, () => refuse({ why }));
  t.step('larry refuses a vehicle without a gate.', () => refuse({ why: 'full', gate: 0 }));
  t.step('larry refuses one more vehicle than it can list.', () => refuse({ why: 'full', plate: 'ONE', count: 1 }));
  t.step('larry refuses many vehicles.', () => refuse({ why: 'full', count: 12 }));

  for (const round of ['first', 'second']) {
    t.step(`The network is cut for the ${round} time.`, () => c.cut(['larry'], ['gary', 'harry']));
    t.step('A message is lost.', () => {
      a = c.enter('larry', 'A');
      for (const to of others('larry')) c.add({ kind: 'lost', node: 'larry', to, dots: [a.dot], fault: '1', after: 0 });
    });
    t.step('One of two messages is lost.', () => {
      x = c.enter('harry', 'X');
      c.add({ kind: 'lost', node: 'harry', to: 'larry', dots: [x.dot], fault: '1', after: 0 });
      c.receive('gary', [x], { sent: c.at });
    });
    t.step('That vehicle leaves.', () => c.receive('harry', [c.leave('gary', x)], { sent: c.at, taken: 0 }));
    t.step('gary gets a message that passed no cut.', () => {
      b = c.enter('harry', 'B');
      c.receive('gary', [b], { sent: c.at });
    });
    t.step('Each side believes that the other one has failed.', () => {
      member('larry', 'gary', 'failed');
      member('larry', 'harry', 'failed');
      member('gary', 'larry', 'failed');
      member('harry', 'larry', 'failed');
    });
    t.step('gary runs a gate that larry runs, too.', () => gate('gary', [1], true, 'larry failed'));
    t.step('Both sides are full, and A is in twice.', () => {
      for (const plate of ['C', 'D']) c.enter('larry', plate);
      for (x of [c.enter('gary', 'A'), c.enter('gary', 'E')]) c.receive('harry', [x], { sent: c.at });
    });
    t.step('The cut ends.', () => c.heal());
    t.step('The nodes see each other again.', () => {
      member('larry', 'gary', 'joined');
      member('larry', 'harry', 'joined');
      member('gary', 'larry', 'joined');
      member('harry', 'larry', 'joined');
      gate('larry', [1], false, 'both sides ran it');
    });
    t.step('The nodes exchange what they have missed.', () => {
      const made = ['larry', 'gary', 'harry'].map(name => page.history.node(name).vehicles().map(vehicle => page.history.changes.get(vehicle.dot)));
      const missing = (from, to) => made[from].filter(change => !made[to].includes(change)).map(({ dot, what, plate, gate, at, supersedes }) => ({ dot, what, plate, gate, at, supersedes }));
      for (const [from, to] of [[1, 0], [0, 1], [0, 2]]) c.receive(all[to], missing(from, to), { lane: 'pull', from: all[from], sent: c.at, digest: 'same' + round, taken: 5, after: 700 });
    });
    if (round === 'first') {
      page.zoomBy(.6);
      compareDiagram(page, 'crdt.svg');
      page.zoomBy(1 / .6);
    }
    t.step('All vehicles leave.', () => {
      const vehicles = page.history.node('larry').vehicles();
      for (const plate of new Set(vehicles.map(vehicle => vehicle.plate))) {
        y = c.leave('larry', ...vehicles.filter(vehicle => vehicle.plate === plate));
        for (const name of others('larry')) c.receive(name, [y], { sent: c.at, taken: c.taken('larry') });
      }
    });
    t.step('larry takes its gate back.', () => {
      gate('gary', [1], false, 'moved by larry');
      gate('larry', [1], true, 'moved by larry');
    });
    t.step('harry asks for a vehicle and a claim at once.', () => {
      x = [c.enter('gary', 'Y'), c.change('gary', { what: 'count', gate: undefined }), c.change('gary', { what: 'claim', gate: 3 })];
      c.receive('larry', x, { sent: c.at });
      c.receive('harry', x, { lane: 'pull', from: 'larry', sent: c.at, taken: 1, after: 9 });
    });
    t.step('The vehicle leaves again.', () => {
      y = c.leave('larry', x[0]);
      for (const name of others('larry')) c.receive(name, [y], { sent: c.at, taken: 0 });
    });
    t.step('harry stands still.', () => life('harry', 'paused'));
    t.step('harry goes on.', () => life('harry', 'resumed'));
    t.step('The page does not hear gary.', () => life('gary', 'silent'));
    t.step('The page hears gary again.', () => life('gary', 'heard'));
    t.step('harry dies.', () => life('harry', 'died'));
    t.step('larry takes the gate of harry.', () => gate('larry', [10], true, 'harry failed'));
    t.step('harry starts again.', () => life('harry', 'started', { life: 'harry/' + round, spaces: 3 }));
    t.step('harry gets the whole lot.', () => {
      c.add({ kind: 'merge', node: 'harry', from: 'larry', lane: 'state', dots: [], digest: page.history.node('larry').now.digest, taken: 0, spaces: 3, sent: c.at });
      for (const name of others('harry')) {
        member(name, 'harry', 'joined');
        member('harry', name, 'joined');
      }
    });
    t.step('gary takes the gate of harry, which leaves.', () => {
      gate('larry', [10], false, 'harry joined');
      gate('gary', [10], true, 'harry left');
    });
    t.step('harry has left.', () => life('harry', 'left'));
    t.step('Only the messages from larry to gary are lost.', () => {
      c.add({ kind: 'fault', id: 'one way', on: true, what: 'link larry>gary cut', by: 'larry', cut: ['larry>gary'] });
      x = c.enter('gary', 'Z');
      c.receive('larry', [x], { sent: c.at });
    });
    if (round === 'first') compareDiagram(page, 'crdt-lives.svg');
    t.step('The link works again.', () => {
      c.add({ kind: 'fault', id: 'one way', on: false, after: 1000 });
      c.receive('larry', [c.leave('gary', x)], { sent: c.at, taken: 0 });
    });
    t.step('harry is back.', () => {
      life('harry', 'started', { life: 'harry/again ' + round, spaces: 3 });
      gate('gary', [10], false, 'harry joined');
      gate('harry', [10], true, 'gary joined');
      for (const name of others('harry')) member('harry', name, 'joined');
    });
  }
  t.step('Somebody asks for a verdict.', () => c.add({ kind: 'verdict', outcome: 'kept', checks: [{ name: 'vehicles', word: 'kept', level: 'allowed', text: 'A came in twice; nobody knew' }] }));
  t.step('Somebody asks again.', () => c.add({ kind: 'verdict', outcome: 'broken', checks: [{ name: 'vehicles', word: 'broken', level: 'broken', text: 'A is lost' }, { name: 'gates', word: 'kept', level: 'kept', text: 'none ran twice' }] }));
  t.step('A fault that cuts no link begins and ends.', () => c.add({ kind: 'fault', id: '7', on: true, what: 'loss 10%', by: 'gary', after: 2000 }));
  t.step('It ends.', () => c.add({ kind: 'fault', id: '7', on: false, after: 2000 }));
  t.step('Many vehicles come in at larry.', () => c.add({ kind: 'change', node: 'larry', by: 'own', dots: ['larry/1:500-599'], entries: 60, exits: 40, digest: 'many', taken: 20, spaces: 3, after: 2000 }));
  t.step('gary gets them.', () => c.add({ kind: 'merge', node: 'gary', from: 'larry', lane: 'several', dots: ['larry/1:500-599'], digest: 'many', taken: 20, spaces: 3 }));
  compareDiagram(page, 'crdt-bursts.svg');
  t.compare('crdt.txt');
});
