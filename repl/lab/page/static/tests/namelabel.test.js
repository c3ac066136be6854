import test from 'node:test';
import { differAtStart } from '../namelabel.js';
import { equal } from './cluster.js';

test('names: the page keeps whichever end tells them apart', () => {
  for (const [names, want] of [
    ['demo-parking-0', false],
    ['demo-parking-1 demo-parking-11 larry harry', false],
    ['alice-macbook-pro alina-macbook-pro teacher', true],
  ]) {
    equal(differAtStart(names.split(' ')), want, `whether ${names} differ at the start`);
  }
});
