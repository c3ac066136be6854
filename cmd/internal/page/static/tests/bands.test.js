// Separate cuts that divide the network look like one partition.
import test from 'node:test';
import { equal } from './cluster.js';
import { cluster, draw, heal, inject, page, scrollAway } from './links.js';
import { findCuts } from '../messages.js';

const cut = (a, b) => inject({ cut: [`${a}>${b}`, `${b}>${a}`] });

/** Returns the rows, with "|" in each gap that has a band. */
function picture(cuts = findCuts(page.diagram)) {
  const hasBandAbove = row => cuts.some(({ bottom }) => Math.abs(bottom - row.top) < 5);
  return page.rows.rows.map(row => (hasBandAbove(row) ? '| ' : '') + row.name).join(' ');
}

for (const [name, others, want] of [
  ['larry', ['gary', 'harry'], 'larry | gary harry'],
  ['larry', ['harry', 'gary'], 'larry | gary harry'],
  ['gary', ['larry', 'harry'], 'larry harry | gary'],
]) {
  test(`bands: cuts from ${name} to ${others.join(' and ')} share one band`, () => {
    heal();
    scrollAway();

    for (const other of others) cut(name, other);
    const labels = draw().filter(text => text.includes('cut'));

    equal(picture(), want, 'the bands');
    equal(labels, ['the network is cut here'], 'their labels');

    cluster.add({ kind: 'command', node: 'larry', line: 'status', ok: true, after: 60_000 });
    heal();
    const healed = draw().filter(text => /cut|↔/.test(text));

    equal(healed, ['cut'], 'the labels after the heal');
    equal(picture(), want, 'the bands after the heal');
  });
}

test('bands: a cut that has ended does not attract those in force', () => {
  scrollAway();
  const id = cut('gary', 'harry');
  cut('larry', 'harry');
  cluster.add({ kind: 'fault', id, on: false, after: 1000 });

  cut('larry', 'gary');
  draw();

  equal(picture(findCuts(page.diagram).filter(band => band.isNow)), 'larry | gary harry', 'the bands in force');
});

test('bands: a healed band labels the stretch in which only one direction was cut', () => {
  heal();
  scrollAway();
  const passTime = () => {
    for (let i = 0; i < 3; i++) cluster.add({ kind: 'refused', node: 'harry', plate: 'A', why: 'full', after: 1000 });
  };

  inject({ cut: ['larry>gary'] });
  passTime();
  inject({ cut: ['gary>larry'] });
  passTime();
  heal();

  equal(draw().filter(text => /[→↔]/.test(text)), ['larry → gary', 'gary ↔ larry'], 'the labels');
});
