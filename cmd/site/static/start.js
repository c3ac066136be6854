// Starts the worker, and then loads the other scripts of the page.
import { adapt, decode } from './link.js';
import { LOADING, showProgress } from './progress.js';
import { lesson, newScenario } from './scenario.js';

/** The site's own links repeat ?ledger=raft in the fragment, because some hosts drop the query when they redirect. */
function restoreQuery() {
  if (location.hash.startsWith('#ledger=')) history.replaceState(null, '', `?${location.hash.slice(1)}`);
  const link = document.querySelector('#playraft');
  if (link.pathname + link.search === location.pathname + location.search) link.hash = ''; // or a click would end this run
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

async function start() {
  if (!HTMLElement.prototype.showPopover) throw new Error('the panels need popovers'); // load.js blames the browser
  const worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
  const early = []; // what the worker reports before the page listens
  const fail = failure => {
    worker.postMessage({ kind: 'stop' });
    showFailure(failure); // see load.js
  };
  worker.onerror = () => fail({});
  worker.addEventListener('message', ({ data }) => { if (data.error) fail(data.error); });
  worker.onmessage = ({ data }) => {
    showProgress(data.task || data.failure ? data : { task: LOADING });
    if (early.push(data) > 1) return;
    import('./tab.js').catch(error => { // not earlier, because its many files would delay the download
      console.error(error);
      fail({});
    });
  };
  restoreQuery();
  const first = await findFirstRun();
  worker.postMessage({ kind: 'open', number: 0, scenario: first.scenario, program: first.program });
  return { worker, early, first };
}

await (globalThis.parkingStart = start()); // see started.js
