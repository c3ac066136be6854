// A message travels in half a millisecond, and people act every few seconds. No linear scale shows both. So the
// distance between two moments on the page grows with the logarithm of the time between them.

const UNIT = 6; // pixels for each factor of e
const FINEST = 0.005; // milliseconds that are still visible
const BUDGET = 1000; // pixels that one second can get at most, however much happens in it
const GAP = 20; // pixels between a cause and its immediate effect

/** Returns how many items come before the first one for which isBefore(index) is false. */
function search(length, isBefore) {
  let low = 0, high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the last index whose value is at most v, or -1. The values ascend. */
export const lastIndexUpTo = (values, v) => search(values.length, i => values[i] <= v) - 1;

/** Returns the index of the first item whose field has at least this value. The items ascend by the field. */
export const firstFrom = (items, field, value) => search(items.length, i => items[i][field] < value);

const stretch = milliseconds => UNIT * Math.log1p(Math.max(0, milliseconds) / FINEST);

/** Converts times, in milliseconds, to positions, in pixels. */
export class TimeScale {
  constructor() {
    this.times = [];
    this.positions = [];
    this.used = 0; // the last position that place has returned
    this.usedAt = 0; // the time of that position
    this.left = BUDGET; // pixels that are left of the budget, which refills as time passes
  }

  /** Makes room for a moment, so that the viewer can tell it from the one before. Moments come in ascending order. */
  mark(time) {
    const last = this.times.length - 1;
    if (last < 0) {
      this.times.push(time);
      this.positions.push(0);
      return;
    }
    const passed = time - this.times[last];
    if (passed <= 0) return;
    this.left = Math.min(BUDGET, this.left + passed / 1000 * BUDGET);
    const width = Math.min(stretch(passed), this.left / 4);
    this.left -= width;
    this.times.push(time);
    // A send time is marked on arrival, and belongs before whatever has happened in between.
    this.positions.push(Math.max(time < this.usedAt ? 0 : this.used, this.positions[last] + width));
  }

  /** Leaves a gap of any width before a moment. It doesn't count against the budget. */
  skip(time, width) {
    this.mark(time);
    this.used = this.place(time) + width;
    this.times.push(this.times.at(-1));
    this.positions.push(this.used);
  }

  /** Leaves a gap after a moment, to separate it from effects that have the same timestamp. */
  separate(time) {
    const width = Math.min(GAP, this.left / 4);
    this.left -= width;
    this.used = this.place(time) + width;
    this.times.push(Math.max(time, this.times.at(-1)));
    this.positions.push(this.used);
  }

  /** The first position that the scale knows. */
  get start() { return this.positions[0] ?? 0; }

  position(time) {
    const i = lastIndexUpTo(this.times, time);
    if (i < 0) return this.start;
    const x = this.positions[i] + stretch(time - this.times[i]);
    return i + 1 < this.positions.length ? Math.min(x, this.positions[i + 1]) : x;
  }

  /** Returns the position for an event at this time. Later calls of mark do not change this position. */
  place(time) {
    this.used = Math.max(this.used, this.position(time));
    this.usedAt = time;
    return this.used;
  }

  time(position) {
    const i = lastIndexUpTo(this.positions, position);
    if (i < 0) return this.times[0] ?? 0;
    return Math.min(this.times[i] + FINEST * Math.expm1((position - this.positions[i]) / UNIT), this.times[i + 1] ?? Infinity);
  }

  forgetBefore(position) {
    const first = Math.max(0, lastIndexUpTo(this.positions, position));
    this.times.splice(0, first);
    this.positions.splice(0, first);
  }
}
