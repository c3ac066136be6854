import test from 'node:test';
import { compareDiagram, connectCluster, openPage, Transcript } from './screen.js';

const page = await openPage();

test('page: what it shows of a cluster with more than 24 nodes and ten gates', () => {
  const names = Array.from({ length: 26 }, (_, i) => 'n' + (i + 1)), c = connectCluster(page, names, { spaces: 100 }), t = new Transcript(page);
  const spread = (change, to) => to.forEach(name => c.receive(name, [change], { sent: c.at }));
  t.step('Two nodes run twelve gates.', () => {
    c.add({ kind: 'gate', node: 'n1', gates: [1, 12, 2, 11], on: true, why: 'new gate' });
    c.add({ kind: 'gate', node: 'n2', gates: [3, 4, 5, 6, 7, 8, 9, 10], on: true, why: 'new gate' });
  });
  t.step('A vehicle comes in at one node.', () => c.enter('n3', 'A'));
  t.step('Half of the nodes know another vehicle.', () => spread(c.enter('n4', 'B'), names.slice(4, 13)));
  for (let i = 0; i < 2; i++) {
    t.step('The network is cut.', () => c.cut(names.slice(0, 10), names.slice(10)));
    t.step('One node dies on each side.', () => { for (const name of ['n9', 'n19']) c.add({ kind: 'life', node: name, turn: 'died' }); });
    if (!i) compareDiagram(page, 'large.svg');
    t.step('The cut ends, and they are back.', () => {
      c.heal();
      for (const name of ['n9', 'n19']) c.add({ kind: 'life', node: name, turn: 'started', life: name + '/' + i, spaces: 100 });
    });
  }
  t.compare('large.txt');
});
