import './browser.js';
import test from 'node:test';
import { chooseColumns } from '../car.js';
import { Labels } from '../labels.js';
import { Layout, stack } from '../layout.js';
import { Spaces, choosePlates, describeVehicle } from '../spaces.js';
import { escape } from '../svg.js';
import { Cluster, START, equal, random, seed } from './cluster.js';

test('rows: in the order of the starts, and by side while the network is cut', () => {
  const c = new Cluster(['a', 'b', 'c', 'd']), layout = new Layout(c.history), rows = x => layout.rows(x - 100, x).map(row => row.name).join('');
  const before = c.history.scale.position(c.at), cut = c.cut(['a', 'c'], ['b', 'd']), healed = c.heal();
  equal([before, cut, healed, healed + 200].map(rows), ['abcd', 'acbd', 'acbd', 'abcd'], 'before, while, and after the viewer sees the cut');
});

test('rows: 20 fit, and more than 24 nodes share rows by content', () => {
  const names = n => Array.from({ length: n }, (_, i) => 'n' + i), rows = c => new Layout(c.history).rows(0, c.history.scale.position(c.at));
  const { places } = stack(rows(new Cluster(names(20))), 38, 590);
  if (places.length !== 20 || places[0].height < 16) throw new Error(`${places.length} rows of ${places[0].height}`);
  const c = new Cluster(names(40));
  c.enter('n3', 'A');
  equal(rows(c).map(row => row.members.length), [39, 1], 'rows of 40 nodes');
  c.cut(...names(40).map(name => [name]));
  equal(rows(c).length, 40, 'rows if no node reaches another');
});

test('lots: a large lot shows the vehicles that differ, then the latest', () => {
  const vehicle = i => ({ dot: 'larry/1:-' + i, plate: 'P' + i, gate: 1, node: 'larry', at: START - 10_000 + i });
  for (const [vehicles, shown] of [[0, []], [1, ['P0']], [12, ['P5', 'P6', 'P7', 'P8', 'P9', 'P10', 'P11']], [100, ['P93', 'P94', 'P95', 'P96', 'P97', 'P98', 'P99']]]) {
    const c = new Cluster(['larry', 'gary'], { spaces: 100, vehicles: Array.from({ length: vehicles }, (_, i) => vehicle(i)) });
    equal(choosePlates(new Spaces(c.history).lots(['larry', 'gary']), 8), shown, `${vehicles} vehicles`);
  }
  const c = new Cluster(['larry', 'gary'], { spaces: 100 });
  c.enter('larry', 'ONLY LARRY');
  for (let i = 0; i < 101; i++) c.receive('gary', [c.enter('larry', 'S' + i)], { digest: 'without ONLY LARRY ' + i });
  equal(choosePlates(new Spaces(c.history).lots(['larry', 'gary']), 4), ['ONLY LARRY', 'S99', 'S100'], 'an overfull lot');
});

test('lots: each vehicle has one place, and is outside the spaces only if none is free', () => {
  const next = random(seed), c = new Cluster(['larry', 'gary'], { spaces: 4 }), spaces = new Spaces(c.history);
  for (let i = 0; i < 500; i++) {
    const node = ['larry', 'gary'][next(2)], vehicles = c.history.node(node).vehicles();
    c.spaces = 1 + next(8);
    if (vehicles.length > next(12)) c.leave(node, vehicles[next(vehicles.length)]);
    else c.enter(node, 'P' + next(20));
    for (const lot of spaces.lots(['larry', 'gary'])) {
      if (choosePlates([lot], 8)) continue; // the page does not draw it whole
      const plates = lot.spaces.filter(Boolean).map(vehicle => vehicle.plate).sort(), cells = Math.max(lot.view.spaces, lot.plates.size);
      equal([lot.spaces.length, plates], [cells, [...lot.plates.keys()].sort()], `the places of ${lot.nodes} after change ${i}`);
    }
  }
  c.spaces = 100_000_000;
  c.enter('larry', 'ALONE');
  equal(choosePlates(spaces.lots(['larry']), 8).length, Math.min(7, new Set(c.history.node('larry').vehicles().map(vehicle => vehicle.plate)).size), 'plates of a huge lot');
});

test('lots: a vehicle has the same space on all nodes, and says where it lacks', () => {
  const c = new Cluster(['larry', 'gary']), shared = c.enter('larry', 'A');
  c.receive('gary', [shared]);
  c.enter('larry', 'B');
  c.enter('gary', 'C');
  const lots = new Spaces(c.history).lots(['larry', 'gary']), [larry, gary] = lots;
  equal(lots.map(lot => lot.spaces.map(vehicle => vehicle?.plate ?? '')), [['A', 'B', '', ''], ['A', '', 'C', '']], 'spaces');
  equal([describeVehicle(larry.spaces[1], larry, lots).text, describeVehicle(gary.spaces[0], gary, lots)],
    ['not on gary', { isDifferent: false, text: 'gate 1' }], 'notes');
});

test('lots: the spaces stand in the grid in which the cars are largest', () => {
  const columns = (width, height) => [1, 3, 4, 6, 8].map(cars => chooseColumns(cars, width, height));
  equal([columns(270, 80), columns(400, 30), columns(270, 160)], [[1, 3, 2, 3, 4], [1, 3, 4, 6, 8], [1, 2, 2, 2, 3]], 'columns');
});

test('labels: no two overlap, and none stands on an arrow if there is another place', () => {
  const boxes = [], context = { measureText: text => ({ width: text.length * 10 }) };
  const pen = { c: context, theme: {}, textWidth: text => text.length * 10, text() {}, box: (left, top, right, bottom) => boxes.push([left, top, right, bottom]) };
  const labels = new Labels(), next = random(5);
  labels.begin('');
  labels.avoid([300, 0], [300, 45]);
  labels.add({}, 'arrow', [[280, 30], [280, 60]], { size: 16 });
  for (let i = 0; i < 200; i++) labels.add({}, 'label', [[next(900), 100 + next(200)], [next(900), 100 + next(200)]], { size: 16 });
  labels.draw(pen, 0, 1000);
  equal(boxes[0][1] > 45, true, 'the first label avoids the arrow');
  boxes.forEach(([l, t, r, b], i) => boxes.slice(i + 1).forEach(([left, top, right, bottom]) => {
    if (l < right && left < r && t < bottom && top < b) throw new Error(`label ${i} overlaps another one`);
  }));
});

test('picture: a plate stays text', () => {
  equal(escape('<a href="x">&\u0000\ud800</a>'), '&lt;a href=&quot;x&quot;&gt;&amp;\ufffd\ufffd&lt;/a&gt;', 'escaped');
});
