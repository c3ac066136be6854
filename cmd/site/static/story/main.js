// The page of the story. It shows the step that the address names, such as #step=5&guess=1, from the worker's recording.
import { $, create, setText } from './dom.js';
import { describe, draw } from './drawing.js';

const prefersStills = matchMedia('(prefers-reduced-motion: reduce)');

const steps = []; // as far as the worker has recorded them; see recorder.js
let shown = 0; // the index of the step on the screen; index.html contains the first one
let timer; // for the next frame

const isLast = step => step !== undefined && !step.button && !step.choices;
const isWaiting = () => document.body.classList.contains('waiting'); // for a step that the worker has not recorded yet

function readAddress() {
  const address = new URLSearchParams(location.hash.slice(1));
  return { index: Math.max(0, parseInt(address.get('step')) - 1) || 0, guess: parseInt(address.get('guess')) || undefined };
}

/** Goes to a step. Steps add nothing to the browser's history, so its Back button leaves the story. */
function go(index, guess) {
  history.replaceState(null, '', `#step=${index + 1}` + (guess ? `&guess=${guess}` : ''));
  showAddress();
}

/** Takes the guess along, because its reply may come some steps later. A visitor who skips a question has no guess. */
function goForward() {
  if (!isLast(steps[shown])) go(shown + 1, steps[shown]?.choices ? undefined : readAddress().guess);
}

function goBack() {
  if (shown > 0) go(shown - 1);
}

function showAddress() {
  const { index: wanted, guess } = readAddress();
  const index = isLast(steps.at(-1)) ? Math.min(wanted, steps.length - 1) : wanted, step = steps[index];
  document.body.classList.toggle('waiting', !step && index > 0);
  document.body.classList.toggle('resuming', !step && index > shown + 1);
  $('#status').hidden = step !== undefined && index > 0;
  if (!step) return;
  const isNext = index === shown + 1;
  shown = index;
  showTexts(step, step.replies?.[guess - 1]);
  showControls(step);
  showDots();
  play(isNext && !prefersStills.matches ? step.frames : step.frames.slice(-1));
}

function showTexts(step, reply) {
  setText($('#chapter'), reply?.text ?? step.chapter ?? '');
  $('#chapter').className = reply ? reply.isRight ? 'right' : 'wrong' : '';
  setText($('h1'), step.title);
  setText($('#text'), step.text);
  setText($('#description'), describe(step.frames.at(-1).picture));
  $('#terminals').hidden = !isLast(step);
}

function showControls(step) {
  const focused = document.activeElement;
  let controls = [create('button', { onclick: goForward }, step.button)];
  if (step.choices) controls = step.choices.map((choice, i) => create('button', { onclick: () => go(shown + 1, i + 1) }, choice));
  if (isLast(step)) controls = [...$('#exits').content.cloneNode(true).children];
  $('#forward').replaceChildren(...controls);
  $('#back').hidden = shown === 0;
  $('nav').hidden = isLast(step);
  if (!focused.isConnected || focused.closest('[hidden]')) controls[0].focus({ preventScroll: true });
}

function showDots() {
  $('#dots').ariaLabel = `Step ${shown + 1} of ${steps.length}`;
  $('#dots').replaceChildren(...steps.map((_, i) => create('i', { className: i <= shown ? 'seen' : '' })));
}

function play([{ picture, commands, duration }, ...rest]) {
  clearTimeout(timer);
  draw($('.lots'), picture);
  const toLines = ({ node, line, ok, answer = '…' }) => [
    create('div', {}, `${node}> `, create('kbd', {}, line)),
    create('samp', { className: ok === false ? 'refusal' : '' }, answer),
  ];
  $('#commands').replaceChildren(...commands.flatMap(toLines));
  if (rest.length) timer = setTimeout(play, duration, rest);
}

function setStatus(sentence) {
  setText($('#status p'), sentence);
  $('#status progress').hidden = true;
}

function addStep(step) {
  steps.push(step);
  // Without the service worker, the site only needs the network again.
  if (steps.length === 1) navigator.serviceWorker?.register('offline.js').catch(() => {});
  if (isWaiting()) showAddress();
  if (!isWaiting()) setStatus('The three computers are real programs running in this tab.');
  showDots();
}

const worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
worker.onerror = () => showFailure({}); // see load.js
worker.onmessage = ({ data: { share, step, error } }) => {
  $('#status').classList.toggle('fetching', share < 1);
  if (error) showFailure(error);
  else if (step) addStep(step);
  else $('#status progress').value = share;
};
worker.postMessage({ seed: parseInt(new URLSearchParams(location.search).get('seed')) || 1 });

/** Does what a key would do on the first button, while no control has the focus. */
function pressButton() {
  $('#forward').firstElementChild.focus();
  if (steps[shown]?.button || shown === 0) goForward();
}

/** A double click would press the next step's control unseen. Further clicks hurry on, but stop at a question or the end. */
function ignoreDoubleClick(event) {
  const isHurrying = event.detail > 2 && steps[shown]?.button;
  if (event.detail < 2 || isHurrying) return;
  event.preventDefault();
  event.stopPropagation();
}

const KEYS = { ArrowRight: goForward, PageDown: goForward, ArrowLeft: goBack, PageUp: goBack };
const KEYS_WITHOUT_FOCUS = { ...KEYS, Enter: pressButton, ' ': pressButton };
addEventListener('keydown', event => {
  const action = (event.target === document.body ? KEYS_WITHOUT_FOCUS : KEYS)[event.key];
  if (!action || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  action();
});
addEventListener('hashchange', showAddress);
$('#forward').addEventListener('click', ignoreDoubleClick, { capture: true });
$('#back').onclick = goBack;
showAddress();
