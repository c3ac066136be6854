// Which vehicle stands in which space. Nodes only know how many spaces there are. Which space a vehicle takes is the
// page's drawing: a vehicle gets the same space on all nodes where possible, so that differences stand out.
import { isUp } from './history.js';

export const MOST_SPACES = 8; // of a lot with more spaces or vehicles, the page draws only some of the vehicles
const MOST_PLATES = 5000; // whose spaces the page remembers

/** Groups the entries of a lot by plate. After a partition, a plate can have several entries. */
function byPlate(vehicles) {
  const plates = new Map();
  for (const vehicle of vehicles) plates.set(vehicle.plate, [...(plates.get(vehicle.plate) ?? []), vehicle]);
  return plates;
}

export class Spaces {
  constructor(history) {
    this.history = history;
    this.preferred = new Map(); // by plate: its space
  }

  /**
   * Returns the different lots that the nodes have at a position. Each lot has nodes, the names of its nodes; plates,
   * its entries by plate; spaces, see fill; and lacks, a function that says whether an entry of another lot is missing in
   * this one.
   */
  lots(names, position) {
    const lots = new Map();
    for (const name of names) {
      const node = this.history.node(name), view = node.at(position);
      if (!isUp(view) || !view.content || view.group && !view.group.voters.length) continue;
      if (!lots.has(view.content)) {
        const vehicles = node.vehicles(position), dots = new Set(vehicles.map(vehicle => vehicle.dot));
        lots.set(view.content, { nodes: [], view, plates: byPlate(vehicles), lacks: vehicle => vehicle.at >= since && !dots.has(vehicle.dot) });
      }
      lots.get(view.content).nodes.push(name);
    }
    const all = [...lots.values()];
    // A large lot lists only its latest vehicles. The page compares the lots only as far back as all lists go.
    const since = Math.max(0, ...all.map(lot => lot.view.since));
    for (const lot of all) lot.spaces = this.fill(lot);
    return all;
  }

  /**
   * Returns the vehicle in each space of a lot, or null. A vehicle whose space is taken stands in a free one. Vehicles for
   * which none is free follow after the last space.
   */
  fill({ plates, view }) {
    if (Math.max(view.spaces, plates.size) > MOST_SPACES) return []; // a lot can have millions
    if (this.preferred.size > MOST_PLATES) this.forget();
    const spaces = Array(view.spaces).fill(null), others = [];
    for (const [plate, entries] of [...plates].sort((a, b) => a[1][0].at - b[1][0].at)) {
      if (!this.preferred.has(plate)) this.preferred.set(plate, this.findFree());
      const space = this.preferred.get(plate);
      if (spaces[space] === null) spaces[space] = { plate, entries };
      else others.push({ plate, entries });
    }
    return [...spaces.map(vehicle => vehicle ?? others.shift() ?? null), ...others];
  }

  findFree() {
    const used = new Set();
    for (const node of this.history.running()) for (const vehicle of node.lot.values()) used.add(this.preferred.get(vehicle.plate));
    let free = 0;
    while (used.has(free)) free++;
    return free;
  }

  /** Forgets the spaces of vehicles that no node has any more. */
  forget() {
    const plates = new Set([...this.history.nodes.values()].flatMap(node => node.vehicles().map(vehicle => vehicle.plate)));
    for (const plate of this.preferred.keys()) if (!plates.has(plate)) this.preferred.delete(plate);
  }
}

/** Returns whether an entry is missing in one of the lots. */
const differs = (entry, lots) => lots.some(lot => lot.lacks(entry));

/**
 * Returns the plates to show if there is no room for all spaces: first those of vehicles that some nodes do not have,
 * then those of the latest vehicles. Returns null if there is room for all.
 */
export function choosePlates(lots, most) {
  const isUnlisted = lot => lot.plates.size < lot.view.taken;
  if (lots.every(lot => Math.max(lot.view.spaces, lot.plates.size) <= most && !isUnlisted(lot))) return null;
  const vehicles = new Map(lots.flatMap(lot => [...lot.plates]));
  const arrival = plate => vehicles.get(plate).at(-1).at, isDifferent = plate => vehicles.get(plate).some(e => differs(e, lots));
  const rank = new Map([...vehicles.keys()].map(plate => [plate, arrival(plate) + (isDifferent(plate) ? 1e15 : 0)]));
  return [...vehicles.keys()].sort((a, b) => rank.get(b) - rank.get(a)).slice(0, most - 1).sort((a, b) => arrival(a) - arrival(b));
}

/** Says how a vehicle differs between the nodes, or by which gate it came. */
export function describeVehicle({ plate, entries }, lot, lots) {
  const nodes = lots.flatMap(l => l.nodes).length;
  const without = lots.filter(other => !other.plates.has(plate) && entries.some(other.lacks)).flatMap(other => other.nodes);
  const elsewhere = lots.flatMap(other => other.plates.get(plate) ?? []).find(lot.lacks);
  const isDifferent = without.length > 0 || !!elsewhere || entries.some(e => differs(e, lots));
  if (entries.length > 1) return { isDifferent, text: 'in twice' };
  if (without.length > 1 && without.length === nodes - 1) return { isDifferent, text: 'only here' };
  if (without.length) return { isDifferent, text: 'not on ' + (without.length > 1 ? `${without.length} nodes` : without[0]) };
  if (elsewhere) return { isDifferent, text: 'also at ' + elsewhere.node };
  return { isDifferent, text: `gate ${entries[0].gate}` };
}
