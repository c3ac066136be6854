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

const text = name => $('#show .' + name).textContent;

test('show: PageDown plays each step once, and PageUp shows earlier slides', async () => {
  equal($('#show').hidden, true, 'whether the show is hidden without a session');
  show({ number: 0, session: '' });
  equal(page.show.beginning, ['The session begins.', ''], 'the headline of a session without a title');
  show({ number: 1, shown: 1, text: '<p>One</p>', node: 'larry', command: 'read', waits: true });
  equal([text('text'), text('next'), $('#show progress').value], ['One', 'larry> read', 1], 'the first slide');
  await press('PageDown', { repeat: true });
  equal(sent.length, 0, 'the requests of a key that is held down');
  await press('PageDown');
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 1, text: '' }], 'the requests for the next step');
  const last = { step: 1, node: 'larry', command: 'read', answer: 'empty', failure: 'x.park:1: wrong' };
  show({ number: 2, shown: 2, text: '<p>Two</p>', command: 'kill gary', waits: true, failures: 1, last });
  equal([text('played'), text('failure')], ['larry> readx.park:1: wrong', 'x.park:1: wrong'], 'a failed step');
  c.add({ kind: 'command', node: 'larry', line: 'read', answer: '', ok: true, after: 5000 }); // the viewers read for a while
  page.goLive();
  await press('PageUp');
  equal([text('text'), page.mode, $('#show .back').hidden], ['One', 'still', true], 'the slide before');
  await press('PageDown');
  equal([text('text'), sent.length], ['Two', 0], 'the present, without a new step');
  $('#show').dispatch('submit');
  await browser.settle();
  equal(sent.splice(0), [{ slide: 2, text: '' }], 'the button');
});

test('show: a viewer chooses an answer with a button or a key, and sees its reason beside the result', async () => {
  const question = { question: '<p>What?</p>', choices: '<button value="1">All</button><button value="2">None</button>', waits: true };
  show({ number: 3, ...question });
  equal(text('forward'), 'Skip', 'the button beside a choice');
  await press('3');
  equal(sent.length, 0, 'the requests for an answer that does not exist');
  await press('2');
  show({ number: 4, ...question });
  $('#show').dispatch('submit', { submitter: { value: '1' } });
  await browser.settle();
  equal(sent.splice(0), [{ slide: 3, text: '2' }, { slide: 4, text: '1' }], 'the answers that the page sends');
  show({ number: 5, prediction: 'None', judgement: 'Not quite.', result: '<p>All.</p>', section: 'Why', waits: true });
  equal(['prediction', 'judgement', 'result', 'next'].map(text), ['You predicted: None', 'Not quite.', 'All.', 'Next part: Why'], 'the result');
  equal($('#show .guess').className, 'guess wrong', 'the mark of a wrong answer');
});

test('show: a viewer types a prediction if the lesson offers no answers', async () => {
  show({ number: 6, question: '<p>What?</p>', choices: '<input>', waits: true });
  equal([text('forward'), document.activeElement === $('#show input')], ['Predict', true], 'the button and the focus');
  $('#show input').value = ' nothing ';
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 6, text: 'nothing' }], 'the prediction that the page sends');
  document.activeElement.blur();
});

test('show: the panel keeps the steps of the present part', () => {
  const play = (step, part) => show({ number: 10 + step, part, waits: true, last: { step, command: 'step ' + step } });
  play(1, 1);
  play(2, 2);
  play(3, 2);
  equal($('#show .played').children.map(step => step.textContent), ['step 2', 'step 3'], 'the steps');
});

test('show: a slide names all commands that one press plays', () => {
  show({ number: 15, waits: true, node: 'larry', command: 'heal', then: 'kill gary\nlarry> link larry>harry drop\n' });
  equal($('#show .next').children.map(line => line.textContent), ['larry> heal', 'kill gary', 'larry> link larry>harry drop'], 'the commands');
});

test('show: a heading leads back to an earlier slide, or lets the session play on', async () => {
  const headings = [2, 30, 31, 40].map(shown => `<button value="${shown}">Heading</button>`).join('');
  const choose = async value => {
    $('#headings div').onclick({ target: { value } });
    await browser.settle();
    page.render();
    return [text('text'), page.mode, sent.splice(0)];
  };
  show({ number: 16, shown: 31, text: '<p>Now</p>', waits: true, headings, slides: 45 });
  equal($('#headings div').children.map(button => button.disabled), [false, true, false, false, false], 'which headings are disabled');
  equal(await choose('2'), ['Two', 'still', []], 'an earlier heading');
  equal(await choose('31'), ['Now', 'live', []], 'the present heading');
  equal(await choose('40'), ['Now', 'live', [{ skipTo: 40 }]], 'a later heading');
  equal($('#headings div').children.at(-1).getAttribute('value'), '46', 'the place of the exercise');
});

test('show: viewers scroll through a long text only once, and the last slide has no button', async () => {
  const explanation = $('#show .explanation');
  Object.assign(explanation, { scrollHeight: 300, clientHeight: 200, scrollBy(_, y) { this.scrollTop += y; } });
  show({ number: 20, text: '<p>Long</p>', command: 'read', waits: true });
  equal(text('forward'), 'More', 'the button before the end of the text');
  await press('PageDown');
  equal([explanation.scrollTop, sent.length], [160, 0], 'the end of the text');
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 20, text: '' }], 'the next step');
  show({ number: 21, text: '<p>Long</p>', command: 'spaces', waits: true });
  equal(text('forward'), 'Next', 'the button beside the same text');
  show({ number: 22, text: '<p>Other</p>', command: 'spaces', waits: true });
  equal(text('forward'), 'More', 'the button beside another text');
  explanation.scrollHeight = 200;
  show({ number: 23, outcome: 'The session is over.', failures: 2 });
  equal([text('outcome'), $('#show .forward').hidden], ['2 of 3 steps failed. The session is over.', true], 'the end');
});

test('show: PageDown during a replay does not use up the slide', async () => {
  sent.length = 0;
  page.stream.isOpening = true;
  show({ number: 100, shown: 100, text: '<p>Last</p>', node: 'larry', command: 'read', waits: true });

  await press('PageDown');
  equal(sent, [], 'the requests during the replay');

  page.stream.isOpening = false;
  await press('PageDown');
  equal(sent.splice(0), [{ slide: 100, text: '' }], 'the requests after the replay');
});
