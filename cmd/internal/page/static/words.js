// Words that the headlines, the explanations and the diagram share.

/** Formats a duration in milliseconds. */
export function duration(ms) {
  if (ms < 1) return ms.toFixed(1) + ' ms';
  if (ms < 100) return Math.round(ms) + ' ms';
  if (ms < 60_000) return (ms / 1000).toFixed(1) + ' s';
  const minutes = Math.floor(ms / 60_000), seconds = Math.floor(ms / 1000) % 60;
  return minutes < 10 && seconds ? `${minutes} min ${seconds} s` : `${minutes} min`;
}

/** Says in which time zone the page shows times of day: in that of the viewer, or in UTC. */
export const timeZone = { isUTC: false };

/** Formats a time of day with milliseconds. */
export function clock(ms) {
  const date = new Date(ms), time = timeZone.isUTC ? date.toISOString().slice(11) : date.toTimeString();
  return time.slice(0, 8) + '.' + String(date.getMilliseconds()).padStart(3, '0');
}

export const number = n => n.toLocaleString('en');
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? '' : 's'}`;
export const capital = text => text && text[0].toUpperCase() + text.slice(1);

/** Joins words as in "larry, gary and harry". */
export const list = words => words.length < 2 ? words.join() : words.slice(0, -1).join(', ') + ' and ' + words.at(-1);

/** Names some nodes, or counts them if they are many. */
export const nodeNames = names => names.length > 4 ? `${names.length} nodes` : list(names);

/** Names the given number of nodes, which are all that there are. */
export const allNodes = total => total === 2 ? 'Both nodes' : `All ${total} nodes`;

/** For labels: "gates 1 2". */
export const gateNames = gates => (gates.length > 1 ? 'gates ' : 'gate ') + gates.join(' ');

/** For sentences: "gates 1 and 2". */
export const gateList = gates => (gates.length > 1 ? 'gates ' : 'gate ') + list(gates.map(String));

/** What sentences call the settings of the lot. */
export const SETTINGS = { spaces: 'the number of spaces', gates: 'the number of gates', acks: 'the number of confirmations' };

/**
 * Splits nodes into the sides of a cut network: between two sides, no message can travel in either direction. cut has
 * links such as "larry>gary".
 */
export function sides(names, cut) {
  const groups = [];
  for (const name of names) {
    const isLinked = group => group.some(other => !cut.has(name + '>' + other) || !cut.has(other + '>' + name));
    const linked = groups.filter(isLinked), merged = [...linked.flat(), name];
    groups.splice(0, groups.length, ...groups.filter(group => !linked.includes(group)), merged);
  }
  return groups;
}

/** Says in a sentence which messages a fault stops. */
export function describeCut(names, cut) {
  const groups = sides(names, cut);
  if (groups.length > 1) return `The network is cut: ${groups.map(g => g.length > 4 ? `${g.length} nodes` : g.join(' ')).join(' | ')}.`;
  const links = [...cut].map(link => link.split('>')), [[from, to] = []] = links;
  if (links.length === 2 && cut.has(to + '>' + from)) return `The network between ${from} and ${to} is cut.`;
  if (links.length === 1) return `Messages from ${from} to ${to} are lost.`;
  return `${links.length} one-way links are cut.`;
}

export const entryRange = (first, last) => first === last ? `entry ${last}` : `entries ${first}–${last}`;
