import { isUp } from './nodehistory.js';

/**
 * Returns which node sent a message and at which position, or {} if the events do not prove it.
 *
 * A gossiped change whose route is unknown names only its author. If a fault stopped the author's message, the change
 * came in a later one: from another node, or from the author after the end of the cut. The event does not say when the later
 * message was sent. But if only one node had the change and could reach the receiver, that node was the sender.
 *
 * Events from before the stream began have no digest. They do not say how the changes travelled.
 */
export function findRoute(history, event, x) {
  if (!event.digest) return {};
  const { made = [] } = event; // a whole state does not list its changes
  const { group } = history.node(event.node).now, cuts = from => history.allFaults.filter(fault => fault.cut.has(from + '>' + event.node));
  const from = (sender, since) => {
    const start = Math.min(x, Math.max(since, ...cuts(sender).map(cut => cut.to)));
    return { sender, start, isAfterCut: start > since };
  };
  const had = history.changes.get(event.dots?.[0] ?? made[0]?.dot)?.seen ?? [];
  // Serf can pass a change on before the node has reported it.
  if (event.via && (event.via !== event.from || !event.sent)) return from(event.via, had.find(s => s.node === event.via)?.x ?? x);
  if (event.sent && event.from && event.lane !== 'log') {
    // A node can ask another one before that node has all changes of its answer. The arrow starts when it had them.
    const since = made.flatMap(c => history.changes.get(c.dot)?.seen.filter(s => s.node === event.from).map(s => s.x) ?? []);
    return { sender: event.from, start: Math.min(x, Math.max(history.scale.position(event.sent), ...since)) };
  }
  if (group) {
    // The leader carries out an entry first. Then it sends the others the news that the entry is committed.
    // While it waits for its disk, the news can leave sooner.
    const entry = history.consensus.committed.get(group.leader)?.find(e => e.dots.includes(made[0]?.dot));
    const leader = had.find(s => s.node === group.leader) ?? (entry && { node: entry.node, x: entry.to });
    if (!leader || leader.node === event.node || event.lane === 'state') return {};
    if (event.sent) return { sender: leader.node, start: history.scale.position(event.sent) };
    return from(leader.node, history.consensus.earliest(leader.node, event.node, leader.x));
  }
  if (event.lane !== 'gossip') return {};
  const sources = had.filter(s => s.node !== event.node && isUp(history.node(s.node).now) && cuts(s.node).every(cut => cut.to <= x));
  if (sources.length !== 1) return {};
  return from(sources[0].node, sources[0].x);
}
