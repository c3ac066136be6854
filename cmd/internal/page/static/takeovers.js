// Which gates run where, and which node took them from which.
import { isUp } from './nodehistory.js';

/** Records which gates each node runs from a position on, and which of them run on another node, too. */
export function recordGates(nodes, x) {
  const running = nodes.filter(n => isUp(n.now));
  for (const node of nodes) {
    const gates = isUp(node.now) ? node.now.gates : [];
    node.setBand(x, gates, gates.filter(g => running.some(other => other !== node && other.now.gates.includes(g))));
  }
}

const lastBand = (nodes, gate) =>
  nodes.flatMap(node => node.bands.findLast(band => band.gates.includes(gate)) ?? []).sort((a, b) => b.to - a.to)[0];

/** Reports whether a node starts only gates that it ran last itself. Under Raft, it does so after each time without a leader. */
export const isResuming = (nodes, { node, gates }) => gates.every(gate => lastBand(nodes, gate)?.node === node);

/** Returns, for the gates that a node starts now, which other node ran them last, and until when. */
export function findTakeovers(nodes, event, x) {
  const moves = new Map();
  for (const gate of event.gates) {
    const last = lastBand(nodes, gate);
    if (!last || last.to === Infinity || last.node === event.node) continue;
    const move = moves.get(last.node) ?? { from: last.node, start: last.to, to: event.node, x, gates: [] };
    move.gates.push(gate);
    moves.set(last.node, move);
  }
  return [...moves.values()];
}
