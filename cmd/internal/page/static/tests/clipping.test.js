import test from 'node:test';
import { equal } from './cluster.js';
import { draw, drawSVG, heal, inject, page } from './links.js';

test('a delay that has scrolled away leaves no line among the names', () => {
  inject({ effects: { links: [{ from: 'larry', to: 'gary', delay: 20 }] } });
  heal();
  draw();
  const { left, right } = page.view;

  page.position = page.history.allFaults[0].to + (right - left + 100) / page.zoom;
  const lines = drawSVG(), before = lines.slice(0, lines.findIndex(line => line.includes('stroke-dasharray="2 5"'))).join('');

  equal(before.split('<g clip-path').length - before.split('</g>').length, 1, 'the clip paths around the dotted line');
});
