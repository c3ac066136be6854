// Shows each node's copy of the lot. Vehicles that only some nodes have are in colour.
import { chooseColumns, makeCar, sizeCars } from './car.js';
import { make, makeVerbatim, setText } from './dom.js';
import { setNameLabel } from './namelabel.js';
import { isUp } from './nodehistory.js';
import { MOST_SPACES, Spaces, choosePlates, describeVehicle } from './spaces.js';
import { count } from './words.js';

const ROOMY = 330; // units; a narrower lot has no room for a sentence beside its digest
const ROOM = { wide: MOST_SPACES, medium: MOST_SPACES, slim: 4 }; // a lot with more spaces shows a few vehicles, and the rest as a number

const SHRINKING = [1, .9, .8, .7, .6];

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
      root, count: make('b', '', header), digest: makeVerbatim('span', 'hex', header),
      area: make('div', 'spaces', root), more: make('div', 'more', root), reason: make('p', 'reason', root), vehicles: new Map(),
    };
    card.rest = make('div', 'rest', card.area);
    root.setAttribute('aria-label', `The lot on ${name}`);
    root.dataset.node = name;
    this.cards.set(name, card);
    return root;
  }

  remove(name) {
    this.cards.get(name).root.remove();
    this.cards.delete(name);
  }

  /** Shows the lots of the rows as they were at a position. topic is the item that the headline describes. */
  render(position, { density, rows, width, lotLeft, unit, small }, topic) {
    const names = [...this.cards.keys()], at = name => this.history.node(name).at(position);
    const { subject } = this.history, layout = [density, width, unit, rows[0].height, subject.name].join();
    const options = { width: width - lotLeft, height: rows[0].height, small, topic };
    for (const { name, isMixed } of rows) {
      const boxes = subject.hasCard(at(name)) && !isMixed ? subject.card(name, position, options) : [];
      renderBoxes(this.cards.get(name).more, boxes, layout);
    }
    const shown = [layout, rows.map(row => row.members.length + row.name).join(), ...names.map(at)];
    if (shown.length === this.shown?.length && shown.every((part, i) => part === this.shown[i])) return;
    this.shown = shown;
    const lots = this.spaces.lots(names, position), chosen = choosePlates(lots, ROOM[density]);
    // All lots have the same grid, so that a vehicle has the same place in each.
    const cells = chosen ? chosen.length + 1 : Math.max(1, ...lots.map(lot => lot.spaces.length));
    const room = this.measure(this.cards.get(rows[0].name), layout), isRoomy = density === 'wide' && room.outer / unit > ROOMY;
    const columns = density === 'slim' ? cells : chooseColumns(cells, room.width, room.height);
    const grid = { columns, rows: Math.ceil(cells / columns) };
    for (const { name, isMixed } of rows) {
      const card = this.cards.get(name), lot = isMixed ? null : lots.find(l => l.nodes.includes(name));
      card.root.classList.toggle('empty', !lot);
      setText(card.reason, isMixed ? 'their lots differ' : lot ? '' : reasonFor(at(name)));
      setText(card.digest, lot && !this.history.hidden.has('digests') ? at(name).digest.replace(/(.{4})/, '$1 ') : '');
      sizeCars(card.area, room.width / grid.columns, room.height / grid.rows, room.rem);
      if (lot) setText(card.count, isRoomy ? describeNumber(lot.view) : `${lot.view.taken} of ${lot.view.spaces}`);
      if (lot) this.renderCard(card, lot, lots, chosen, grid);
      else for (const plate of card.vehicles.keys()) removeVehicle(card, plate);
    }
  }

  /** Returns the size of a card and of its spaces. It measures once for each layout, because that makes the browser lay the page out. */
  measure({ root, area }, layout) {
    if (this.room?.layout === layout) return this.room;
    const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
    this.room = { layout, rem, outer: root.clientWidth, width: area.clientWidth, height: area.clientHeight };
    return this.room;
  }

  renderCard(card, lot, lots, chosen, grid) {
    const { view } = lot;
    card.root.classList.toggle('over', view.taken > view.spaces);
    card.root.style.setProperty('--content', `var(--content${Math.max(0, view.colour)})`);
    const vehicles = chosen?.map(plate => lot.plates.has(plate) ? { plate, entries: lot.plates.get(plate) } : null) ?? lot.spaces;
    const spaces = chosen?.length ?? view.spaces;
    renderSpaces(card, spaces, grid);
    for (const plate of card.vehicles.keys()) if (!vehicles.some(vehicle => vehicle?.plate === plate)) removeVehicle(card, plate);
    vehicles.forEach((vehicle, cell) => {
      if (!vehicle) return;
      const element = card.vehicles.get(vehicle.plate) ?? this.addVehicle(card, vehicle.plate);
      const { isDifferent, text } = describeVehicle(vehicle, lot, lots);
      element.className = 'vehicle' + (isDifferent ? ' differs' : '') + (cell >= spaces ? ' extra' : '');
      Object.assign(element.style, place(cell, grid));
      setText(element.querySelector('i'), vehicle.entries.length > 1 ? vehicle.entries.length + '×' : '');
      setNameLabel(element.querySelector('small'), text, [...this.cards.keys()]);
    });
    card.rest.hidden = !chosen;
    if (!chosen) return; // all spaces are drawn
    setText(card.rest, describeRest(view, vehicles.filter(Boolean).length));
    Object.assign(card.rest.style, place(spaces, grid), { right: 0 });
  }

  addVehicle(card, plate) {
    const element = makeCar(plate, card.area);
    element.onclick = () => this.onPick(plate);
    card.vehicles.set(plate, element);
    return element;
  }
}

/** Fills an element with what the subject adds to a card: see subjects/subject.js. Its type shrinks until it fits. */
function renderBoxes(element, boxes, layout) {
  const key = boxes.length && JSON.stringify(boxes) + layout, add = (parent, parts) => {
    for (const part of parts) if (part.parts) add(makeBox(part, parent), part.parts); else parent.append(part);
  };
  if (element.shown === key) return;
  element.shown = key;
  element.replaceChildren();
  add(element, boxes);
  element.classList.remove('crowded');
  for (const share of boxes.length ? SHRINKING : []) {
    element.style.setProperty('--shrink', share);
    if (element.scrollHeight <= element.clientHeight && element.scrollWidth <= element.clientWidth) return;
  }
  element.classList.toggle('crowded', boxes.length > 0);
}

function makeBox({ style, letters, tip }, parent) {
  const element = make('div', style, parent);
  if (element.matches('.plate, .dot, .member .caption')) element.translate = false;
  if (letters) element.style.setProperty('--letters', letters);
  return Object.assign(element, tip && { tip, tabIndex: -1 }); // a tap shows the tip by moving the focus
}

/** Returns the edges of a cell of a grid, as styles. */
function place(cell, { columns, rows }) {
  const column = cell % columns, row = Math.floor(cell / columns);
  return {
    left: percent(column / columns),
    right: percent(1 - (column + 1) / columns),
    top: percent(row / rows),
    bottom: percent(1 - (row + 1) / rows),
  };
}

function removeVehicle(card, plate) {
  card.vehicles.get(plate).remove();
  card.vehicles.delete(plate);
}

/** Says why the page shows no lot for a node. */
const reasonFor = view => view ? { dead: 'down', unheard: "this page can't reach it" }[view.state] ?? "doesn't have the lot" : '';

function renderSpaces(card, count, grid) {
  const key = `${count} in ${grid.columns} x ${grid.rows}`;
  if (card.area.dataset.grid === key) return;
  card.area.dataset.grid = key;
  card.area.querySelectorAll('.space').forEach(e => e.remove());
  // The spaces come first, because the saved picture draws the elements in their order.
  const spaces = Array.from({ length: count }, () => make('div', 'space'));
  spaces.forEach((space, cell) => Object.assign(space.style, place(cell, grid)));
  card.area.prepend(...spaces);
}

function describeNumber({ taken, spaces }) {
  if (taken > spaces) return `${taken} vehicles in ${count(spaces, 'space')}`;
  return `${taken} of ${spaces}` + (spaces > 0 && taken === spaces ? ', full' : ' taken');
}

/** Says how many vehicles the page does not draw or, if it draws all, how many spaces are free. */
function describeRest({ taken, spaces }, drawn) {
  if (taken > drawn) return drawn ? `${taken - drawn} more` : count(taken, 'vehicle');
  return spaces > taken ? `${spaces - taken} free` : '';
}
