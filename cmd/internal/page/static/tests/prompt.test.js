import { setText } from '../dom.js';
import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage(), c = connectCluster(page, ['larry', 'gary', 'harry']);
const $ = selector => document.querySelector(selector), line = $('#line'), press = (element, key) => element.dispatch('keydown', { key });
browser.draw();

/** Types a command, and sends it. */
function type(text) {
  line.value = text;
  $('#prompt').dispatch('submit');
}
/** The latest command and the beginning of its answer, as the page shows them. */
const shown = () => {
  page.render();
  return $('#last').textContent;
};
/** The panel for long answers, or false if it is closed. */
const panel = () => $('#answer').isOpen && `${$('#answer b').textContent}: ${$('#answer pre').textContent}`;

test('prompt: each answer of the server, and each failure, becomes readable text', async () => {
  let request;
  const broken = async () => { throw new TypeError('the connection broke'); };
  for (const [answer, want] of [
    [() => reply('{"ok":true,"answer":"99 of 100 spaces free"}'), 'larry> read99 of 100 spaces free'],
    [() => reply('{"ok":false,"answer":"the lot is full"}'), 'larry> readerror: the lot is full'],
    [() => reply('{"ok":false,"answer":"the command is too long"}', { status: 413 }), 'larry> readerror: the command is too long'],
    [() => reply('open the page again\n', { status: 401 }), 'larry> readerror: open the page again'],
    [() => reply('', { status: 503 }), 'larry> readerror: larry responded with error 503'],
    [broken, 'larry> readerror: larry does not answer'],
    [() => ({ ...reply(''), text: broken, json: broken }), 'larry> readerror: larry does not answer'],
  ]) {
    for (let i = 0; i < 2; i++) {
      browser.answers.command = options => {
        request = options;
        return answer();
      };
      type(' read ');
      equal([shown(), line.value], ['larry> read', ''], 'while the page waits');
      await browser.settle();
      equal([shown(), panel()], [want, false], 'with the answer');
    }
  }
  const headers = { 'Content-Type': 'application/json', Authorization: 'Bearer KEY' };
  equal([request.method, request.headers, request.body], ['POST', headers, '{"node":"larry","line":"read"}'], 'the request');
  request = null;
  type('  ');
  equal(request, null, 'the request for an empty line');
});

test('prompt: a long answer opens a panel, and stays readable when the event about the command comes', async () => {
  for (const [answer, first] of [['all is well\nreally\n', 'all is well'], [' PLATE  GATE\n A      1', '']]) {
    browser.answers.command = () => reply(JSON.stringify({ ok: true, answer }));
    type('read');
    equal(panel(), false, 'the panel while the page waits');
    await browser.settle();
    equal([shown(), panel()], ['larry> readRead 2 lines' + first, 'larry> read: ' + answer.trimEnd()], 'the answer');
    $('#answer button').click();
    c.add({ kind: 'command', node: 'larry', line: 'read', ok: true, answer: 'cut off', sent: c.at });
    equal([shown(), panel()], ['larry> readRead 2 lines' + first, false], 'the answer after the event');
    $('#last button').click();
    equal(panel(), 'larry> read: ' + answer.trimEnd(), 'the panel that the button opens');
    page.prompt.run('larry', 'read');
    await browser.settle();
    equal(panel(), false, 'the panel after a command of a button');
  }
  for (const [length, want] of [[102, ''], [103, 'Read all']]) {
    c.add({ kind: 'command', node: 'gary', line: 'x', ok: false, answer: 'a'.repeat(length) });
    equal(shown(), 'gary> x' + want + 'error: ' + 'a'.repeat(length), `an answer with ${length} letters`);
  }
  c.add({ kind: 'command', node: 'gary', line: 'x', ok: false, answer: `the lot is full: ${'a'.repeat(40)}; ${'b'.repeat(80)}` });
  equal(shown(), `gary> xRead allerror: the lot is full: ${'a'.repeat(40)}`, 'an answer whose last clause does not fit');
});

test('prompt: commands of other users do not mix with those of this page', async () => {
  const answer = (node, line, text) => c.add({ kind: 'command', node, line, ok: true, answer: text, sent: c.at });
  browser.answers.command = () => reply('{"ok":true,"answer":"the whole answer"}');
  for (let i = 0; i < 2; i++) {
    type('read');
    await browser.settle();
    answer('gary', 'read', 'of gary');
    equal(shown(), 'gary> readof gary', 'the same command at another node');
    answer('larry', 'gates', 'of larry');
    equal(shown(), 'larry> gatesof larry', 'another command at the same node');
    answer('larry', 'read', 'the who');
    equal(shown(), 'larry> readthe whole answer', 'the command of this page');
    answer('larry', 'read', 'later');
    equal(shown(), 'larry> readlater', 'the same command of another user');
    type('read');
    answer('larry', 'read', 'early');
    equal(shown(), 'larry> read', 'an event that comes before the answer');
    await browser.settle();
    equal(shown(), 'larry> readthe whole answer', 'the answer after the event');
    answer('larry', 'read', 'later');
    equal(shown(), 'larry> readlater', 'the same command of another user again');
  }
});

test('prompt: a line with a prefix stands under the node that has run it', async () => {
  const hear = answer => c.add({ kind: 'command', node: 'gary', line: 'read', ok: true, answer, sent: c.at });
  browser.answers.command = () => reply('{"node":"gary","line":"read","ok":true,"answer":"the whole answer"}');
  for (const isEventFirst of [true, false]) {
    type('gary> read');
    if (isEventFirst) hear('the who');
    await browser.settle();
    if (!isEventFirst) hear('the who');
    equal(shown(), 'gary> readthe whole answer', 'the command of this page');
    hear('later');
    equal(shown(), 'gary> readlater', 'the same command of another user');
  }
});

test('prompt: the arrow keys go through the earlier lines, and back to the draft', async () => {
  browser.answers.command = () => reply('{"ok":true,"answer":""}');
  for (const text of ['one', 'two', 'two']) type(text);
  for (let i = 0; i < 2; i++) {
    line.value = 'draft';
    const lines = ['ArrowUp', 'ArrowUp', 'ArrowDown', 'ArrowDown', 'ArrowDown'].map(key => {
      press(line, key);
      return line.value;
    });
    equal(lines, ['two', 'one', 'two', 'draft', 'draft'], 'lines');
  }
  equal([press(line, 'ArrowUp').defaultPrevented, press(line, 'a').defaultPrevented], [true, undefined], 'whether the browser must not move the cursor');
  for (let i = 0; i < 20; i++) press(line, 'ArrowUp');
  equal(line.value, 'read', 'the first line');
  line.focus();
  press(line, 'Escape');
  equal(document.activeElement === document.body, true, 'Escape leaves the prompt');
});

test('save: the session becomes a file, and each failure a text', async () => {
  const save = async () => {
    $('#savesession').click();
    await browser.settle();
  };
  for (let i = 1; i <= 2; i++) {
    browser.answers['story.park'] = () => reply('start larry\n');
    await save();
    equal([browser.downloads.length, await browser.downloads.at(-1).text(), panel()], [i, 'start larry\n', false], 'the file');
    for (const [answer, want] of [
      [() => reply('no node answers\n', { status: 503 }), 'no node answers'],
      [() => reply('too many events\n', { status: 500 }), 'too many events'],
      [() => { throw new TypeError('no connection'); }, 'larry does not answer.'],
      [() => ({ ...reply(''), text: async () => { throw new TypeError('the connection broke'); } }), 'larry does not answer.'],
    ]) {
      browser.answers['story.park'] = answer;
      await save();
      equal([browser.downloads.length, panel()], [i, 'The session cannot be saved: ' + want], 'the text of a failure');
      $('#answer').hidePopover();
    }
  }
});

test('save: the picture has the headline, the diagram and the vehicles, and plates stay text', async () => {
  const vehicle = c.enter('larry', '<b>&"');
  for (let i = 0; i < 2; i++) {
    browser.draw();
    $('#savepicture').click();
    const file = browser.downloads.at(-1), text = await file.text(), texts = [...text.matchAll(/<text[^>]*>([^<]*)</g)].map(([, found]) => found);
    equal(file.type, 'image/svg+xml', 'the type of the file');
    for (const want of ['&lt;b&gt;&amp;&quot; came in at larry through gate 1.', '+ &lt;b&gt;&amp;&quot;', '&lt;b&gt;&amp;&quot;', 'larry', 'Only larry knows.']) equal(texts.includes(want), true, `whether the picture has ${want}`);
    equal([text.includes('<b>'), texts.includes('Save the picture')], [false, false], 'whether the picture has markup of plates, and buttons');
  }
  c.leave('larry', vehicle);
});

test('prompt: a command of another user can have no answer', () => {
  c.add({ kind: 'command', node: 'gary', line: 'ui', ok: true, sent: c.at });
  page.goLive();
  equal(shown(), 'gary> ui', 'the command');
});

test('prompt: a prefix alone selects its node', async () => {
  for (const [text, answer, want] of [['harry>', {}, 'harry'], ['gary> read', { line: 'read' }, 'harry'], ['gary>', {}, 'gary']]) {
    browser.answers.command = () => reply(JSON.stringify({ ok: true, answer: '', node: text.split('>')[0], ...answer }));
    type(text);
    await browser.settle();
    equal(page.controls.selected, want, 'the selected node after ' + text);
  }
});

test('prompt: a Hebrew plate is isolated from its gate', async () => {
  browser.answers.command = () => reply(JSON.stringify({ ok: true, answer: 'ABC     1\nאב 12   2' }));
  type('track_entry אבג 1');
  await browser.settle();

  equal(shown(), 'gary> track_entry אבג\u200e 1Read 2 linesABC  1', 'the line below the picture');
  equal(panel(), 'gary> track_entry אבג\u200e 1: ABC     1\nאב 12\u200e   2', 'the panel');
});

test('prompt: Hebrew prose keeps its own direction', () => {
  const heading = document.createElement('h2');

  setText(heading, 'שיעור 3');

  equal(heading.textContent, 'שיעור 3', 'a heading that ends in a number');
});
