import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const page = await openPage({ node: 'parking demo', faults: true }), c = connectCluster(page, ['larry', 'gary']);
const $ = selector => document.querySelector(selector), sent = [];
browser.answers.next = ({ body }) => {
  sent.push(JSON.parse(body));
  return reply('{"ok":true}');
};
const press = async (key, more) => {
  document.body.dispatch('keydown', { key, ...more });
  await browser.settle();
  page.render();
};
/** Shows a slide and returns what the page says. */
const show = slide => {
  c.add({ kind: 'slide', slide: { session: 'A talk', step: 1, steps: 3, text: '', ...slide }, after: 2000 });
  page.goLive();
  page.render();
};

test('show: PageDown plays each step once, and PageUp shows earlier slides', async () => {
  equal($('#show').hidden, true, 'whether the show is hidden without a session');
  show({ number: 0, session: '' });
  equal(page.show.beginning, ['The session begins.', ''], 'the headline of a session without a title');
  show({ number: 1, text: '<p>One</p>', node: 'larry', command: 'read', waits: true });
  equal([$('#show .text').textContent, $('#show .next').textContent.trim(), $('#show .progress').textContent], ['One', 'larry> read', 'Step 1 of 3'], 'the first slide');
  await press('PageDown', { repeat: true });
  equal(sent.length, 0, 'the requests of a key that is held down');
  await press('PageDown');
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 1, text: '' }], 'the requests for the next step');
  show({ number: 2, text: '<p>Two</p>', step: 2, command: 'kill gary', waits: true, failures: 1, last: { node: 'larry', command: 'read', answer: 'empty', failure: 'x.park:1: wrong' } });
  equal([$('#show .last').textContent, $('#show .progress').textContent], ['larry> read x.park:1: wrong', 'Step 2 of 3, 1 failed'], 'a failed step');
  c.add({ kind: 'command', node: 'larry', line: 'read', answer: '', ok: true, after: 5000 }); // the viewers read for a while
  page.goLive();
  await press('PageUp');
  equal([$('#show .text').textContent, page.mode, $('#show button').textContent], ['One', 'still', 'Forward'], 'the slide before');
  await press('PageDown');
  equal([$('#show .text').textContent, sent.length], ['Two', 0], 'the present, without a new step');
  $('#show').dispatch('submit');
  await browser.settle();
  equal(sent.splice(0), [{ slide: 2, text: '' }], 'the button');
});

test('show: a viewer types a prediction, and sees it beside the result', async () => {
  show({ number: 3, text: '<p>Text</p>', question: '<p>What?</p>', waits: true });
  equal([$('#show input').hidden, $('#show button').textContent], [false, 'Predict'], 'the prediction');
  $('#show input').value = ' nothing ';
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 3, text: 'nothing' }], 'the prediction that the page sends');
  $('#show input').value = 'another viewer was faster';
  show({ number: 4, question: '<p>What?</p>', prediction: 'nothing', result: '<p>All.</p>', section: 'Why', waits: true });
  equal(['question', 'prediction', 'result'].map(name => $('#show .' + name).textContent), ['What?', 'You predicted: nothing', 'All.'], 'the result');
  equal([$('#show input').hidden, $('#show input').value, $('#show .next').textContent], [true, '', 'Next part: Why'], 'the next part');
  show({ number: 5, outcome: 'talk: 3 steps, ok', failures: 2 });
  equal(['.outcome', '.progress'].map(name => $('#show ' + name).textContent), ['talk: 3 steps, ok', '2 of 3 steps failed'], 'the end');
  equal($('#show button').hidden, true, 'whether the button is hidden at the end');
});

test('show: viewers scroll through a long text only once', async () => {
  const explanation = $('#show .explanation');
  Object.assign(explanation, { scrollHeight: 300, clientHeight: 200, scrollBy(_, y) { this.scrollTop += y; } });
  show({ number: 6, text: '<p>Long</p>', command: 'read', waits: true });
  equal($('#show button').textContent, 'More', 'the button before the end of the text');
  await press('PageDown');
  equal([explanation.scrollTop, sent.length], [160, 0], 'the end of the text');
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 6, text: '' }], 'the next step');
  show({ number: 7, text: '<p>Long</p>', command: 'spaces', waits: true });
  equal($('#show button').textContent, 'Next', 'the button beside the same text');
  show({ number: 8, text: '<p>Other</p>', command: 'spaces', waits: true });
  equal($('#show button').textContent, 'More', 'the button beside another text');
});
