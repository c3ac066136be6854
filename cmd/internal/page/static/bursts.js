const PAUSE = 1000; // milliseconds; a burst ends when no change comes for this time

/** Counts changes in a list such as ["larry/5677abcd:100-299", "gary/1:7"]. */
const countDots = dots => dots.reduce((sum, dot) => {
  const [first, last = first] = dot.slice(dot.lastIndexOf(':') + 1).split('-');
  return sum + Number(last) - Number(first) + 1;
}, 0);

/**
 * Adds an event that only counts its changes, because there were too many to list them. Such events of a node form one
 * burst until a pause comes. counts has, for each position of the burst, the number of changes up to there.
 */
export function addToBursts(bursts, { node, kind, at, dots = [] }, x) {
  const received = kind === 'merge', last = bursts.findLast(b => b.node === node && b.received === received);
  const burst = last && at - last.ended < PAUSE ? last : { node, received, from: x, positions: [], counts: [] };
  if (burst !== last) bursts.push(burst);
  burst.positions.push(x);
  burst.counts.push((burst.counts.at(-1) ?? 0) + countDots(dots));
  Object.assign(burst, { to: x, ended: at });
}
