// The page. It shows the task that the address names, keeps the learner's code, and lets a worker attack it.
import { $, create, setText } from '../story/dom.js';
import { Draft } from '../draft.js';
import { format, markOutdated, report, showSizes } from './report.js';
import { TASKS } from './tasks.js';

// The watchdog counts ticks, not time: a computer that is busy or asleep holds its ticks back along with the worker.
const TICK = 100, PATIENCE = 40; // milliseconds, and ticks for one call
const STALL = 100; // ticks that the worker may take to load before the page mentions it
const CONFIRM = 'Replace my code';

const editor = $('#code'), draft = new Draft(editor, withdrawResult);
let name, worker, watchdog;

function showTask() {
  const wanted = location.hash.slice(1).toLowerCase();
  name = Object.hasOwn(TASKS, wanted) ? wanted : 'count';
  const task = TASKS[name];
  $('#tasks').replaceChildren(...Object.entries(TASKS).map(([other, { title }], i) =>
    create('a', { href: `#${other}`, ariaCurrent: other === name ? 'page' : null }, `${i + 1}. ${title}`)));
  $('#goal').replaceChildren(...format(task.goal));
  const lesson = create('a', { href: `lesson-${task.lesson}.html` }, `lesson ${task.lesson}`);
  $('#hint').replaceChildren(...format(task.hint), ' See ', lesson, '.');
  $('#answer').textContent = task.answer;
  $('#small').hidden = !task.smallAnswer;
  $('#small pre').textContent = task.smallAnswer;
  for (const details of document.querySelectorAll('details')) details.open = false;
  draft.open(`parking write ${name}`, task.first);
  finish();
}

function stopWorker() {
  worker?.terminate();
  clearInterval(watchdog);
}

/** Ends the attack that runs, if any, and shows a result or nothing. */
function finish(result) {
  stopWorker();
  show(result);
}

/** A result holds only for the code that was attacked. A failure stays on the page, because the learner needs it for the repair. */
function withdrawResult() {
  const { ariaBusy, dataset: { outcome } } = $('#outcome');
  if (ariaBusy === 'true' || outcome === 'kept') finish();
  else if (outcome) markOutdated();
}

function show(result) {
  $('#outcome').ariaBusy = false;
  report(name, result, editor.value);
  const { top } = $('#outcome').getBoundingClientRect();
  if (result && (top < 0 || top > innerHeight / 2)) $('#outcome').scrollIntoView();
}

/** Reports why the worker hasn't started, unless the learner has moved on by the time load.js knows. */
async function explainFailedStart(progress) {
  stopWorker();
  const sentence = `Your code hasn’t been tested. This page can’t run: ${await diagnose({})}`;
  if (progress.isConnected) finish({ outcome: 'error', sentence, isBlocked: true });
}

function attack() {
  finish();
  $('#outcome').ariaBusy = true;
  const progress = create('p', { ariaHidden: true });
  $('#result').append(create('h2', {}, 'Attacking…'), progress);
  let isJudged = false, suspect, ticks = 0;
  const end = result => {
    if (!isJudged) return finish(result);
    stopWorker();
    showSizes(result.sizes);
  };
  const fail = sentence => end({ outcome: 'error', sentence });
  try {
    worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
  } catch {
    return explainFailedStart(progress);
  }
  worker.onerror = ({ message }) => suspect ? fail(`The attack can’t continue: ${message}.`) : explainFailedStart(progress);
  worker.onmessage = ({ data: { result, verdict, running, calls } }) => {
    if (result) return end(result);
    if (verdict) show(verdict);
    if (calls) progress.textContent = `${calls.toLocaleString('en')} calls to your functions`;
    isJudged ||= Boolean(verdict);
    [suspect, ticks] = [running, 0];
  };
  watchdog = setInterval(() => {
    if (++ticks === STALL && !suspect) progress.textContent = 'Still waiting for the server. Check your connection.';
    if (!suspect || ticks < PATIENCE * (isJudged ? 10 : 1)) return; // the measurement passes far larger states
    fail(`${suspect} didn’t finish within ${PATIENCE * TICK / 1000} seconds: look for an infinite loop.`);
  }, TICK);
  worker.postMessage({ name, source: editor.value });
}

/** A frame without allow-modals declines every dialog at once. There, the button asks for a second click instead. */
function confirmReset(button, { detail: clicks }) {
  if (button.written === CONFIRM) return clicks < 2; // a double click isn't a decision
  const asked = performance.now();
  if (confirm('Replace your code with this task’s starter code?')) return true;
  if (performance.now() - asked < 100) setText(button, CONFIRM);
  return false;
}

const reset = $('#reset'), resetLabel = reset.written = reset.textContent;
editor.onkeydown = ({ key, ctrlKey, metaKey }) => { if (key === 'Enter' && (ctrlKey || metaKey)) attack(); };
$('#attack').onclick = attack;
reset.onblur = () => setText(reset, resetLabel);
reset.onkeydown = event => { if (event.repeat && event.key === 'Enter') event.preventDefault(); }; // or it would confirm itself
reset.onclick = event => {
  if (editor.value !== TASKS[name].first && !confirmReset(reset, event)) return;
  setText(reset, resetLabel);
  draft.forget();
  showTask();
};
addEventListener('hashchange', showTask);
showTask();
for (const control of [editor, $('#attack'), reset]) control.disabled = false;
$('#status')?.remove(); // an older page, from the browser's cache, has none
navigator.serviceWorker?.register('offline.js').catch(() => {}); // without it, the page only needs the network again
