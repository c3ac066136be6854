// Chooses what free play suggests next. It depends only on the run, so it also fits after a reload, and after going back.
//
// An advice has a text, and the label of a button. The button runs a line at a node, at a speed. Or it opens the comparison,
// or another page.
import { count, sides } from './page/words.js';

const PLATES = ['BUS', 'JEEP', 'MINI', 'LIMO', 'COUPE', 'TRUCK'];
const MOST_WHILE_CUT = 5; // vehicles to suggest during one partition; a large lot would never get full

const isEntry = ({ line = '' }) => /^(gate \d+ enter|track_entry) /.test(line);

/** Returns a command that lets a new vehicle in at a node: by a gate of this node, if it runs one. */
function enterAt(history, node) {
  const used = new Set([...history.changes.values()].map(change => change.plate)), [gate] = history.node(node).now.gates;
  const plate = PLATES.find(plate => !used.has(plate)) ?? `CAR ${history.changes.size}`;
  return { node, line: gate ? `gate ${gate} enter "${plate}"` : `track_entry "${plate}" 1` };
}

export function advise(history, inputs, hasCompared) {
  const all = [...history.nodes.values()], up = all.filter(node => node.now.state === 'up'), names = up.map(node => node.name);
  const dead = all.find(node => node.now.state === 'dead'), [node, ...others] = names;
  if (dead) {
    const text = `${dead.name} has lost its list. When it starts again, it copies the list of another node, if one runs.`;
    return { text, label: `Start ${dead.name} again`, node: node ?? dead.name, line: `restart ${dead.name}` };
  }
  const groups = sides(names, new Set([...history.faults.values()].flatMap(fault => [...fault.cut])));
  if (groups.length > 1) return adviseWhileCut(history, inputs, up);
  if (node && !inputs.some(isEntry)) {
    const text = 'Watch in slow motion how the news of a vehicle reaches the other nodes.';
    return { text, label: 'Let a vehicle in', speed: 'messages', ...enterAt(history, node) };
  }
  if (others.length && !history.allFaults.some(fault => fault.cut.size)) {
    const text = 'You can click a message on its way, and lose it. But what if a node gets no messages at all?';
    return { text, label: `Cut ${node} off`, node, line: `partition ${node} | ${others.join(' ')}` };
  }
  if (!hasCompared) {
    const text = 'Here each node decides alone. Under Raft, a majority must agree. What would your commands do there?';
    return { text, label: 'The same under Raft', compares: true };
  }
  if (others.length && !history.lives.some(life => life.turn === 'died')) {
    const text = `Each gate runs on one node. What happens to the gates of ${node} if it dies?`;
    return { text, label: `Kill ${node}`, node: others[0], line: `kill-node ${node}` };
  }
  if (node && all.length < 4) {
    return { text: 'A cluster can grow: “start NAME” adds a node, up to five.', label: 'Start mary', node, line: 'start mary' };
  }
  return { text: 'The course explains how all this works, in ten lessons.', label: 'Take the course', address: 'lesson-1.html' };
}

/** Fills the lot on all sides of a partition in turn, until they have more vehicles than it has spaces. Then heals. */
function adviseWhileCut(history, inputs, nodes) {
  const vehicles = new Set(nodes.flatMap(node => node.vehicles().map(vehicle => vehicle.plate))).size;
  const { name, now: { taken, spaces } } = nodes.toSorted((a, b) => a.now.taken - b.now.taken)[0];
  const tries = inputs.slice(inputs.findLastIndex(input => input.line === 'heal') + 1).filter(isEntry).length;
  if (vehicles <= spaces && taken < spaces && tries < MOST_WHILE_CUT) {
    const text = `${name} counts ${count(spaces - taken, 'free space')}, and hears nothing from the other side. Can you overfill the lot?`;
    return { text, label: `Let a vehicle in at ${name}`, ...enterAt(history, name) };
  }
  const text = `Together, the sides have ${count(vehicles, 'vehicle')} for ${count(spaces, 'space')}. What happens when they meet again?`;
  return { text, label: 'Heal the network', node: name, line: 'heal' };
}
