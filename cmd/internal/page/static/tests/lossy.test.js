import test from 'node:test';
import { equal } from './cluster.js';
import { draw, drawSVG, heal, inject, scrollAway } from './links.js';

const both = { from: 'larry', to: 'gary', both: true }, oneWay = { from: 'gary', to: 'harry' };
const labels = () => draw().filter(text => /lossy|slow/.test(text));
const countDashed = () => drawSVG().filter(line => line.includes('stroke-dasharray="12 16"')).length;

for (const [name, faults, want, lines] of [
  ['both ways', [[{ ...both, drop: .5 }]], ['lossy: larry ↔ gary 50%'], 1],
  ['one way', [[{ ...oneWay, drop: .07 }]], ['lossy: gary → harry 7%'], 1],
  ['pushes', [[{ ...oneWay, dropPushes: true }]], ['lossy: gary → harry pushes'], 1],
  ['all links', [[both, { ...oneWay, both: true }, { ...both, to: 'harry' }].map(link => ({ ...link, drop: .3 }))],
    ['lossy: 6 links 30%', 'lossy: 6 links 30%'], 2],
  ['with a delay', [[{ ...both, drop: .5 }], [{ ...both, delay: 20 }]], ['slow and lossy'], 1],
  ['everything, which is a cut', [[{ ...both, drop: 1 }]], [], 0],
]) {
  test(`lossy links: ${name}`, () => {
    heal();
    scrollAway();

    for (const links of faults) inject({ effects: { links } });

    equal(labels(), want, 'the labels');
    equal(countDashed(), lines, 'the dashed lines');

    heal();

    equal(labels(), [], 'the labels after the heal');
    equal(countDashed(), lines, 'the dashed lines after the heal');
  });
}
