// The rows of the page: for each node its name, its state and its gates on the left, and its copy of the lot on the
// right. The diagram draws the node's line between them.
import { isUp } from './history.js';
import { Layout, stack } from './layout.js';
import { make, setText } from './dom.js';
import { keepsEnd, setNameLabel } from './namelabel.js';
import { gateNames } from './words.js';

const TOP = 38; // the height of the strip above the rows
const GLIDE = 90; // milliseconds in which a row goes about two thirds of the way to its new place

const narrow = matchMedia('(max-width: 759px)'), calm = matchMedia('(prefers-reduced-motion: reduce)');

export class Rows {
  /** Calls select with the name of a node when the viewer presses its name. */
  constructor(stage, history, lots, select) {
    Object.assign(this, { stage, history, lots, select });
    this.layout = new Layout(history);
    this.all = new Map(); // by name: the elements of each node, and the place of its row
  }

  get names() { return [...this.all.keys()]; }

  /** Adds rows for new nodes, and removes those of forgotten nodes. Returns whether it has added or removed any. */
  update() {
    const { nodes } = this.history, added = [...nodes.keys()].filter(name => !this.all.has(name)), gone = this.names.filter(name => !nodes.has(name));
    for (const name of added) this.add(name);
    for (const name of gone) this.remove(name);
    const hasChanged = added.length + gone.length > 0;
    if (hasChanged) for (const [name, row] of this.all) row.name.classList.toggle('keep-end', keepsEnd(name, this.names));
    return hasChanged;
  }

  add(name) {
    const root = make('button', 'node', this.stage);
    const row = { root, name: make('span', 'name', root), state: make('span', 'state', root), gates: make('span', 'gates', root), lot: this.lots.card(name, this.stage) };
    setText(row.name, name);
    root.dataset.node = name;
    root.onclick = () => this.select(name);
    this.all.set(name, row);
  }

  remove(name) {
    this.all.get(name).root.remove();
    this.lots.remove(name);
    this.all.delete(name);
  }

  /** Measures the stage, in units. A unit is a sixteenth of the font size of the stage. */
  measure() {
    this.stage.style.setProperty('--nodes', this.all.size); // on a phone, the height of the stage depends on it
    const style = getComputedStyle(this.stage), unit = parseFloat(style.fontSize) / 16, old = this.size;
    const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
    const [left, lots] = ['--left', '--right'].map(column => parseFloat(style.getPropertyValue(column)) * rem / unit);
    const width = this.stage.clientWidth / unit, height = this.stage.clientHeight / unit;
    this.size = { unit, small: narrow.matches, width, height, left, lotLeft: width - lots };
    if (old?.width !== width || old?.height !== height) this.settle();
    return this.size;
  }

  /** The room between the diagram and the cards, in which the diagram says which lots are equal, or shows the timers. */
  get signsWidth() { return this.history.subject.showsLots || this.history.subject.timers.size ? this.size.small ? 34 : 64 : 14; }

  /** Makes the next call of place put all rows at their places at once, without gliding. */
  settle() { this.placedAt = -Infinity; }

  /**
   * Moves the rows towards their places for a position, and returns where they are now, for the diagram. Rows glide, so
   * that the viewer sees which row went where. isMoving is true until all rows have arrived.
   */
  place(position, zoom) {
    const { unit, small, width, height, left, lotLeft } = this.size, right = lotLeft - this.signsWidth;
    const { density, places } = stack(this.layout.rows(position - (right - left) / zoom, position), TOP, height);
    const now = performance.now(), passed = now - this.placedAt, share = calm.matches ? 1 : 1 - Math.exp(-passed / GLIDE);
    this.placedAt = now;
    this.isMoving = false;
    for (const name of ['wide', 'medium', 'slim']) this.stage.classList.toggle(name, name === density);
    for (const [name, row] of this.all) row.root.hidden = row.lot.hidden = !places.some(place => place.name === name);
    this.rows = places.map(target => {
      const row = this.all.get(target.name), from = row.place ?? { top: target.top + target.height / 2, height: 0 };
      const glide = (a, b) => Math.abs(b - a) < .3 ? b : a + (b - a) * share;
      row.place = { top: glide(from.top, target.top), height: glide(from.height, target.height) };
      this.isMoving ||= row.place.top !== target.top || row.place.height !== target.height;
      const style = { top: row.place.top * unit + 'px', height: row.place.height * unit + 'px' };
      Object.assign(row.root.style, style);
      Object.assign(row.lot.style, style);
      return { ...target, ...row.place, line: row.place.top + row.place.height * (density === 'wide' ? .42 : .5) };
    });
    const last = this.rows.at(-1);
    return { rows: this.rows, density, small, unit, width, height, left, lotLeft, right, bottom: last.top + last.height };
  }

  /** Shows the nodes as they were at a position. */
  render(position, selected) {
    const at = name => this.history.node(name).at(position), running = this.names.filter(name => isUp(at(name)));
    const watched = this.history.hidden.has('members') ? [] : running;
    const isTwice = gate => running.filter(name => at(name).gates.includes(gate)).length > 1;
    for (const { name, members } of this.rows) {
      const row = this.all.get(name), view = at(name), { text, isOdd } = describeState(view, name, watched, position);
      setText(row.name, members.length > 1 ? `${members.length} nodes` : name);
      row.name.translate = members.length > 1;
      row.name.style.setProperty('--length', row.name.textContent.length);
      row.root.title = members.length > 1 ? members.join(', ') : '';
      row.root.classList.toggle('dead', view?.state === 'dead');
      row.root.classList.toggle('unheard', !view || view.state === 'unheard');
      row.root.setAttribute('aria-pressed', members.includes(selected));
      setNameLabel(row.state, text, this.names);
      row.state.style.setProperty('--length', text.length);
      row.state.classList.toggle('bad', view?.state === 'dead' && !view.hasLeft);
      row.state.classList.toggle('odd', !!isOdd);
      const gates = members.filter(member => isUp(at(member))).flatMap(member => at(member).gates).sort((a, b) => a - b);
      row.root.style.setProperty('--gates', gates.length);
      renderGates(row.gates, gates, isTwice);
    }
  }
}

/** Says what a node does, and which of the running nodes it does not see. */
function describeState(view, name, running, position) {
  if (!view) return { text: 'not known yet' };
  if (view.state === 'paused') return { text: 'paused', isOdd: true };
  if (view.state === 'up' && view.group) return describeRole(view.group, name);
  if (view.state !== 'up') return { text: view.state === 'unheard' ? 'no contact' : view.hasLeft ? 'has left' : 'dead' };
  const unseen = running.filter(other => other !== name && !view.sees.has(other)), seen = running.length - unseen.length;
  if (!unseen.length || position - view.stateSince < 60) return { text: 'running' }; // a node that has just started sees no other node yet
  return { text: seen === 1 ? 'sees no others' : unseen.length === 1 ? `cannot see ${unseen[0]}` : `sees ${seen} of ${running.length} nodes`, isOdd: true };
}

/** Says whether a node leads the group that keeps the replicated log, or which leader it follows. */
function describeRole({ leader, term, voters, learners }, name) {
  if (!voters.length) return { text: 'not in a group', isOdd: true };
  if (!leader) return { text: 'no leader', isOdd: true }; // on a phone, a longer text would cover the election's labels
  return { text: leader === name ? `leads in term ${term}` : `follows ${leader}` + (learners.includes(name) ? ', no vote' : '') };
}

function renderGates(element, gates, isTwice) {
  const key = gates.map(g => g + (isTwice(g) ? '!' : '')).join();
  if (element.dataset.shown === key) return;
  element.dataset.shown = key;
  element.replaceChildren(...gates.map(g => {
    const tile = make('span', 'gate' + (isTwice(g) ? ' twice' : ''));
    tile.textContent = g;
    tile.title = `${gateNames([g])} runs here` + (isTwice(g) ? ' and on another node' : '');
    return tile;
  }));
}
