import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage(), cluster = connectCluster(page, ['larry', 'gary']);
const $ = selector => document.querySelector(selector);
const button = label => $('#actions').children.find(child => child.firstChild.textContent === label);

/** Records the lines that the page sends from now on. The line "nonsense" fails. */
function recordLines() {
  const lines = [];
  browser.answers.command = ({ body }) => {
    const { line } = JSON.parse(body);
    lines.push(line);
    return reply(JSON.stringify(line === 'nonsense' ? { ok: false, answer: 'unknown command' } : { ok: true, answer: '' }));
  };
  browser.draw();
  return lines;
}

/** Pastes text behind what has been typed. */
function paste(text, typed = '') {
  Object.assign($('#line'), { value: typed, selectionStart: typed.length, selectionEnd: typed.length });
  return $('#line').dispatch('paste', { clipboardData: { getData: () => text } });
}

test('input: the exit button escapes quotes and backslashes', () => {
  const lines = recordLines(), vehicle = cluster.enter('larry', 'A"B\\');
  browser.draw();

  button('Let a vehicle out').click();

  equal(lines.map(line => line.split(' exit ')[1]), [String.raw`"A\"B\\"`], 'the plate that the button sent');
  cluster.leave('larry', vehicle);
});

test('input: a double click sends one command, but quick clicks can send different plates', () => {
  const lines = recordLines(), click = (label, detail) => button(label).dispatch('click', { detail });

  for (const label of ['Kill larry', 'Let a vehicle in']) for (const detail of [1, 2, 3]) click(label, detail);
  cluster.enter('larry', 'B 52');
  browser.draw();
  click('Let a vehicle in', 2);
  equal(lines.length, 2, 'the number of commands after a double click between which the plate changed');
  click('Let a vehicle in', 3);
  browser.draw();
  click('Let a vehicle in', 1);

  const want = ['kill-node larry', '"B 52"', '"ZEBRA 7"', '"ZEBRA 7"'];
  equal(lines.map(line => line.split(' enter ').at(-1)), want, 'what two triple clicks, a quick click and a separate click sent');
});

test('input: pasted lines run one after the other', async () => {
  const lines = recordLines();

  paste(' larry\r\n\r\n# a comment\r\n    heal', 'isolate');

  equal([lines, $('#line').value], [['isolate larry'], ''], 'the lines sent before the first answer, and the prompt');
  await browser.settle();
  equal(lines, ['isolate larry', 'heal'], 'the lines sent in the end');
});

test('input: pasted lines stop at a failure, and the page lists the rest', async () => {
  const lines = recordLines();

  paste('nonsense\nheal\nread\n');
  await browser.settle();

  equal(lines, ['nonsense'], 'the lines sent');
  equal($('#answer').isOpen && $('#answer pre').textContent, 'error: unknown command\n\nThese lines were not run:\nheal\nread', 'the panel');
  $('#answer').hidePopover();
});

test('input: the error of the last pasted line stays when the events of earlier lines arrive', async () => {
  recordLines();
  paste('heal\nnonsense');
  await browser.settle();

  cluster.add({ kind: 'command', node: 'larry', line: 'heal', ok: true, sent: cluster.at });
  page.render();

  equal($('#last').textContent, 'larry> nonsenseerror: unknown command', 'the line above the prompt');
});

test('input: one pasted line waits for Enter', () => {
  const lines = recordLines();

  const { defaultPrevented } = paste('heal\n');

  equal([lines, !!defaultPrevented], [[], false], 'the lines sent, and whether the page took the paste from the field');
});

test('input: pasted lines stop at the step that a session is about to play', async t => {
  const lines = recordLines(), play = t.mock.method(page.show, 'play', async () => {});
  t.mock.method(page.show, 'awaits', (node, line) => line === 'heal');

  paste('read\nheal\nspaces');
  await browser.settle();

  equal([lines, play.mock.callCount()], [['read'], 1], 'the lines sent, and the steps played');
  const want = 'The session plays its own steps, so these lines were not sent as your commands:\nspaces';
  equal($('#answer').isOpen && $('#answer pre').textContent, want, 'the panel');
  $('#answer').hidePopover();
});

test('input: Tab stays inside the open help', () => {
  const leaves = () => !document.activeElement.dispatch('keydown', { key: 'Tab' }).defaultPrevented;

  $('#help').click();

  equal([leaves(), document.activeElement === $('#guide button')], [false, true], 'whether Tab leaves the help, and focuses Close');
  $('#guide button').click();
  equal(leaves(), true, 'whether Tab works after the help has closed');
});
