// A car from above, with its nose to the right and its plate on the roof. lots.css gives it its size and its colours.
import { make, makeVerbatim } from './dom.js';

const SHAPE = `<svg viewBox="0 0 100 46" preserveAspectRatio="none" aria-hidden="true">
  <path class="tyres" d="M13 0h16v46H13zM69 0h16v46H69z"/>
  <path class="paint" d="M10 2h70q20 1 20 15v12q0 14-20 15H10Q0 44 0 33V13Q0 2 10 2z"/>
  <path class="glass rear" d="M11 10v26l-5 3q-4-16 0-32z"/>
  <path class="glass front" d="M73 9l11-4q7 18 0 36l-11-4q3-14 0-28z"/>
  <path class="lamps" d="M91 6q6 2 7 8l-4-1zM91 40q6-2 7-8l-4 1z"/>
</svg>`;

const PROPORTION = 2.2; // of its length to its width

/** Adds a car to a parent. Its element b has the plate, i is for the number of its entries, and small for a note. */
export function makeCar(plate, parent) {
  const car = make('button', 'vehicle', parent);
  car.innerHTML = SHAPE;
  makeVerbatim('b', '', car).textContent = plate;
  make('i', '', car);
  make('small', '', car);
  car.style.setProperty('--length', Math.max(6, plate.length));
  return car;
}

/** Gives the cars in an area the size for a cell. They fill it as far as their proportions allow. Lengths are CSS pixels. */
export function sizeCars(area, cellWidth, cellHeight, rem) {
  const x = cellWidth * .94 - 2, y = cellHeight * .92 - 2;
  const length = Math.min(x, 2.7 * y, 10 * rem), width = Math.min(y, x / 2, 4.6 * rem);
  for (const [name, size] of Object.entries({ '--cell': x, '--car-length': length, '--car-width': width })) {
    area.style.setProperty(name, size + 'px');
  }
  // Container queries could decide this, but each container costs a recalculation of styles.
  area.classList.toggle('short', length < 5.5 * rem);
  area.classList.toggle('noted', length > 6.2 * rem && width > 2.7 * rem);
}

/** Returns the number of columns with which a number of cars get largest in an area. Of equal ones, it has fewest rows. */
export function chooseColumns(cars, width, height) {
  const length = columns => Math.min(width / columns, PROPORTION * height / Math.ceil(cars / columns));
  const columnsForRows = Array.from({ length: cars }, (_, i) => Math.ceil(cars / (i + 1)));
  return columnsForRows.reduce((best, columns) => length(columns) > length(best) ? columns : best);
}
