// One-line labels that mention a node, such as "follows larry".
import { makeVerbatim } from './dom.js';

const SHORTEST_LABEL = 8; // letters of a name that a phone always has room for

/**
 * Sets a label's text. If the label is too narrow, the stylesheet clips the start of a pod's name in it and keeps the other words.
 * @param {HTMLElement & {written?: string}} label
 * @param {string} text
 * @param {string[]} names the nodes that the text may mention
 */
export function setNameLabel(label, text, names) {
  const mentioned = [...text.matchAll(/[\w-]+/g)].filter(word => names.includes(word[0]) && keepsEnd(word[0], names));
  const [longest] = mentioned.sort((a, b) => b[0].length - a[0].length); // another node may be called "2", as in "sees 2 of 3"
  if (label.written === text && label.classList.contains('naming') === !!longest) return;
  label.written = text; // see setText
  label.classList.toggle('naming', !!longest);
  if (!longest) {
    label.textContent = text;
    return;
  }
  const name = makeVerbatim('span', 'mention keep-end');
  name.textContent = longest[0];
  label.replaceChildren(text.slice(0, longest.index), name, text.slice(longest.index + longest[0].length));
}

/** @type {(word: string, others: string[]) => number} Returns the length of the longest prefix that word shares with any of others. */
function sharedPrefix(word, others) {
  return Math.max(0, ...others.map(other => [...word, ''].findIndex((letter, i) => letter !== other[i])));
}

/** @type {(word: string) => string} */
const reverse = word => [...word].reverse().join('');

/**
 * Reports whether a label should clip the start of a name rather than its end. That suits pods, which are numbered or share a
 * long prefix, but not names like alice-laptop and bob-laptop.
 * @param {string} name
 * @param {string[]} names all nodes
 */
export function keepsEnd(name, names) {
  const others = names.filter(other => other !== name);
  if (sharedPrefix(reverse(name), others.map(reverse)) >= SHORTEST_LABEL) return false;
  return /\d$/.test(name) || sharedPrefix(name, others) >= SHORTEST_LABEL;
}
