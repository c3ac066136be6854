// Draws lots from above into an <svg class="lots" viewBox="0 0 810 760">. It needs only drawing.css, and a picture:
//
//   lots      three (a triangle) or two (side by side), each { name, spaces, cars, gates, arrival, isDead, note, verdict }
//     spaces    at most four fit into a lot
//     cars      [{ plate, colour }] in the order of the spaces; a car without a space stands in the aisle
//               drawing.css has the colours: white, yellow, blue and pink
//     gates     [{ number, isOpen }], at most three
//     arrival   { plate, colour, isRefused }, the car in front of the first gate; optional
//     note      { text, tone }, two or three words beside the gate; the tone is "good", "bad" or missing; optional
//     verdict   { gives, costs }, two lines below a lot that stands side by side with another; optional
//   isRow     puts the lots in a row with cables above it, for the viewBox "0 0 W 440", where W is 360 for each lot; optional
//   cables    [{ from, to, isCut }] with the names of two lots of the triangle or the row
//   messages  [{ from, to, colour, share, sign, isLost }]; share goes from 0 to 1; the sign is "question", "yes" or missing
//
// Each part of the drawing has a key. A part that keeps its key from one picture to the next glides to its new place.

const WIDTH = 330, HEIGHT = 250; // of a lot
const ROW = { left: 21, width: 288 }; // of spaces
const LANES = [261, 165, 69]; // of the first, second and third gate of a lot
const Y = { space: 122, aisle: 206, arrival: 318, verdict: 430 }; // from the top of a lot

// A layout has the corners of the lots, and the cables as quadratic Bézier curves, by the indices of their lots.
// The curves end below the lots, which hide a message at both ends.
const LAYOUTS = {
  pair: { corners: [[20, 130], [450, 130]] },
  triangle: {
    corners: [[240, 2], [2, 386], [478, 386]],
    '0 1': [[280, 110], [120, 150], [140, 420]],
    '0 2': [[530, 110], [690, 150], [670, 420]],
    '1 2': [[295, 520], [405, 550], [515, 520]],
  },
  row: {
    corners: [[15, 76], [375, 76], [735, 76]],
    '0 1': [[240, 110], [360, -10], [480, 110]],
    '0 2': [[70, 110], [540, -85], [1010, 110]],
    '1 2': [[600, 110], [720, -10], [840, 110]],
  },
};
const GAP = .09; // half of the share of a cable that a cut removes
const LOST_AT = .27; // the share of a cut cable at which a message stops

const SHAPES = {
  car: '<path class="tyres" d="M-26-32v11M26-32v11M-26 22v11M26 22v11"/><path class="mirrors" d="M-26-15l-6 2M26-15l6 2"/>' +
    '<path class="paint" d="M-27-28q0-21 27-21t27 21v62q0 14-14 14h-26q-14 0-14-14z"/>' +
    '<path class="glass" d="M-22-20q22-12 44 0l-4 14q-18-5-36 0zM-18 24q18 4 36 0l3 10q-21 7-42 0z"/>' +
    '<path class="lamps" d="M-21-38l7-5M21-38l-7-5"/><path class="lamps rear" d="M-21 42l6 3M21 42l-6 3"/>',
  road: '<rect class="road" x="-38" y="-10" width="76" height="134"/>',
  arm: '<g class="arm"><path class="edge" d="M42 4h-80"/><path d="M42 4h-80"/><path class="stripes" d="M18 4h-56"/></g>',
  closed: '<circle cy="-2" r="19"/><path d="M-10-2h20"/>',
  cut: '<path d="M-11-11l22 22m0-22l-22 22"/>',
  envelope: '<rect class="paint" x="-27" y="-19" width="54" height="38" rx="6"/>',
  flap: '<path d="M-24-15L0 4l24-19"/>',
  question: '<text y="10">?</text>',
  yes: '<path class="tick" d="M-11 0l8 8 14-16"/>',
  good: '<path d="M2-11l8 9 13-17"/>',
  bad: '<path d="M4-19l17 17m0-17l-17 17"/>',
};
const FADE = '<linearGradient id="fade" x2="0" y2="1"><stop offset=".45"/><stop offset="1" stop-opacity="0"/></linearGradient>';

const escape = text => String(text).replace(/[&<>"]/g, letter => `&#${letter.charCodeAt(0)};`);
const classes = (...names) => names.filter(Boolean).join(' ');

function part(key, kind, [x, y], shapes, turn = 0) {
  return { key, kind, shapes, style: `transform:translate(${+x.toFixed(1)}px,${+y.toFixed(1)}px) rotate(${turn}deg)` };
}

/** Returns the point of a curve at a share, for a === b. Otherwise it is the control point of the piece from a to b. */
function blossom([start, control, end], a, b = a) {
  return [0, 1].map(i => +((1 - a) * (1 - b) * start[i] + (a + b - 2 * a * b) * control[i] + a * b * end[i]).toFixed(1));
}

function findCurve(layout, lots, { from, to }) {
  const [a, b] = [from, to].map(name => lots.findIndex(lot => lot.name === name));
  return layout[`${a} ${b}`] ?? [...layout[`${b} ${a}`]].reverse();
}

function cableParts(cable, curve) {
  const piece = (a, b) => `M${blossom(curve, a)}Q${blossom(curve, a, b)} ${blossom(curve, b)}`, key = `${cable.from} ${cable.to}`;
  if (!cable.isCut) return part(`cable ${key}`, 'cable', [0, 0], `<path d="${piece(0, 1)}"/>`);
  return [
    part(`cable ${key}`, 'cable broken', [0, 0], `<path d="${piece(0, .5 - GAP)}${piece(.5 + GAP, 1)}"/>`),
    part(`cut ${key}`, 'cut', blossom(curve, .5), SHAPES.cut),
  ];
}

function messagePart({ from, to, colour, share, sign = 'flap', isLost }, curve, cables) {
  const isBlocked = cables.some(cable => cable.isCut && [cable.from, cable.to].every(end => end === from || end === to));
  const place = blossom(curve, isLost ? LOST_AT : Math.min(share, isBlocked ? LOST_AT : 1));
  const kind = classes('message', colour, isLost && 'lost');
  return part(`message ${colour} ${sign} ${from} ${to}`, kind, place, SHAPES.envelope + SHAPES[sign], isLost ? -14 : 0);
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
    `<text class="name" x="60" y="39" translate="no">${escape(lot.name)}</text>` +
    `<text class="room" x="312" y="38">${describeRoom(lot)}</text>` +
    `<rect class="tar" x="8" y="56" width="314" height="186" rx="13"/><path class="lines" d="${lines}"/>`);
}

function gateParts(lot, [x, y], lots) {
  const findPlace = lane => [x + LANES[lane], y + HEIGHT];
  if (lot.arrival && !lot.gates.length) return part(`closed ${lot.name}`, 'closed', findPlace(0), SHAPES.road + SHAPES.closed);
  return lot.gates.map(({ number, isOpen }, lane) => {
    const isFirst = lots.find(other => other.gates.some(gate => gate.number === number)) === lot; // a gate can run twice
    const kind = classes('gate', lane > 0 && 'further', isOpen && 'open', lot.isDead && 'dead');
    const post = `<circle cx="42" cy="4" r="17"/><text x="42" y="12">${escape(number)}</text>`;
    return part(classes('gate', number, !isFirst && lot.name), kind, findPlace(lane), SHAPES.road + SHAPES.arm + post);
  });
}

function carParts({ name, spaces, cars, arrival, isDead }, [x, y]) {
  const carPart = ({ plate, colour }, state, place, turn) => part(`car ${name} ${plate}`, classes('car', colour, state, isDead && 'dead'),
    place, `${SHAPES.car}<text y="15" translate="no">${escape(plate)}</text>`, turn);
  const parts = cars.map((car, i) => i < spaces
    ? carPart(car, '', [x + ROW.left + (i + .5) * ROW.width / spaces, y + Y.space])
    : carPart(car, 'extra', [x + 140 + (i - spaces) * 104, y + Y.aisle], -87));
  if (arrival?.isRefused) parts.push(carPart(arrival, 'outside', [x + LANES[0] + 16, y + Y.arrival + 6], 130));
  else if (arrival) parts.push(carPart(arrival, 'outside', [x + LANES[0], y + Y.arrival]));
  return parts;
}

function notePart({ name, note }, [x, y]) {
  if (!note) return [];
  const place = [x + LANES[0] - 52, y + Y.arrival + 14];
  return part(`note ${name} ${note.text}`, classes('note', note.tone), place, `<text>${escape(note.text)}</text>`);
}

function verdictParts({ name, verdict }, [x, y]) {
  if (!verdict) return [];
  return [['good', verdict.gives], ['bad', verdict.costs]].map(([tone, text], i) =>
    part(`verdict ${name} ${tone}`, `verdict ${tone}`, [x, y + Y.verdict + 48 * i], `${SHAPES[tone]}<text x="36">${escape(text)}</text>`));
}

/** Returns the parts of a picture, from the back to the front. */
function layOut({ lots, cables, messages, isRow }) {
  const layout = isRow ? LAYOUTS.row : lots.length === 2 ? LAYOUTS.pair : LAYOUTS.triangle;
  const ofLots = parts => lots.flatMap((lot, i) => parts(lot, layout.corners[i], lots));
  return [
    part('fade', '', [0, 0], FADE),
    ...cables.flatMap(cable => cableParts(cable, findCurve(layout, lots, cable))),
    ...messages.map(message => messagePart(message, findCurve(layout, lots, message), cables)),
    ...[lotPart, gateParts, carParts, notePart, verdictParts].flatMap(ofLots),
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
  const describeLot = ({ name, spaces, cars, gates, arrival, isDead, note, verdict }) => isDead ? `${name} is dead.` : classes(
    `${name} has the ${list(cars.map(car => car.colour))} ${cars.length === 1 ? 'car' : 'cars'} in its ${spaces}-space lot`,
    `and runs ${list(gates.map(gate => `gate ${gate.number}`)) || 'no gate'}.`,
    arrival && `The ${arrival.colour} car is outside.`,
    note && `Beside its gate: ${note.text}.`,
    verdict && `It ${verdict.gives}, but ${verdict.costs}.`);
  const describeMessage = ({ from, to, colour, isLost }) =>
    `A message about the ${colour} car ${isLost ? 'is lost on its way' : 'travels'} from ${from} to ${to}.`;
  const cuts = cables.filter(cable => cable.isCut).map(({ from, to }) => `The cable between ${from} and ${to} is cut.`);
  if (cables.length && !cuts.length) cuts.push('Cables connect all computers.');
  return [...lots.map(describeLot), ...cuts, ...messages.map(describeMessage)].join(' ');
}
