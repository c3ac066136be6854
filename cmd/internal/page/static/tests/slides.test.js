import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage({ node: 'parking demo', faults: true }), c = connectCluster(page, ['larry', 'gary']);
const $ = selector => document.querySelector(selector), requests = [];
for (const path of ['next', 'command']) {
  browser.answers[path] = () => {
    requests.push(path);
    return reply('{"ok":true,"answer":"ok"}');
  };
}

let number = 0;

/** Sends the page a slide that waits for the viewer, and lets the picture catch up. */
function show(slide) {
  number++;
  c.add({ kind: 'slide', slide: { number, shown: number, waits: true, ...slide }, after: 2000 });
  settle();
}

function settle() {
  if (page.mode === 'live') page.goLive();
  page.frame(0);
  page.render();
}

const ENTRY = { node: 'larry', command: 'track_entry "ABC 123" 1' };

for (const [name, slide, prompt, line, want] of [
  ['the step', ENTRY, 'larry', ENTRY.command, 'next'],
  ['the step with its prompt', ENTRY, 'gary', 'larry> ' + ENTRY.command, 'next'],
  ['the step from a phone', ENTRY, 'larry', 'track-entry  “ABC 123” 1', 'next'],
  ['a step without a node', { command: 'start harry' }, 'gary', 'start harry', 'next'],
  ['the step at another node', ENTRY, 'gary', ENTRY.command, 'command'],
  ['the step with another prompt', ENTRY, 'larry', 'gary> ' + ENTRY.command, 'command'],
  ['another gate', ENTRY, 'larry', 'track_entry "ABC 123" 2', 'command'],
  ['the step during a question', { ...ENTRY, choices: '<button value="1">Yes</button>' }, 'larry', ENTRY.command, 'command'],
  ['a step that is already playing', { ...ENTRY, waits: false }, 'larry', ENTRY.command, 'command'],
  ['a prompt alone, on a slide without a step', {}, 'larry', 'gary>', 'command'],
]) {
  test(`slides: typing ${name} sends ${want}`, async () => {
    show(slide);
    page.controls.select(prompt);

    $('#line').value = line;
    $('#prompt').dispatch('submit');
    await browser.settle();

    equal(requests.splice(0), [want], `the requests after typing ${line} at ${prompt}`);
  });
}

test('slides: the picture stops at the moment that a slide explains', async () => {
  const state = () => [$('#show .text').textContent, page.mode === 'live' ? 'live' : page.position];
  const elected = c.report('gary', { leader: 'gary', term: 2 });
  c.enter('gary', 'VAN');

  show({ text: 'Won', moment: 'election' });
  equal(state(), ['Won', elected], 'the slide and its picture');

  page.step(1);
  settle();
  equal([state()[0], page.position > elected], ['Won', true], 'the slide, and whether the picture has moved, after the right arrow');

  page.goLive();
  settle();
  equal(state(), ['Won', 'live'], 'the page after a click on Live');

  show({ text: 'Why', moment: 'election' });
  page.redraw();
  settle();
  equal(state(), ['Why', elected], 'the page after a change of subject');

  page.show.goOn();
  await browser.settle();
  equal(requests.splice(0), ['next'], 'the requests after Next');

  show({ text: 'Later' });
  equal(state(), ['Later', 'live'], 'the next slide, which has no moment');

  page.show.move(-1);
  settle();
  equal(state(), ['Why', elected], 'the page after Back');
});

test("slides: a verdict's tile shortens its reason without making it false", () => {
  for (const [text, want] of [
    ['gate 1 ran on no node for 3 s after larry died', 'gate 1 ran on no node for 3 s after larry died'],
    ['gate 1 ran on no node for 9 s after larry died, and during isolate harry', 'gate 1 ran on no node for 9 s'],
    ['gates 1, 2 and 4 ran on two nodes for 5 s, during isolate gary', 'gates 1, 2 and 4 ran on two nodes for 5 s'],
    ['different states: digest b210 3f04 on larry, 7123 fd33 on gary', 'different states: digest b210 3f04 on larry'],
  ]) {
    c.add({ kind: 'verdict', outcome: 'kept', checks: [{ name: 'gates', word: 'gap', level: 'allowed', text }] });
    page.goLive();
    settle();
    equal($('#verdict').querySelector('small').textContent, want, `the tile for "${text}"`);
  }
});
