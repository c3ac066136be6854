// One-line labels that mention a node, such as "follows larry".
import { make } from './dom.js';

/**
 * Sets a label's text. If the label is too narrow, the stylesheet clips the start of the name in it and keeps the other words.
 * @param {HTMLElement} label
 * @param {string} text
 * @param {string[]} names the nodes that the text may mention
 */
export function setNameLabel(label, text, names) {
  const mentioned = [...text.matchAll(/[\w-]+/g)].filter(word => names.includes(word[0]));
  const [longest] = mentioned.sort((a, b) => b[0].length - a[0].length); // another node may be called "see" or "on"
  if (label.textContent === text && label.classList.contains('naming') === !!longest) return;
  label.classList.toggle('naming', !!longest);
  if (!longest) {
    label.textContent = text;
    return;
  }
  const name = make('span', 'mention');
  name.textContent = longest[0];
  label.replaceChildren(text.slice(0, longest.index), name, text.slice(longest.index + longest[0].length));
}

/** @type {(words: string[]) => number} Returns the length of the longest prefix that any two words share. */
function longestSharedPrefix(words) {
  const sorted = [...words].sort();
  return Math.max(0, ...sorted.slice(1).map((word, i) => [...word].findIndex((letter, j) => letter !== sorted[i][j])));
}

/** @type {(names: string[]) => boolean} Reports whether names are more alike at the end, as in alice-laptop and bob-laptop. */
export function differAtStart(names) {
  return longestSharedPrefix(names.map(name => [...name].reverse().join(''))) > longestSharedPrefix(names);
}
