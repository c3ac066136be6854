// Chooses what free play suggests next. It depends only on the run, so it also fits after a reload, and after going back.
//
// An advice has a text, and the label of a button. The button runs a line at a node, at a speed. Or it opens the comparison,
// a new run, or another page.
import { count, sides } from './page/words.js';

const PLATES = ['BUS', 'JEEP', 'MINI', 'LIMO', 'COUPE', 'TRUCK'];
const MOST_WHILE_CUT = 5; // vehicles to suggest during one partition; a large lot would never get full

/** For the ledger of a run: the name of the other one, and the address of its free play. */
export const OTHER = {
  crdt: { name: 'Raft', address: 'play.html?ledger=raft#ledger=raft' },
  raft: { name: 'a CRDT', address: 'play.html' },
};

const COURSE = { text: 'The course explains how all this works, in ten lessons.', label: 'Take the course', address: 'lesson-1.html' };

const findSides = (history, names) => sides(names, new Set([...history.faults.values()].flatMap(fault => [...fault.cut])));
const isEntry = ({ line = '' }) => /^(gate \d+ enter|track_entry) /.test(line);

/** Returns a command that lets a new vehicle in at a node: by a gate of this node, if it runs one. */
function enterAt(history, inputs, node) {
  const used = new Set([...history.changes.values()].map(change => change.plate)), [gate] = history.node(node).now.gates;
  const isRefused = plate => inputs.some(input => input.line?.includes(plate)); // the other ledger may let it in
  const plate = PLATES.find(plate => !used.has(plate) && !isRefused(plate)) ?? `CAR ${history.changes.size}`;
  return { node, line: gate ? `gate ${gate} enter "${plate}"` : `track_entry "${plate}" 1` };
}

export const advise = (history, inputs, hasCompared, { ledger, hasDisks } = {}) =>
  (ledger === 'raft' ? adviseUnderRaft : adviseUnderCRDT)(history, inputs, hasCompared, hasDisks);

function adviseUnderCRDT(history, inputs, hasCompared) {
  const all = [...history.nodes.values()], up = all.filter(node => node.now.state === 'up'), names = up.map(node => node.name);
  const dead = all.find(node => node.now.state === 'dead'), [node, ...others] = names;
  if (dead) {
    const text = `${dead.name} has lost its list. When it restarts, it copies the list from another node, if any is up.`;
    return { text, label: `Start ${dead.name} again`, node: node ?? dead.name, line: `restart ${dead.name}` };
  }
  if (findSides(history, names).length > 1) return adviseWhileCut(history, inputs, up);
  if (node && !inputs.some(isEntry)) {
    const text = 'Watch in slow motion as news of a vehicle reaches the other nodes.';
    return { text, label: 'Let a vehicle in', speed: 'messages', ...enterAt(history, inputs, node) };
  }
  if (others.length && !history.allFaults.some(fault => fault.cut.size)) {
    const text = 'You can drop a moving message by clicking it. But what if a node gets no messages at all?';
    return { text, label: `Cut ${node} off`, node, line: `partition ${node} | ${others.join(' ')}` };
  }
  if (!hasCompared) {
    const text = 'Here each node decides alone. Under Raft, a majority must agree. What would your commands do there?';
    return { text, label: 'Compare with Raft', compares: true };
  }
  if (others.length && !history.lives.some(life => life.turn === 'died')) {
    const text = `Each gate runs on one node. What happens to ${node}’s gates if it dies?`;
    return { text, label: `Kill ${node}`, node: others[0], line: `kill-node ${node}` };
  }
  if (node && all.length < 4) {
    return { text: 'A cluster can grow: “start NAME” adds a node, up to five.', label: 'Start mary', node, line: 'start mary' };
  }
  return COURSE;
}

/** Fills the lot on all sides of a partition in turn, until they have more vehicles than it has spaces. Then heals. */
function adviseWhileCut(history, inputs, nodes) {
  const vehicles = new Set(nodes.flatMap(node => node.vehicles().map(vehicle => vehicle.plate))).size;
  const { name, now: { taken, spaces } } = nodes.toSorted((a, b) => a.now.taken - b.now.taken)[0];
  const tries = inputs.slice(inputs.findLastIndex(input => input.line === 'heal') + 1).filter(isEntry).length;
  if (vehicles <= spaces && taken < spaces && tries < MOST_WHILE_CUT) {
    const text = `${name} counts ${count(spaces - taken, 'free space')} and can’t hear the other side. Can you overfill the lot?`;
    return { text, label: `Let a vehicle in at ${name}`, ...enterAt(history, inputs, name) };
  }
  const text = `In all, the sides have ${count(vehicles, 'vehicle')} for ${count(spaces, 'space')}. What happens when they reconnect?`;
  return { text, label: 'Heal the network', node: name, line: 'heal' };
}

/** In the run of an earlier version, the nodes have no disks, so a voter's log ends with its process. */
function adviseUnderRaft(history, inputs, hasCompared, hasDisks) {
  const all = [...history.nodes.values()], up = all.filter(node => node.now.state === 'up'), names = up.map(node => node.name);
  const members = up.filter(node => node.now.group?.voters.length); // a restarted node is none until a leader takes it in
  const [newest] = members.map(node => node.now.group).sort((a, b) => b.term - a.term || !a.leader - !b.leader);
  const { leader, voters = [] } = newest ?? {}, living = voters.filter(name => members.some(node => node.name === name));
  const isMajority = nodes => nodes.filter(name => living.includes(name)).length > voters.length / 2;
  const dead = all.find(node => node.now.state === 'dead');
  if (hasDisks && dead && (!isMajority(living) || !history.faults.size)) {
    const text = `${dead.name}’s log is safe on disk.${isMajority(living) ? '' : ' The lot recovers once a majority is back.'}`;
    return { text, label: `Start ${dead.name} again`, node: names[0] ?? dead.name, line: `restart ${dead.name}` };
  }
  if (!hasDisks && !isMajority(living)) {
    const text = 'This lot can’t recover: too many voters have died, and without disks their logs are gone.';
    return { text, label: 'Start again', startsAgain: true };
  }
  const groups = findSides(history, names);
  if (groups.length > 1) return adviseMajority(history, inputs, names, groups.find(isMajority));
  const isLed = names.includes(leader), isFaulty = history.faults.size > 0;
  if (dead && !hasDisks && (isLed || !isFaulty)) { // only a leader can take a node in
    const warning = isMajority(living.slice(1)) ? '' : ' Until then, the lot can’t survive another lost voter.';
    const text = `${dead.name} has lost its log and will copy the leader’s when it restarts.${warning}`;
    return { text, label: `Start ${dead.name} again`, node: living[0], line: `restart ${dead.name}` };
  }
  if (!isLed) {
    const text = 'With no leader, the lot accepts no changes. To elect one, a majority of voters must reach each other.';
    const remedy = isFaulty ? { label: 'Heal the network', line: 'heal' } : { label: 'Ask why', line: 'status' };
    return { text, node: living[0] ?? names[0], ...remedy };
  }
  const others = names.filter(name => name !== leader);
  if (!inputs.some(isEntry)) {
    const text = `Watch in slow motion as ${leader}, the leader, waits for a majority to store a vehicle.`;
    return { text, label: 'Let a vehicle in', speed: 'messages', ...enterAt(history, inputs, leader) };
  }
  if (others.length && !history.allFaults.some(fault => fault.cut.size)) {
    const text = 'You can drop a moving message by clicking it. But what if the leader gets no messages at all?';
    return { text, label: `Cut ${leader} off`, speed: 'messages', node: leader, line: `partition ${leader} | ${others.join(' ')}` };
  }
  if (!hasCompared) {
    const text = 'Here a majority must agree. Under a CRDT, each node decides alone. What would your commands do there?';
    return { text, label: 'Compare with a CRDT', compares: true };
  }
  if (isMajority(others) && !isFaulty && !history.lives.some(life => life.turn === 'died')) {
    const text = `Kill ${leader}, the leader, and watch the others elect a new one in slow motion.`;
    return { text, label: `Kill ${leader}`, speed: 'messages', node: others[0], line: `kill-node ${leader}` };
  }
  if (all.length < 4) {
    const text = 'A fourth node copies the log but can’t vote. With five, all vote.';
    return { text, label: 'Start mary', node: leader, line: 'start mary' };
  }
  return COURSE;
}

/** Tries a vehicle on a side of a partition that has no majority, and fills the lot on the side that has one. Then heals. */
function adviseMajority(history, inputs, names, majority = []) {
  const tries = inputs.slice(inputs.findLastIndex(({ line = '' }) => /\b(partition|isolate|link|pause)\b/.test(line)) + 1).filter(isEntry);
  const minority = names.filter(name => !majority.includes(name));
  const enter = (text, name) => ({ text, label: `Let a vehicle in at ${name}`, ...enterAt(history, inputs, name) });
  if (!tries.some(({ node }) => minority.includes(node))) {
    return enter(`${minority[0]} cannot reach a majority. Will it let a vehicle in?`, minority[0]);
  }
  const { taken, spaces } = history.node(majority[0] ?? minority[0]).now;
  if (majority.length && taken < spaces && tries.length < MOST_WHILE_CUT) {
    return enter(`Only ${majority[0]}’s side has a majority. Can it fill its ${count(spaces - taken, 'free space')}?`, majority[0]);
  }
  const text = majority.length ? `${minority[0]} can’t hear what the majority decides.` : 'No side has a majority.';
  return { text: text + ' What happens when the sides reconnect?', label: 'Heal the network', node: names[0], line: 'heal' };
}
