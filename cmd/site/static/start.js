// Starts the worker, and then loads the other scripts of the page.
import { adapt, decode } from './link.js';

export const lesson = Number(document.querySelector('#loading').dataset.lesson);
const SETUP = lesson ? { lesson } : { spaces: 6, spreadsGates: true, vehicles: ['TAXI', 'VAN'] };
/** Returns a setup under a ledger. Raft needs disks to outlive a majority of its nodes; the setups of earlier versions have none. */
export const underLedger = (setup, ledger) => ({ ...setup, ledger, hasDisks: ledger === 'raft' });
export const newScenario = ({ ledger, ...more } = {}) => ({
  seed: crypto.getRandomValues(new Uint32Array(1))[0], setup: ledger ? underLedger(SETUP, ledger) : { ...SETUP, ...more }, inputs: [],
});

export const worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
export const early = []; // what the worker reports before the page listens
worker.onerror = () => showProgress({ failure: 'This browser cannot run the nodes. Use a recent Firefox or Chromium, and open the page from a web server, not from a file.' });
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

/** Returns a new run. In free play, the address may choose its ledger: play.html?ledger=raft. */
function newRun() {
  const ledger = !lesson && new URLSearchParams(location.search).get('ledger')?.toLowerCase();
  if (!ledger || ['crdt', 'raft'].includes(ledger)) return { scenario: newScenario({ ledger }) };
  const note = `There is no ledger “${ledger.slice(0, 20)}”, so the nodes use crdt. For Raft, use ?ledger=raft.`;
  return { scenario: newScenario(), note };
}

/** Finds the first run: that of a comparison's outer page, of a link, of an earlier visit (see visit.js), or a new one. */
async function findFirstRun() {
  if (frameElement?.run) return frameElement.run;
  if (location.hash.startsWith('#run=')) {
    return decode(location.hash).then(
      scenario => ({ ...adapt(scenario, 'link'), isShared: true }),
      error => ({ ...newRun(), note: error.message }));
  }
  return history.state?.scenario ? { ...history.state, ...adapt(history.state.scenario, 'run') } : newRun();
}

export const first = await findFirstRun();
worker.postMessage({ kind: 'open', number: 0, scenario: first.scenario, program: first.program });
