// With --ledger raft, this module draws which node leads, and which entries in each node's log wait for a majority.
import { FADE } from './pen.js';

const MARKS = 38; // units above a line that the labels of its marks need
const ROLE_WIDTH = 118; // units that "leads in term 10" takes on a phone
const NOTICEABLE = 100; // milliseconds; a shorter wait has no label

/** Draws a bar at the top of a row while its node leads. */
export function drawReigns(diagram) {
  const { pen, view, rows, labels } = diagram, { theme } = view;
  const room = Math.min(26, view.rows[0].line - view.rows[0].top - MARKS), isThick = room >= 16;
  const height = isThick ? room : view.density === 'slim' ? 3 : 8, size = isThick ? Math.min(17, height * .8) : 13;
  // Arrows show up better on a pale bar, but it could be mistaken for the gates' bar if that is visible.
  const [background, colour] = isThick && diagram.history.hidden.has('gates') ? [theme.line, theme.ink] : [theme.soft, theme.background];
  for (const { period: leadership, start, left, right } of diagram.periods(diagram.history.consensus.leaderships)) {
    const row = rows.get(leadership.node), top = row?.top;
    if (!row) continue;
    diagram.targets.addArea('leadership', leadership, left, top, right, top + height);
    pen.box(left, top, right - 2, top + height, background, 6);
    if (view.density === 'slim' || row.members.length > 1) continue;
    const texts = isThick ? [`leads in term ${leadership.term}`, 'leader'] : ['leader'];
    const style = { size, weight: 650, colour, background };
    const y = isThick ? top + height / 2 + 1 : top - 1; // a thin bar leaves the room below it to the marks
    if (labels.addLongest(pen, texts, start, [view.left + FADE, right], y, style) || leadership.to <= view.position) continue;
    labels.add(null, 'leader', [[left - 5, y]], { size, weight: 650, colour: theme.soft, align: 'right' });
  }
}

/** Keeps labels clear of each node's role, which reaches into the diagram on a phone: see rows.css. */
export function reserveRoles({ view, labels, history }) {
  if (!view.small || view.density === 'slim') return;
  for (const { name, top, height } of view.rows) {
    const { state, group } = history.node(name).at(view.position) ?? {}, middle = top + height / 2;
    if (state === 'up' && group?.leader) labels.reserved.push({ left: 0, right: ROLE_WIDTH, top: middle + 12, bottom: middle + 29 });
  }
}

/** Draws an empty frame around a node's line while an entry waits in the log of the node. */
export function drawWaiting(diagram) {
  const { pen, view, rows, targets } = diagram, { c } = pen, half = view.density === 'slim' ? 5 : 9;
  for (const { period: entry, start: left, right } of diagram.periods(diagram.history.consensus.entries)) {
    const row = rows.get(entry.node), width = right - left, y = row?.line;
    if (!row || width < half) continue; // the mark at the beginning of the frame hides it
    targets.addArea('waiting', entry, left, y - half, right, y + half);
    c.globalAlpha = diagram.strength(entry.dots);
    c.strokeStyle = view.theme.soft;
    c.lineWidth = 2;
    c.beginPath();
    c.roundRect(left, y - half, width, 2 * half, Math.min(half, width / 2));
    c.stroke();
    c.globalAlpha = 1;
    if (view.density !== 'slim' && !entry.isAgain && entry.to > view.position) labelWaiting(diagram, entry, left, y);
  }
}

/** Labels an entry that has waited for so long that people notice. */
function labelWaiting({ view, labels, history }, entry, x, y) {
  const plate = entry.wants.find(want => want.plate)?.plate, waited = history.scale.time(view.position) - history.scale.time(entry.from);
  if (plate && waited > NOTICEABLE) labels.add(entry, plate + ' waits', [[x, y - 28], [x, y + 28]], { size: view.small ? 16 : 18, weight: 650, colour: view.theme.soft });
}
