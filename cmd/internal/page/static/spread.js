// How far a change has spread: which nodes have it, since when, and whether a fault stopped the message to the others.
import { firstFrom } from './timescale.js';
import { SETTINGS, allNodes, count, duration, gateList, list, nodeNames } from './words.js';

/** Whether people make such changes or requests. Nodes make all others. */
export const isFromUser = ({ plate, what }) => !!plate || what === 'set';

/** Says what some changes did, all of which a node made at once. */
export function describeChanges(node, changes) {
  const moves = changes.filter(change => change.plate), { what, plate, gate, key, value } = moves[0] ?? changes.find(isFromUser) ?? changes[0];
  if (moves.length > 1) return `${count(moves.length, 'vehicle')} came in or left at ${node}.`;
  if (plate) return `${plate} ${what === 'exit' ? 'left' : 'came in'} at ${node}${gate ? ` through gate ${gate}` : ''}.`;
  if (what === 'set') return `${node} set ${SETTINGS[key] ?? key} to ${value}.`;
  const claims = changes.filter(change => change.what === 'claim').map(change => change.gate);
  return claims.length ? `${node} recorded that it runs ${gateList(claims)}.` : `${node} updated its gate counters.`;
}

/** Returns the nodes that run at a position, those of them that have the change, and how it reached them. */
function findKnowers(history, change, position) {
  const at = name => history.node(name).at(position), running = history.running(position).map(node => node.name);
  const arrivals = new Map(); // by node
  for (const seen of change.seen) {
    const isSameLife = history.node(seen.node).at(seen.x)?.life === at(seen.node)?.life;
    if (seen.x <= position && isSameLife && !arrivals.has(seen.node)) arrivals.set(seen.node, seen);
  }
  // Nodes with equal digests have the same changes, even if this page has missed the event about their arrival.
  const digests = new Set(running.filter(name => arrivals.has(name)).map(name => at(name).digest).filter(Boolean));
  return { running, arrivals, knowers: running.filter(name => arrivals.has(name) || digests.has(at(name).digest)) };
}

/** Reports whether a node got a change because it had asked for what it had missed. */
export const hasAsked = seen => seen.lane === 'pull' || seen.lane === 'state';

/** Says when each other node got a change, up to a position. */
export function describeWay(history, change, position) {
  const { arrivals, knowers } = findKnowers(history, change, position);
  const others = [...arrivals.values()].filter(seen => seen.node !== change.node);
  const steps = others.map(seen => `${seen.node} knew about it ${duration(seen.at - change.at)} later${hasAsked(seen) ? ' because it asked' : ''}`);
  if (steps.length) return steps.join('; ') + '.';
  return knowers.some(name => name !== change.node) ? '' : 'No other node knows about it.';
}

/** Says which nodes have a change at a position. */
export function describeSpread(history, change, position) {
  const { running, arrivals, knowers } = findKnowers(history, change, position);
  const others = running.filter(name => !knowers.includes(name)), stopped = findLosses(history, change, position).filter(name => others.includes(name));
  if (!knowers.length) return change.seen.length ? 'No running node knows about it.' : '';
  if (stopped.length || others.length && knowers.length === 1) {
    const knowing = knowers.length > 1 ? `${nodeNames(knowers)} know about it.` : `Only ${knowers[0]} knows.`;
    return stopped.length ? `${knowing} The message to ${nodeNames(stopped)} was lost.` : knowing;
  }
  if (others.length) return `${nodeNames(knowers)} know about it, but ${nodeNames(others)} ${others.length > 1 ? 'do' : 'does'} not.`;
  if (running.length === 1) return 'No other node is running.';
  const all = allNodes(running.length);
  if (!running.every(name => arrivals.has(name))) return `${all} know about it.`;
  const recovery = describeRecovery(history, change, position);
  if (recovery) return recovery;
  const last = Math.max(...running.map(name => arrivals.get(name).at)), asked = running.filter(name => hasAsked(arrivals.get(name)));
  return `${all} knew about it ${duration(last - change.at)} later${asked.length ? `; ${list(asked)} had to ask` : ''}.`;
}

/** Says how a change has reached the nodes that its author's message did not reach. Returns '' if there are none. */
export function describeRecovery(history, change, position) {
  const author = change.node, lost = findLosses(history, change, position);
  const isCut = (node, x) => history.allFaults.some(fault => fault.from <= x && x < fault.to && fault.cut.has(`${author}>${node}`));
  const late = [...findKnowers(history, change, position).arrivals.values()]
    .filter(seen => seen.lane && seen.lane !== 'log' && (lost.includes(seen.node) || isCut(seen.node, seen.x)));
  if (!late.length) return '';
  const describe = seen => {
    const askers = late.filter(other => hasAsked(other) && other.from === seen.from).map(other => other.node);
    if (hasAsked(seen)) return `${nodeNames(askers)} asked ${seen.from ?? 'another node'} for it`;
    if (seen.from) return seen.from === author ? `${author} sent it again` : `${seen.from} passed it on`;
    return isCut(seen.node, seen.x) ? 'another node passed it on' : 'another message brought it';
  };
  const names = late.map(seen => seen.node), ways = [...new Set(late.map(describe))], later = duration(late.at(-1).at - change.at);
  const miss = names.every(name => lost.includes(name)) ? `The message to ${nodeNames(names)} was lost`
    : `${author} could not reach ${nodeNames(names)}`;
  return `${miss}, but ${later} later ${ways.length > 2 ? 'they had it from other nodes' : list(ways)}.`;
}

/** Returns the nodes for which a fault has stopped the message about a change. */
function findLosses({ drops }, change, position) {
  const since = drops.slice(firstFrom(drops, 'x', change.seen[0]?.x ?? Infinity));
  return [...new Set(since.filter(drop => drop.x <= position && drop.dots.includes(change.dot)).flatMap(drop => drop.to))];
}
