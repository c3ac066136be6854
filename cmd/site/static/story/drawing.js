// Draws lots from above into an <svg class="lots" viewBox="0 0 810 760">. It needs only drawing.css, and a picture:
//
//   lots      three (a triangle) or two (side by side), each { name, spaces, cars, gates, arrival, isDead, notes }
//     cars      [{ plate, colour }] in the order of the spaces; a car without a space stands in the aisle
//     gates     [{ number, isOpen }], the gates that this node runs
//     arrival   { plate, colour, isRefused }, the car in front of the first gate; optional
//     notes     [{ text, tone }]; the tone is "good", "bad" or missing
//   cables    [{ from, to, isCut }] with the names of two lots of the triangle
//   messages  [{ from, to, colour, share, sign, isLost }]; share goes from 0 to 1; the sign is "question", "yes" or missing
//
// Each part of the drawing has a key. A part that keeps its key from one picture to the next glides to its new place.

const CORNERS = { 2: [[40, 190], [440, 190]], 3: [[240, 2], [2, 386], [478, 386]] }; // of the lots, by their number
const WIDTH = 330, HEIGHT = 250; // of a lot
const ROW = { left: 21, width: 288 }; // of spaces
const LANES = [261, 165, 69]; // of the first, second and third gate of a lot
const Y = { space: 122, aisle: 209, arrival: 318 }; // of the middle of a car

// Quadratic Bézier curves, by the indices of their lots. They end below the lots, which hide a message at both ends.
const CURVES = {
  '0 1': [[280, 110], [120, 150], [140, 420]],
  '0 2': [[530, 110], [690, 150], [670, 420]],
  '1 2': [[295, 520], [405, 550], [515, 520]],
};
const GAP = .09; // half of the share of a cable that a cut removes
const LOST_AT = .27; // the share of its cable at which a lost message lies

const SHAPES = {
  car: '<rect class="paint" x="-27" y="-47" width="54" height="94" rx="17"/>' +
    '<path class="glass" d="M-21-22q21-11 42 0l-4 14h-34zM-17 26h34l3 9q-20 7-40 0z"/>' +
    '<path class="lamps" d="M-19-40l7-3M19-40l-7-3"/>',
  road: '<rect class="road" x="-38" y="-10" width="76" height="134"/>',
  arm: '<g class="arm"><path d="M-42 2h78"/><path class="stripes" d="M-22 2h58"/></g>',
  closed: '<circle cy="-2" r="19"/><path d="M-10-2h20"/>',
  cut: '<path d="M-11-11l22 22m0-22l-22 22"/>',
  envelope: '<rect class="paint" x="-27" y="-19" width="54" height="38" rx="6"/>',
  flap: '<path d="M-24-15L0 4l24-19"/>',
  question: '<text y="10">?</text>',
  yes: '<path class="tick" d="M-11 0l8 8 14-16"/>',
  good: '<path d="M2-9l6 7 11-14"/>',
  bad: '<path d="M3-16l14 14m0-14l-14 14"/>',
};
const FADE = '<linearGradient id="fade" x2="0" y2="1"><stop offset=".2"/><stop offset="1" stop-opacity="0"/></linearGradient>';

const escape = text => String(text).replace(/[&<>"]/g, letter => `&#${letter.charCodeAt(0)};`);
const classes = (...names) => names.filter(Boolean).join(' ');

function part(key, kind, [x, y], shapes, turn = 0) {
  return { key, kind, shapes, style: `transform:translate(${+x.toFixed(1)}px,${+y.toFixed(1)}px) rotate(${turn}deg)` };
}

/** Returns the point of a curve at a share, for a === b. Otherwise it is the control point of the piece from a to b. */
function blossom([start, control, end], a, b = a) {
  return [0, 1].map(i => +((1 - a) * (1 - b) * start[i] + (a + b - 2 * a * b) * control[i] + a * b * end[i]).toFixed(1));
}

function findCurve(lots, { from, to }) {
  const [a, b] = [from, to].map(name => lots.findIndex(lot => lot.name === name));
  return CURVES[`${a} ${b}`] ?? [...CURVES[`${b} ${a}`]].reverse();
}

function cableParts(cable, curve) {
  const piece = (a, b) => `M${blossom(curve, a)}Q${blossom(curve, a, b)} ${blossom(curve, b)}`, key = `${cable.from} ${cable.to}`;
  if (!cable.isCut) return part(`cable ${key}`, 'cable', [0, 0], `<path d="${piece(0, 1)}"/>`);
  return [
    part(`cable ${key}`, 'cable broken', [0, 0], `<path d="${piece(0, .5 - GAP)}${piece(.5 + GAP, 1)}"/>`),
    part(`cut ${key}`, 'cut', blossom(curve, .5), SHAPES.cut),
  ];
}

function messagePart({ from, to, colour, share, sign = 'flap', isLost }, curve) {
  const place = blossom(curve, isLost ? LOST_AT : share), kind = classes('message', colour, isLost && 'lost');
  return part(`${kind} ${sign} ${from} ${to}`, kind, place, SHAPES.envelope + SHAPES[sign], isLost ? -14 : 0);
}

function describeRoom({ spaces, cars, isDead }) {
  const free = spaces - cars.length;
  if (isDead) return 'dead';
  if (free === 0) return 'full';
  return free > 0 ? `${free} free` : `${-free} too many`;
}

function lotPart(lot, corner) {
  const lines = Array.from({ length: lot.spaces + 1 }, (_, i) => `M${ROW.left + i * ROW.width / lot.spaces} 68v106`).join('');
  return part(`lot ${lot.name}`, classes('lot', lot.isDead && 'dead', lot.cars.length > lot.spaces && 'overfull'), corner,
    `<rect class="case" width="${WIDTH}" height="${HEIGHT}" rx="20"/>` +
    '<path class="icon" d="M20 17h26v18h-26zM16 41h34"/>' +
    `<text class="name" x="60" y="39">${escape(lot.name)}</text><text class="room" x="312" y="38">${describeRoom(lot)}</text>` +
    `<rect class="tar" x="8" y="56" width="314" height="186" rx="13"/><path class="lines" d="${lines}"/>`);
}

function gateParts(lot, [x, y], lots) {
  if (lot.arrival && !lot.gates.length) return part(`closed ${lot.name}`, 'closed', [x + LANES[0], y + HEIGHT], SHAPES.road + SHAPES.closed);
  return lot.gates.map(({ number, isOpen }, i) => {
    const isFirst = lots.find(other => other.gates.some(gate => gate.number === number)) === lot; // a gate can run twice
    return part(classes('gate', number, !isFirst && lot.name), classes('gate', isOpen && 'open', lot.isDead && 'dead'),
      [x + LANES[i], y + HEIGHT], `${SHAPES.road}${SHAPES.arm}<circle cx="-42" cy="2" r="16"/><text x="-42" y="10">${escape(number)}</text>`);
  });
}

function carParts({ name, spaces, cars, arrival, isDead }, [x, y]) {
  const carPart = ({ plate, colour }, state, place, turn) => part(`car ${name} ${plate}`, classes('car', colour, state, isDead && 'dead'),
    place, `${SHAPES.car}<text y="14">${escape(plate)}</text>`, turn);
  const parts = cars.map((car, i) => i < spaces
    ? carPart(car, '', [x + ROW.left + (i + .5) * ROW.width / spaces, y + Y.space])
    : carPart(car, 'extra', [x + WIDTH / 2 - (i - spaces) * 100, y + Y.aisle], -84));
  if (arrival?.isRefused) parts.push(carPart(arrival, 'outside', [x + LANES[0] + 22, y + Y.arrival + 6], 118));
  else if (arrival) parts.push(carPart(arrival, 'outside', [x + LANES[0], y + Y.arrival]));
  return parts;
}

function noteParts({ name, notes }, [x, y]) {
  return notes.map(({ text, tone }, i) => part(`note ${name} ${text}`, classes('note', tone),
    [x + 2, y + Y.arrival + 8 + 38 * (i - (notes.length - 1) / 2)], `${SHAPES[tone] ?? ''}<text x="28">${escape(text)}</text>`));
}

/** Returns the parts of a picture, from the back to the front. */
function layOut({ lots, cables, messages }) {
  const ofLots = parts => lots.flatMap((lot, i) => parts(lot, CORNERS[lots.length][i], lots));
  return [
    part('fade', '', [0, 0], FADE),
    ...cables.flatMap(cable => cableParts(cable, findCurve(lots, cable))),
    ...messages.map(message => messagePart(message, findCurve(lots, message))),
    ...[lotPart, gateParts, carParts, noteParts].flatMap(ofLots),
  ];
}

const toElement = ({ key, kind, style, shapes }) => `<g data-key="${escape(key)}" class="${escape(kind)}" style="${style}">${shapes}</g>`;

/** Returns the content of the SVG element as text, for a page that shows a picture before its scripts have loaded. */
export const toMarkup = picture => layOut(picture).map(toElement).join('\n');

const drawnShapes = new WeakMap(); // by element; to replace equal shapes would end their transitions

/** Changes the content of an SVG element so that it shows a picture. */
export function draw(svg, picture) {
  const parts = layOut(picture), elements = new Map([...svg.children].map(element => [element.dataset.key, element]));
  for (const [key, element] of elements) if (!parts.some(p => p.key === key)) element.remove();
  let previous;
  for (const { key, kind, style, shapes } of parts) {
    let element = elements.get(key);
    if (!element) {
      element = document.createElementNS(svg.namespaceURI, 'g');
      element.dataset.key = key;
      if (previous) previous.after(element);
      else svg.prepend(element);
    }
    element.setAttribute('class', kind);
    element.style.cssText = style;
    if (drawnShapes.get(element) !== shapes) element.innerHTML = shapes;
    drawnShapes.set(element, shapes);
    previous = element;
  }
}

const list = words => new Intl.ListFormat('en').format(words);

/** Says in words what a picture shows. */
export function describe({ lots, cables, messages }) {
  const describeLot = ({ name, spaces, cars, gates, arrival, isDead, notes }) => isDead ? `${name} is dead.` : classes(
    `${name} has the ${list(cars.map(car => car.colour))} ${cars.length === 1 ? 'car' : 'cars'} in ${spaces} spaces,`,
    `and runs ${list(gates.map(gate => `gate ${gate.number}`)) || 'no gate'}.`,
    arrival && `The ${arrival.colour} car is outside.`,
    ...notes.map(note => `Note: ${note.text}.`));
  const describeMessage = ({ from, to, colour, isLost }) =>
    `A message about the ${colour} car ${isLost ? 'is lost on its way' : 'travels'} from ${from} to ${to}.`;
  const cuts = cables.filter(cable => cable.isCut).map(({ from, to }) => `The cable between ${from} and ${to} is cut.`);
  if (cables.length && !cuts.length) cuts.push('Cables connect all computers.');
  return [...lots.map(describeLot), ...cuts, ...messages.map(describeMessage)].join(' ');
}
