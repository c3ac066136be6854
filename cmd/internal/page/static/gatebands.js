// Draws below each node's line which gates the node runs, and from which node they came.
import { FADE } from './pen.js';
import { firstFrom } from './timescale.js';
import { gateNames } from './words.js';

const bandHeight = ({ density }) => density === 'wide' ? 28 : density === 'medium' ? 8 : 3;

/** Draws a band while a node runs gates. The band is hatched while another node runs some of them, too. */
export function drawGates(diagram) {
  const { pen, view, history, labels } = diagram, { theme } = view, height = bandHeight(view);
  for (const row of view.rows) for (const name of row.members) {
    for (const { period: band, start, left, right } of diagram.periods(history.node(name).bands)) {
      const bottom = row.top + row.height, top = bottom - height;
      diagram.targets.addArea('gates', band, left, top, right, bottom);
      pen.box(left, top, right - 2, bottom, theme.band, 6);
      if (band.twice.length) pen.hatch(left, top, right - 2, bottom, { colour: theme.faint, width: 1.5, step: 8 });
      // A band that fills the whole width needs no label, because the same gates stand below the name of the node.
      if (height < 20 || row.members.length > 1 || start < view.left && band.to > view.position) continue;
      const label = describe(band), style = { size: 17, colour: theme.bandInk, background: theme.band };
      labels.addInBand(label, pen.textWidth(label, 17), start, [view.left + FADE, right], (top + bottom) / 2 + 1, style);
    }
  }
}

function describe({ gates, twice }) {
  if (!twice.length) return gateNames(gates);
  return twice.length === gates.length ? `${gateNames(gates)}, split` : `${gateNames(gates)}, ${twice.join(' ')} split`;
}

/** Draws a dotted arrow for gates that moved from one node to another. */
export function drawMoves(diagram) {
  const { pen, view, history, rows } = diagram, { c } = pen, colour = view.theme.soft, half = bandHeight(view) / 2;
  for (let i = firstFrom(history.moves, 'x', diagram.first); i < history.moves.length; i++) {
    const m = history.moves[i], from = rows.get(m.from), to = rows.get(m.to);
    if (m.start > view.position || !from || !to) continue;
    const x1 = diagram.x(m.start), x2 = diagram.x(m.x), y1 = from.top + from.height - half, y2 = to.top + to.height - half;
    diagram.targets.addLine('move', m, [x1, y1], [x2, y2]);
    diagram.labels.avoid([x1, y1], [(x1 + x2) / 2 - 4, (y1 + y2) / 2], [x2, y2]);
    c.strokeStyle = colour;
    c.lineWidth = 2;
    c.setLineDash([2, 5]);
    c.beginPath();
    c.moveTo(x1, y1);
    c.bezierCurveTo(x1 + 24, y1, x2 - 34, y2, x2 - 4, y2);
    c.stroke();
    c.setLineDash([]);
    if (m.x <= view.position) pen.arrowHead(x2, y2, 1, 0, 6, colour);
  }
}
