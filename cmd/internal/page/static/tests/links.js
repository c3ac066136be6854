// Opens the page of three nodes, for tests of how the diagram draws faulty links.
import { browser } from './browser.js';
import { connectCluster, openPage } from './screen.js';
import { SvgContext } from '../svg.js';

export const page = await openPage({ node: '', faults: true });
export const cluster = connectCluster(page, ['larry', 'gary', 'harry']);

let lastID = 0;

/** Injects a fault, and returns its ID. */
export function inject(fields) {
  const id = String(++lastID);
  cluster.add({ kind: 'fault', id, on: true, what: 'link', after: 1000, ...fields });
  return id;
}

/** Ends all faults, one shortly after the other, as "heal" does. */
export function heal() {
  [...page.history.faults.keys()].forEach((id, i) => cluster.add({ kind: 'fault', id, on: false, after: i ? 20 : 1000 }));
}

/** Draws the present, and returns the diagram's labels. */
export function draw() {
  browser.now = cluster.at;
  browser.stream.beat();
  page.goLive();
  page.rows.settle();
  browser.draw();
  return document.querySelector('#diagram').getContext().texts;
}

/** Adds events until the diagram shows nothing of what has happened so far. */
export function scrollAway() {
  for (let i = 0; i < 30; i++) cluster.add({ kind: 'refused', node: 'larry', plate: 'A', why: 'full', after: 1000 });
  draw();
}

/** Returns the lines of the diagram as it would be saved. */
export function drawSVG() {
  const context = new SvgContext(page.area.width, page.area.height);
  page.diagram.draw(context, page.view);
  return context.toString('').split('\n');
}
