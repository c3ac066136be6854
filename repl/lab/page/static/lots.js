// Shows each node's copy of the lot. Vehicles that only some nodes have are in colour.
import { make, setText } from './dom.js';
import { MOST_SPACES, Spaces, choosePlates, describeVehicle } from './spaces.js';
import { count } from './words.js';

const COLUMNS = 4;
const ROOM = { wide: MOST_SPACES, medium: MOST_SPACES, slim: 4 }; // a lot with more spaces shows a few vehicles, and the rest as a number

const percent = share => share * 100 + '%';

export class Lots {
  constructor(history, onPick) {
    this.history = history;
    this.onPick = onPick; // called with a plate
    this.spaces = new Spaces(history);
    this.cards = new Map(); // by node
  }

  card(name, parent) {
    const root = make('section', 'lot', parent), header = make('header', '', root);
    const card = {
      root, name: make('i', '', header), count: make('b', '', header), digest: make('span', 'hex', header),
      area: make('div', 'spaces', root), reason: make('p', 'reason', root), vehicles: new Map(),
    };
    card.rest = make('div', 'rest', card.area);
    setText(card.name, name);
    root.setAttribute('aria-label', `The lot on ${name}`);
    root.dataset.node = name;
    this.cards.set(name, card);
    return root;
  }

  remove(name) {
    this.cards.get(name).root.remove();
    this.cards.delete(name);
  }

  /** Shows the lots of the rows as they were at a position. */
  render(position, { density, rows }) {
    const names = [...this.cards.keys()], at = name => this.history.node(name).at(position);
    const shown = [density + rows.map(row => row.members.length + row.name), ...names.map(at)];
    if (shown.length === this.shown?.length && shown.every((part, i) => part === this.shown[i])) return;
    this.shown = shown;
    const lots = this.spaces.lots(names, position), chosen = choosePlates(lots, ROOM[density]);
    for (const { name, members, isMixed } of rows) {
      const card = this.cards.get(name), lot = isMixed ? null : lots.find(l => l.nodes.includes(name));
      setText(card.name, members.length > 1 ? `${members.length} nodes` : name);
      card.root.classList.toggle('empty', !lot);
      setText(card.reason, isMixed ? 'their lots differ' : lot ? '' : reasonFor(at(name)));
      setText(card.digest, lot && !this.history.hidden.has('digests') ? at(name).digest.replace(/(.{4})/, '$1 ') : '');
      if (lot) this.renderCard(card, lot, lots, chosen, density);
      else for (const plate of card.vehicles.keys()) removeVehicle(card, plate);
    }
  }

  renderCard(card, lot, lots, chosen, density) {
    const { view } = lot;
    card.root.classList.toggle('over', view.taken > view.spaces);
    card.root.style.setProperty('--content', `var(--content${Math.max(0, view.colour)})`);
    setText(card.count, density === 'wide' ? describeNumber(view) : `${view.taken} of ${view.spaces}`);
    const spaces = chosen?.map(plate => lot.plates.has(plate) ? [{ plate, entries: lot.plates.get(plate) }] : []) ?? lot.spaces;
    const cells = spaces.length + (chosen ? 1 : 0);
    const columns = density === 'slim' ? cells : Math.min(cells, COLUMNS), rows = Math.ceil(cells / columns);
    const place = (cell, part = 0, parts = 1) => {
      const column = cell % columns, row = Math.floor(cell / columns);
      return {
        left: percent(column / columns), right: percent(1 - (column + 1) / columns),
        top: percent((row + part / parts) / rows), bottom: percent(1 - (row + (part + 1) / parts) / rows),
      };
    };
    renderSpaces(card, spaces.length, place, columns);
    this.renderVehicles(card, spaces, place, lot, lots);
    card.rest.hidden = !chosen;
    if (!chosen) return; // all spaces are drawn
    setText(card.rest, describeRest(view, spaces.flat().length));
    Object.assign(card.rest.style, place(spaces.length), { right: 0 });
  }

  renderVehicles(card, spaces, place, lot, lots) {
    const visible = new Set();
    spaces.forEach((vehicles, cell) => vehicles.slice(0, 3).forEach((vehicle, i, together) => {
      visible.add(vehicle.plate);
      const element = card.vehicles.get(vehicle.plate) ?? this.addVehicle(card, vehicle.plate), { isDifferent, text } = describeVehicle(vehicle, lot, lots);
      element.className = 'vehicle' + (isDifferent ? ' differs' : '') + (together.length > 1 ? ' tight' : '');
      Object.assign(element.style, place(cell, i, together.length));
      setText(element.lastChild, together.length > 1 ? '' : text);
    }));
    for (const plate of card.vehicles.keys()) if (!visible.has(plate)) removeVehicle(card, plate);
  }

  addVehicle(card, plate) {
    const element = make('button', 'vehicle', card.area);
    make('b', '', element).textContent = plate;
    element.style.setProperty('--length', Math.max(7, plate.length));
    make('small', '', element);
    element.onclick = () => this.onPick(plate);
    card.vehicles.set(plate, element);
    return element;
  }
}

function removeVehicle(card, plate) {
  card.vehicles.get(plate).remove();
  card.vehicles.delete(plate);
}

/** Says why the page shows no lot for a node. */
const reasonFor = view => view ? { dead: 'its copy is gone', unheard: 'this page does not hear it' }[view.state] ?? 'has nothing yet' : '';

function renderSpaces(card, count, place, columns) {
  const key = `${count}/${columns}`;
  if (card.area.dataset.grid === key) return;
  card.area.dataset.grid = key;
  card.area.querySelectorAll('.space').forEach(e => e.remove());
  for (let i = 0; i < count; i++) {
    const isLast = (i + 1) % columns === 0 || i + 1 === count;
    Object.assign(make('div', 'space' + (isLast ? ' end' : ''), card.area).style, place(i));
  }
}

function describeNumber({ taken, spaces }) {
  if (taken > spaces) return `${taken} vehicles in ${spaces} spaces`;
  return `${taken} of ${spaces}` + (taken === spaces ? ', full' : ' taken');
}

/** Says how many vehicles the page does not draw or, if it draws all, how many spaces are free. */
function describeRest({ taken, spaces }, drawn) {
  if (taken > drawn) return drawn ? `${taken - drawn} more` : count(taken, 'vehicle');
  return spaces > taken ? `${spaces - taken} free` : '';
}
