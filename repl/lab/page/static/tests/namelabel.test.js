import test from 'node:test';
import { keepsStart } from '../namelabel.js';
import { equal } from './cluster.js';

test('names: each label keeps whichever end tells its node from the others', () => {
  for (const [nodes, want] of [
    ['demo-parking-0', ''],
    ['demo-parking-1 demo-parking-11 teacher', ''],
    ['alice-laptop alina-laptop teacher', 'alice-laptop alina-laptop'],
    ['alice-laptop bob-laptop workshop-parking-0 workshop-parking-1', 'alice-laptop bob-laptop'],
    ['eu-west-parking-0 eu-west-parking-1 us-west-parking-0', 'eu-west-parking-0 us-west-parking-0'],
  ]) {
    const names = nodes.split(' ');

    const got = names.filter(name => keepsStart(name, names));

    equal(got.join(' '), want, `the labels that keep their start among ${nodes}`);
  }
});
