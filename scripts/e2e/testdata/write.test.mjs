// Tests the attack of the site's write.html. It needs no built site: node --test scripts/e2e/testdata/write.test.mjs
import assert from 'node:assert/strict';
import test from 'node:test';
import { attack } from '../../../cmd/site/static/write/attack.js';
import { TASKS } from '../../../cmd/site/static/write/tasks.js';
import { MISTAKES, NEEDS_DELAY, RIGHT, WRONG } from './algorithms.mjs';

const toText = ({ title, steps, ending }) => [title, ...steps.map(step => step.sentence), ...ending].join('\n');

for (const [name, task] of Object.entries(TASKS)) {
  for (const [what, source] of Object.entries(RIGHT[name])) {
    test(`${name} is right with ${what}`, () => {
      const result = attack(task, source);
      assert.equal(result.outcome, 'kept', JSON.stringify(result));
      assert.deepEqual(result.searches.map(search => search.nodes), [2, 3]);
      if (what.includes('answer')) assert.ok(result.searches.every(({ nodes, steps }) => steps >= 9 - nodes), JSON.stringify(result));
      assert.equal(result.searches[1].admitters.length === 1, what.includes('doorkeeper'));
      if (name !== 'list') return;
      assert.ok(result.sizes.small < 100);
      assert.ok(source === task.smallAnswer ? result.sizes.yours === result.sizes.small : result.sizes.yours > 10_000);
    });
  }
  for (const [what, [source, length, words]] of Object.entries(WRONG[name])) {
    test(`${name} is wrong with ${what}`, () => {
      const result = attack(task, source);
      assert.equal(result.outcome, 'broken', JSON.stringify(result));
      assert.equal(result.steps.length, length, toText(result));
      assert.ok(toText(result).includes(words), toText(result));
    });
  }
}

test('a story has a late message if only that breaks the code', () => {
  assert.deepEqual(toText(attack(TASKS.count, NEEDS_DELAY)).split('\n'), [
    'gary has lost a car',
    'larry sends its state, but the message is delayed.',
    'TAXI comes in at larry.',
    'gary merges the state of larry.',
    'The message of step 1 reaches gary late.',
    'At gary, `read` gave `0`. The right answer is `1`: gary has heard of the entry of step 2, and each entry counts once.',
    'More merges would repair this, but `read` must be right after each step.',
  ]);
});

test('large states shorten the search', () => {
  const { searches } = attack(TASKS.list, TASKS.list.answer.replace('count: 0', '$&, ballast: Array(3000).fill(0)'));
  assert.ok(searches.every(({ steps, situations }) => steps >= 3 && situations < 10_000), JSON.stringify(searches));
});

for (const [source, words] of MISTAKES) {
  test(`unusable code gets a sentence: ${words}`, () => {
    const result = attack(TASKS.list, source);
    assert.equal(result.outcome, 'error', JSON.stringify(result));
    assert.ok(result.sentence.includes(words), result.sentence);
  });
}

test('the form in which code was saved does not matter', () => {
  const { first } = TASKS.list, saved = `\uFEFF${first.replaceAll('\n', '\r\n').replaceAll(' ', '\u00A0')}// end`;
  assert.deepEqual(attack(TASKS.list, saved), attack(TASKS.list, first));
});
