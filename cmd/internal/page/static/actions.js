// The buttons: the command that each button runs, and the node that runs it.

const PLATES = ['B 52', 'ZEBRA 7', 'KITT', 'OUTATIME', 'ECTO 1', 'THX 1138', 'HAL 9000', 'MOE 1', 'DMC 12', 'R2 D2'];

const LONG = 30; // letters; a longer command does not fit on a button

/** Quotes a plate for the prompt, which has the same escapes as JSON for printable text. */
const quote = plate => JSON.stringify(plate);

/** Returns a plate that is in no lot. */
function newPlate(nodes) {
  const used = new Set(nodes.flatMap(node => node.vehicles().map(vehicle => vehicle.plate)));
  for (let i = 0; ; i++) {
    const plate = PLATES[i] ?? `CAR ${i + 1}`;
    if (!used.has(plate)) return plate;
  }
}

/**
 * Returns the actions of the buttons. selected is the node to kill, pause or cut off, and speaker is the node that runs
 * the other commands. info describes the server: see page.Info. turn is the number of clicks
 * so far. It selects the gate, so that the vehicles use the speaker's gates in turn, or all gates if it has none.
 */
export function findActions(history, { selected, speaker, info, turn }) {
  const nodes = [...history.nodes.values()], own = history.node(speaker).now.gates;
  const gates = own.length ? own : [...new Set(nodes.flatMap(n => n.now.gates))].sort((a, b) => a - b);
  const gate = gates[turn % gates.length] ?? 1, oldest = history.node(speaker).vehicles().sort((a, b) => a.at - b.at)[0];
  // Without the gates in the picture, a vehicle must not go to the node that happens to run one.
  const [enter, exit] = history.hidden.has('gates') ? [plate => `track_entry ${plate} 1`, plate => `track_exit ${plate}`]
    : [plate => `gate ${gate} enter ${plate}`, plate => `gate ${gate} exit ${plate}`];
  const arriving = quote(newPlate(nodes)), leaving = quote(oldest?.plate ?? 'B 52');
  return [
    { label: 'Let a vehicle in', node: speaker, line: enter(arriving), plate: arriving },
    { label: 'Let a vehicle out', node: speaker, line: exit(leaving), plate: leaving, isOff: !oldest },
    ...info.faults ? findFaults(history, nodes, selected, speaker, info) : [],
    { label: 'Check the promises', node: speaker, line: 'verdict' },
  ];
}

function findFaults(history, nodes, selected, speaker, { cannotRestart }) {
  const { state } = history.node(selected).now, isDead = state === 'dead';
  const others = nodes.filter(n => n.name !== selected && n.now.state !== 'dead').map(n => n.name);
  // Another node runs the commands about the selected node, because a paused or dead node runs no commands.
  const other = nodes.find(n => n.name !== selected && n.now.state === 'up')?.name ?? speaker;
  const partition = `partition ${selected} | ${others.join(' ')}`;
  const isFaulty = history.faults.size > 0 || nodes.some(n => n.now.state === 'paused');
  return [
    isDead && !cannotRestart ? { label: `Start ${selected}`, node: other, line: `restart ${selected}` }
      : { label: `Kill ${selected}`, node: other, line: `kill-node ${selected}`, isOff: isDead },
    state === 'paused' ? { label: `Resume ${selected}`, node: other, line: `resume ${selected}` }
      : { label: `Pause ${selected}`, node: other, line: `pause ${selected} 5s`, isOff: isDead },
    {
      label: 'Cut the network', node: speaker, isOff: !others.length || isDead,
      line: partition.length > LONG ? `isolate ${selected}` : partition, // both do the same
    },
    { label: 'Heal it', node: speaker, line: 'heal', isOff: !isFaulty },
  ];
}
