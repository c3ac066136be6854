// Shows the steps of a lesson or a talk as they look in a terminal.
import { make } from './dom.js';

const MOST_STEPS = 6;

/** Shows the latest steps with their answers, and then removes the oldest ones until fits returns true. The last one stays. */
export function renderPlayed(element, steps, fits) {
  element.replaceChildren();
  for (const step of steps.slice(-MOST_STEPS)) renderStep(make('div', 'step', element), step);
  while (element.children.length > 1 && !fits()) element.firstChild.remove();
}

/** Shows a step as a line at a prompt, with its answer. */
export function renderStep(element, { node, command, answer = '', failure }) {
  element.replaceChildren();
  if (!command) return;
  make('span', '', element).textContent = node ? node + '> ' : '';
  const words = make('b', '', element);
  for (const word of command.split(' ')) {
    make('span', '', words).textContent = word;
    words.append(' ');
  }
  const text = (failure || answer).trimEnd(); // a failure contains the answer
  if (!text) return;
  const block = make('div', failure ? 'answer failure' : 'answer', element);
  for (const line of text.split('\n')) {
    const row = make('div', '', block);
    row.textContent = line.trimEnd() || ' ';
    row.style.setProperty('--indent', findIndent(line) + 'ch');
  }
}

/** Returns the column in which a line goes on if it is too long: that of its last cell, if it is a row of a table. */
function findIndent(line) {
  const cells = /^ ?.{0,26}\S {2,}(?=\S)/.exec(line);
  return cells?.[0].length ?? 2;
}
