import { firstFrom, lastIndexUpTo } from './timescale.js';

const NOTHING = { state: 'unknown', life: '', digest: '', content: '', colour: -1, taken: 0, spaces: 0, gates: [], sees: new Set(), since: 0 };

export const isUp = view => view?.state === 'up' || view?.state === 'paused';

/** Everything that the page knows about one node. */
export class NodeHistory {
  constructor(name, began) {
    this.name = name;
    this.began = began; // when the node started, as far as the page knows
    this.positions = []; // of the views
    this.views = []; // the state of the node from each position on
    this.lot = new Map(); // the vehicles that the node has in its list now, by dot
    this.stays = []; // all vehicles that the node had, each with the positions from and to
    this.bands = []; // periods, with the gates that the node ran, and those of them that another node ran, too
  }

  /** Returns the state at a position, or null before the node was known. */
  at(position = Infinity) {
    const i = lastIndexUpTo(this.positions, position);
    return i < 0 ? null : this.views[i];
  }

  get now() { return this.views.at(-1) ?? NOTHING; }

  set(position, changes) {
    const view = { ...this.now, ...changes };
    if (changes.state) view.stateSince = position;
    if (this.positions.at(-1) === position) this.views[this.views.length - 1] = view;
    else {
      this.positions.push(position);
      this.views.push(view);
    }
    return view;
  }

  /** Records that a new process of the node has started, which has no vehicles and no gates yet. */
  restart(position, life, spaces) {
    this.replaceVehicles(position, []);
    this.set(position, { ...NOTHING, state: 'up', life, spaces });
  }

  /** Adds vehicles to the list of the node, and removes others. */
  changeVehicles(position, added, removedDots) {
    for (const dot of removedDots) {
      if (this.lot.has(dot)) this.lot.get(dot).to = position;
      this.lot.delete(dot);
    }
    for (const vehicle of added) {
      if (this.lot.has(vehicle.dot)) continue;
      const stay = { ...vehicle, from: position, to: Infinity };
      this.lot.set(vehicle.dot, stay);
      this.stays.push(stay);
    }
  }

  replaceVehicles(position, vehicles) {
    const kept = new Set(vehicles.map(vehicle => vehicle.dot));
    this.changeVehicles(position, vehicles, [...this.lot.keys()].filter(dot => !kept.has(dot)));
  }

  /** Returns the vehicles that the node had in its list at a position. */
  vehicles(position = Infinity) {
    return position === Infinity ? [...this.lot.values()] : this.stays.filter(stay => stay.from <= position && stay.to > position);
  }

  setBand(position, gates, twice) {
    const open = this.bands.at(-1);
    if (open?.to === Infinity) {
      if (open.gates.join() === gates.join() && open.twice.join() === twice.join()) return;
      open.to = position;
    }
    if (gates.length) this.bands.push({ node: this.name, from: position, to: Infinity, gates, twice });
  }

  /** Forgets what was before a position, except for the state at this position. */
  forgetBefore(position) {
    const first = Math.max(0, lastIndexUpTo(this.positions, position));
    this.positions.splice(0, first);
    this.views.splice(0, first);
    this.bands.splice(0, firstFrom(this.bands, 'to', position));
    this.stays = this.stays.filter(stay => stay.to > position);
  }
}
