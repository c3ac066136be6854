// A node's snapshot can arrive before the event that ends its silence or its pause.
import test from 'node:test';
import { Cluster, equal } from './cluster.js';

for (const [turn, end, want] of [['silent', 'heard', 'This page can reach gary again.'], ['paused', 'resumed', 'gary has resumed.']]) {
  test(`recovery: "${turn}" is taken back once, whether the snapshot or "${end}" comes first`, () => {
    const gary = { name: 'gary', life: 'gary/1', state: 'up', digest: 'd0', spaces: 4, taken: 0, gates: [], sees: ['larry'] };
    const snapshot = { kind: 'snapshot', part: true, nodes: [gary] }, life = { kind: 'life', node: 'gary', turn: end };
    for (const events of [[snapshot, life], [life, snapshot], [snapshot, snapshot]]) {
      const c = new Cluster(['larry', 'gary']), order = events.map(event => event.kind).join(', ');
      c.add({ kind: 'life', node: 'gary', turn });

      const x = events.map(event => c.add({ ...event, after: 1000 })).at(-1);

      equal(c.history.headlines.at(x).what, want, `the headline after ${order}`);
      equal(c.history.lives.map(other => other.turn), [turn, end], `gary's marks after ${order}`);
    }
  });
}
