// A naive judge of stories for write.html. It shares no code with the page, so that tests can compare the two.

const NODES = ['larry', 'gary', 'harry'];
const copy = value => JSON.parse(JSON.stringify(value));
const sorted = plates => String([...new Set(plates)].sort());

/** Returns random steps for three nodes, of which many are not possible. */
export function inventStory(seed, length) {
  const pick = all => all[(seed = seed * 48271 % 2147483647) % all.length];
  return Array.from({ length }, () => {
    const kind = pick(['enter', 'enter', 'leave', 'leave', 'merge', 'merge', 'send', 'arrive']);
    return { kind, node: pick(NODES), from: pick(NODES), plate: pick(['AB1', 'AB11']) };
  });
}

/** Plays those steps that are possible, and reports whether the code breaks a rule of the task. */
export function fails(task, source, nodes, steps) {
  const code = new Function(`${source}\nreturn { start, enter, leave, merge, read };`)();
  // Each node knows a set of events: { plate } for an entry, and { removes } for an exit.
  const at = Object.fromEntries(nodes.map(node => [node, { node, state: code.start(node, nodes, task.spaces), events: [] }]));
  const inside = events => events.filter(entry => entry.plate && !events.some(exit => exit.removes?.includes(entry)));
  const merge = (mine, theirs) =>
    ({ ...mine, state: code.merge(copy(mine.state), copy(theirs.state)), events: [...new Set([...mine.events, ...theirs.events])] });
  let late, length = 0;

  function isStuck(all, plate) {
    const refuse = () => all.every(({ state, node }) => code.enter(state, node, plate) === null);
    if (!refuse()) return false;
    for (let round = 0; round < 2; round++) {
      const first = all.reduce(merge);
      all = [first, ...all.slice(1).map(other => merge(other, first))];
    }
    return refuse();
  }

  function isBroken() {
    const all = Object.values(at), everything = [...new Set(all.flatMap(({ events }) => events))], cars = inside(everything);
    const isWrong = ({ state, events }) => task.counts
      ? code.read(state) !== events.filter(event => event.plate).length
      : sorted(code.read(state)) !== sorted(inside(events).map(entry => entry.plate));
    if (all.some(isWrong) || all.some(({ state }) => JSON.stringify(state).length > 10_000 + 1_000 * length)) return true;
    if (!task.hasLimit) return false;
    if (cars.length >= task.spaces) return cars.length > task.spaces;
    return all.every(({ events }) => events.length === everything.length) &&
      task.plates.some(plate => !cars.some(car => car.plate === plate) && isStuck(all, plate));
  }

  /** Returns the node after a step, if the step is possible. */
  function take({ kind, node, plate, from }) {
    const mine = at[node], removes = inside(mine.events).filter(entry => entry.plate === plate);
    const record = (state, event) => state !== null && { node, state, events: [...mine.events, event] };
    if (kind === 'enter') return !removes.length && record(code.enter(mine.state, node, plate), { plate });
    if (kind === 'leave') return removes.length && record(code.leave(mine.state, node, plate), { removes });
    if (kind === 'send') return late = mine;
    const theirs = kind === 'merge' ? at[from] : late;
    return theirs && theirs.node !== node && merge(mine, theirs);
  }

  return isBroken() || steps.some(step => {
    const after = take(step);
    if (!after) return false;
    at[step.node] = after;
    length++;
    return isBroken();
  });
}
