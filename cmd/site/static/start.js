// Starts the worker, and then loads the other scripts of the page.
import { decode } from './link.js';

export const lesson = Number(document.querySelector('#loading').dataset.lesson);
export const newScenario = setup => ({ seed: crypto.getRandomValues(new Uint32Array(1))[0], setup: { lesson, ...setup }, inputs: [] });

export const worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
export const early = []; // what the worker reports before the page listens
worker.onerror = () => showProgress({ failure: 'This browser cannot run the nodes. Use a current Firefox or Chromium, and a web server instead of a file: address.' });
worker.onmessage = ({ data }) => {
  showProgress(data);
  if (early.push(data) === 1) import('./tab.js'); // not earlier, because its many files would delay the download
};

/** Shows what the worker does, or why it has failed. The box covers the page until the worker reports events. */
export function showProgress({ task, share, failure }) {
  const box = document.querySelector('#loading'), bar = box.querySelector('progress');
  box.hidden = !task && !failure;
  bar.hidden = !!failure;
  if (box.hidden) return;
  box.querySelector('p').textContent = failure ?? task + '…';
  if (share === undefined) bar.removeAttribute('value');
  else bar.value = share;
}

/** The scenario of the first run, and what was wrong with the link. In a comparison, the outer page provides the scenario. */
export const first = { scenario: newScenario(), ...globalThis.frameElement?.run };
if (location.hash.startsWith('#run=')) await decode(location.hash).then(scenario => { first.scenario = scenario; }, error => { first.problem = error.message; });
worker.postMessage({ kind: 'open', number: 0, ...first });
addEventListener('hashchange', () => location.reload());
