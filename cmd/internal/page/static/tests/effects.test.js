import test from 'node:test';
import { SLOW, isSlow, summarize } from '../slowlinks.js';
import { Cluster, equal } from './cluster.js';

test('effects: a link is slow if the fault delays it, whatever the description says', () => {
  const c = new Cluster(['a', 'b', 'b1']);
  const links = [{ from: 'a', to: 'b1', both: true, delay: 300 }, { from: 'b', to: 'a', delay: 5 }, { from: 'b', to: 'b1' }];
  const start = c.add({ kind: 'fault', id: '1', on: true, what: 'link a>b delay 1s', effects: { links } });

  const slow = ['a>b', 'a>b1', 'b>a', 'b>b1', 'b1>a'].filter(link => {
    const [from, to] = link.split('>');
    return isSlow(c, { from, to, start });
  });

  equal(slow, ['a>b1', 'b>a', 'b1>a'], 'the slow links');
});

test('effects: only a kept cut is said to survive restarts', () => {
  for (const [what, keep] of [['rack failure', true], ['a cut without --keep', false]]) {
    const c = new Cluster(['a', 'b']);

    const x = c.add({ kind: 'fault', id: '1', on: true, what, cut: ['a>b', 'b>a'], effects: { keep } });

    equal(c.history.headlines.at(x).more.includes('survives restarts'), keep, `whether "${what}" survives restarts`);
  }
});

test('effects: several links with the same delay share one label', () => {
  const ab = { from: 'a', to: 'b', both: true, delay: 40 }, ac = { from: 'a', to: 'c', delay: 40 };
  const bc = { ...ab, from: 'b', to: 'c' };

  equal(summarize([ab, ac, bc], SLOW), '5 links +40ms', 'the summary of equal delays');
  equal(summarize([ab, ac], SLOW), undefined, 'the summary of two links');
  equal(summarize([ab, ac, { ...bc, delay: 5 }], SLOW), undefined, 'the summary of different delays');
});

test('effects: a snapshot can end a part of a delay', () => {
  const c = new Cluster(['a', 'b', 'c']), ab = { from: 'a', to: 'b', both: true, delay: 40 }, bc = { ...ab, from: 'b', to: 'c' };
  c.add({ kind: 'fault', id: '1', on: true, what: 'link * delay 40ms', effects: { links: [ab, bc] } });

  c.add({ kind: 'snapshot', part: true, nodes: [], faults: [{ id: '1', what: 'link b<>c delay 40ms', cut: [], effects: { links: [bc] } }] });

  equal(c.history.faults.get('1').links, [bc], 'the slow links after the snapshot');
});
