// The page of the story. It shows the step that the address names, such as #step=5&guess=1, from the worker's recording.
import { describe, draw } from './drawing.js';

const $ = selector => document.querySelector(selector);
const prefersStills = matchMedia('(prefers-reduced-motion: reduce)');

let steps; // the recording; see recorder.js
let shown = 0; // the index of the step on the screen
let timer; // for the next frame

function create(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/** Goes to a step. Steps add nothing to the browser's history, so its Back button leaves the story. */
function go(index, guess) {
  history.replaceState(null, '', `#step=${index + 1}` + (guess === undefined ? '' : `&guess=${guess + 1}`));
  showAddress();
}

function showAddress() {
  const address = new URLSearchParams(location.hash.slice(1)), wanted = Math.max(0, parseInt(address.get('step')) - 1) || 0;
  document.body.classList.toggle('waiting', !steps && wanted > 0);
  if (!steps) return;
  const index = Math.min(wanted, steps.length - 1), step = steps[index], isNext = index === shown + 1;
  shown = index;
  showTexts(step, step.replies?.[address.get('guess') - 1]);
  showControls(step);
  play(isNext && !prefersStills.matches ? step.frames : step.frames.slice(-1));
}

function showTexts({ chapter = '', title, text, frames }, reply) {
  const { picture, commands } = frames.at(-1);
  $('#chapter').textContent = reply?.text ?? chapter;
  $('#chapter').className = reply ? reply.isRight ? 'right' : 'wrong' : '';
  $('h1').textContent = title;
  $('#text').textContent = text;
  $('#description').textContent = describe(picture);
  $('#status').hidden = shown > 0;
  $('#terminals').hidden = shown === 0 || commands.length > 0;
  $('#dots').ariaLabel = `Step ${shown + 1} of ${steps.length}`;
  $('#dots').replaceChildren(...steps.map((_, i) => create('i', { className: i <= shown ? 'seen' : '' })));
}

function showControls({ button, choices }) {
  const focused = document.activeElement, isLast = shown === steps.length - 1;
  let controls = [create('button', { onclick: () => go(shown + 1) }, button)];
  if (choices) controls = choices.map((choice, i) => create('button', { onclick: () => go(shown + 1, i) }, choice));
  if (isLast) controls = [...$('#exits').content.cloneNode(true).children];
  $('#forward').replaceChildren(...controls);
  $('#back').hidden = shown === 0;
  $('nav').hidden = isLast;
  const keepsFocus = focused.matches('nav a, #back') && !focused.closest('[hidden]');
  if (!keepsFocus) controls[0].focus({ preventScroll: true });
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
  $('#status p').textContent = sentence;
  $('#status progress').hidden = true;
}

function fail(cause) {
  document.body.classList.add('failed');
  setStatus(`The story cannot start (${cause}), so please load the page again.`);
}

const worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
worker.onerror = () => fail('a script is missing, or this browser is too old');
worker.onmessage = ({ data }) => {
  if (data.share !== undefined) {
    $('#status progress').value = data.share;
    return;
  }
  worker.terminate();
  if (data.failure) return fail(data.failure);
  steps = data.steps;
  setStatus('The three computers are real programs, and run in this tab.');
  showAddress();
  navigator.serviceWorker?.register('offline.js').catch(() => {}); // without it, the site only needs the network again
};
worker.postMessage({ seed: Number(new URLSearchParams(location.search).get('seed') ?? 1) });

const KEYS = { ArrowRight: 1, PageDown: 1, ArrowLeft: -1, PageUp: -1 };
addEventListener('keydown', event => {
  const move = KEYS[event.key];
  if (!move || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  const index = shown + move;
  if (index >= 0 && index < (steps?.length ?? Infinity)) go(index);
});
addEventListener('hashchange', showAddress);
$('#back').onclick = () => go(shown - 1);
showAddress();
