// Shows the steps of a lesson or a talk as they look in a terminal.
import { make } from './dom.js';

const MOST_STEPS = 6;

/**
 * Shows the latest steps with their answers, and then removes the oldest ones until fits returns true. If the last one is too
 * long by itself, it gets smaller type.
 */
export function renderPlayed(element, steps, fits) {
  element.classList.remove('dense');
  element.replaceChildren();
  for (const step of steps.slice(-MOST_STEPS)) renderStep(make('div', 'step', element), step);
  while (element.children.length > 1 && !fits()) element.firstChild.remove();
  element.classList.toggle('dense', !fits());
}

/** Shows all commands that the next press plays. */
export function renderComing(element, { node, command, then = '' }) {
  element.replaceChildren();
  if (command) renderStep(make('div', '', element), { node, command });
  for (const [, node, command] of then.matchAll(/^(?:(\S+)> )?(.+)$/gm)) renderStep(make('div', '', element), { node, command });
}

/** Shows a step as a line at a prompt, with its answer. */
function renderStep(element, { node, command, answer = '', failure }) {
  element.translate = false;
  make('span', '', element).textContent = node ? node + '> ' : '';
  renderCells(make('b', '', element), command.split(/(?<= )/));
  const text = (failure || answer).trimEnd(); // a failure contains the answer
  if (!text) return;
  const block = make('div', failure ? 'answer failure' : 'answer', element);
  for (const line of text.split('\n')) renderCells(make('div', '', block), (line.trimEnd() || ' ').split(/(?<=\S {2,})(?=\S)/));
}

/** Shows the words of a command or the cells of a row. A line that is too long breaks between them. */
function renderCells(element, cells) {
  for (const cell of cells) make('span', 'cell', element).textContent = cell;
}
