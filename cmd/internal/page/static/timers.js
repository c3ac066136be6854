// Draws each voter's election timer as a ring that runs down, between the diagram and the cards.
import { firstFrom, lastIndexUpTo } from './timescale.js';
import { duration } from './words.js';

/**
 * @typedef {object} Timer see raft.Timer
 * @property {number} at when the node set it
 * @property {number} due when it expires; 0 if it is stopped
 * @property {number} attempts
 */

const SEGMENTS = 32; // of a ring; the saved picture can't draw part of an arc

/** @param {import('./arrowlabels.js').Diagram} diagram */
export function drawTimers({ pen, view, history, labels, targets }) {
  const { scale, subject: { timers } } = history, { theme, position, right, small } = view, x = (right + view.lotLeft) / 2;
  if (!timers.size) return;
  // The live picture glides along a logarithmic axis. The rings run evenly instead, but wait for it at the next event.
  const time = view.now ? Math.min(view.now, scale.times[lastIndexUpTo(scale.positions, position) + 1] ?? Infinity) : scale.time(position);
  pen.text('timer', right + (small ? 4 : 13), 15, { size: 15, weight: 500, colour: theme.soft });
  for (const { name, line, height } of view.rows) {
    const settings = timers.get(name) ?? [], timer = settings[firstFrom(settings, 'at', time) - 1];
    const { state, group } = history.node(name).at(position) ?? {};
    if (!timer?.due || state !== 'up' || !group?.voters.includes(name) || group.leader === name) continue;
    const left = Math.max(0, timer.due - time), radius = Math.min(small ? 11 : 17, height / 3);
    drawRing(pen, [x, line, radius], 1, theme.line);
    drawRing(pen, [x, line, radius], left && left / (timer.due - timer.at), group.leader ? theme.ink : theme.bad);
    const text = group.leader
      ? [`${name}'s election timeout expires in ${duration(left)}.`, `Every heartbeat or entry from ${group.leader} resets it.`]
      : [`${name} asks for pre-votes in ${duration(left)}.`, 'It keeps asking until it wins or hears from a leader.'];
    targets.addPoint('note', { text }, x, line);
    const places = [-21, 21, 46].filter(dy => dy + 8 < height / 2).map(dy => [right - 6, line + dy]);
    if (timer.attempts > 1) labels.add(null, `still asking (${timer.attempts}×)`, places, { size: 16, colour: theme.bad, align: 'right' });
  }
}

/** @type {(pen: import('./pen.js').Pen, circle: number[], share: number, colour: string) => void} Draws part of a ring, from the top. */
export function drawRing({ c }, [x, y, radius], share, colour) {
  Object.assign(c, { strokeStyle: colour, lineWidth: radius * .45 });
  c.beginPath();
  for (let i = 0; i <= SEGMENTS; i++) {
    const angle = 2 * Math.PI * share * i / SEGMENTS;
    c[i ? 'lineTo' : 'moveTo'](x - radius * Math.sin(angle), y - radius * Math.cos(angle));
  }
  c.stroke();
}
