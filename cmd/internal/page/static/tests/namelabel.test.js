import test from 'node:test';
import { keepsEnd } from '../namelabel.js';
import { equal } from './cluster.js';

test('names: a label keeps the end of a name if that is what tells it from the others', () => {
  for (const [nodes, want] of [
    ['demo-parking-0', 'demo-parking-0'],
    ['demo-parking-1 demo-parking-11 teacher', 'demo-parking-1 demo-parking-11'],
    ['workshop-east workshop-west', 'workshop-east workshop-west'],
    ['alice-laptop alina-laptop christopher-thinkpad parking-0', 'parking-0'],
    ['eu-west-parking-0 eu-west-parking-1 us-west-parking-0', 'eu-west-parking-1'],
  ]) {
    const names = nodes.split(' ');

    const got = names.filter(name => keepsEnd(name, names));

    equal(got.join(' '), want, `the labels that keep their end among ${nodes}`);
  }
});
