// Tests the attack of the site's write.html. It needs no built site: node --test cmd/internal/e2e/testdata/write.test.mjs
import assert from 'node:assert/strict';
import test from 'node:test';
import { attack } from '../../../site/static/write/attack.js';
import { TASKS } from '../../../site/static/write/tasks.js';
import { LAWS, MISTAKES, NEEDS_DELAY, RIGHT, WRONG, WRONG_LATER, WRONG_WITH_SIMILAR_PLATES, forgetful } from './algorithms.mjs';
import { fails, inventStory } from './referee.mjs';

const toText = ({ title, steps, ending }) => [title, ...steps.map(step => step.sentence), ...ending].join('\n');

const seed = Number(process.env.SEED ?? 1 + Math.floor(Math.random() * 1e9));
console.log(`SEED=${seed}`);

/** Asks the referee whether a story fails, and whether it needs each of its steps. */
function checkStory(task, source, result) {
  const steps = result.steps.filter(step => step.kind !== 'refuse'), nodes = result.start.map(lot => lot.node);
  assert.ok(fails(task, source, nodes, steps), toText(result));
  for (const i of steps.keys()) assert.ok(!fails(task, source, nodes, steps.toSpliced(i, 1)), `step ${i + 1} can go: ${toText(result)}`);
}

for (const [name, task] of Object.entries(TASKS)) {
  for (const [what, source] of Object.entries(RIGHT[name])) {
    test(`${name} is right with ${what}`, () => {
      const result = attack(task, source);
      assert.equal(result.outcome, 'kept', JSON.stringify(result));
      assert.deepEqual(result.searches.map(search => search.nodes), [2, 3, 3]);
      for (let i = 0; i < 5; i++) assert.ok(!fails(task, source, ['larry', 'gary', 'harry'], inventStory(seed + i, 100)));
      const depths = result.searches.map(search => search.steps);
      if (what.includes('answer')) assert.ok([7, 6, 8].every((least, i) => depths[i] >= least), String(depths));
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
      assert.equal(result.law, LAWS[what], result.proof);
      checkStory(task, source, result);
    });
  }
  for (const [what, [source, law, words]] of Object.entries(WRONG_LATER[name])) {
    test(`${name} is wrong in a long story with ${what}`, () => {
      const result = attack(task, source);
      assert.equal(result.outcome, 'broken', JSON.stringify(result));
      assert.ok(toText(result).includes(words), toText(result));
      assert.equal(result.law, law, result.proof);
      checkStory(task, source, result);
    });
  }
  for (const [what, [source, words]] of Object.entries(WRONG_WITH_SIMILAR_PLATES[name])) {
    test(`${name} is wrong for similar plates with ${what}`, () => {
      const result = attack(task, source);
      assert.equal(result.outcome, 'broken', JSON.stringify(result));
      assert.ok(toText(result).includes(words), toText(result));
      checkStory(task, source, result);
    });
  }
}

test('no number of tombstones is enough', () => {
  const source = forgetful(TASKS.list.answer, 1 + seed % 25), result = attack(TASKS.list, source);
  assert.equal(result.outcome, 'broken');
  checkStory(TASKS.list, source, result);
});

test('a wrong read is reported with its real difference', () => {
  for (const [name, result, title, outlook] of [
    ['count', 'right * 3', 'larry counts too many cars', 'have 2 cars too many.'],
    ['count', 'right * 1.1', 'larry counts too many cars', 'have 0.1 cars too many.'],
    ['count', 'right - 2', 'larry has lost 2 cars', 'have lost 2 cars.'],
    ['list', '[...right, "A", "B"]', 'larry lists an unknown car', 'have 2 cars too many.'],
    ['list', 'right.length < 2 ? right : []', 'larry has lost BLUE', 'have lost 2 cars.'],
    ['last-space', 'right.map(() => "A")', 'larry has lost TAXI', 'have one car too many and have lost a car.'],
  ]) {
    const source = TASKS[name].answer.replace('function read(', 'function readRight(') +
      `function read(state) { const right = readRight(state); return ${result}; }`;

    const text = toText(attack(TASKS[name], source));

    assert.ok(text.startsWith(title), `${name}, reading ${result}: got\n${text}\nwant the title "${title}"`);
    assert.ok(text.endsWith(outlook), `${name}, reading ${result}: got\n${text}\nwant it to end with "${outlook}"`);
  }
});

test('a broken law comes with its proof', () => {
  assert.equal(attack(TASKS.count, WRONG.count['the sum'][0]).proof,
    'If `a` is larry’s state after step 1, then reading `a` gives `1`, but reading `merge(a, a)` gives `2`.');
});

test('neither the time nor messages to the console change a verdict', t => {
  let now = 0;
  for (const clock of [performance, Date]) t.mock.method(clock, 'now', () => now += 60_000);
  const [log] = ['log', 'info'].map(method => t.mock.method(console, method, () => {}));
  assert.equal(attack(TASKS.count, TASKS.count.answer.replace('return merged', 'console.log(merged); $&')).outcome, 'kept');
  assert.equal(log.mock.callCount(), 100);
});

test('the verdict comes before the measurement, which cannot change it', () => {
  let verdict;
  const source = TASKS.list.answer.replace('const count', 'if (state.count > 300) throw 1; $&');
  const result = attack(TASKS.list, source, undefined, early => verdict = early);
  assert.equal(verdict.outcome, 'kept');
  assert.deepEqual(result, verdict);
});

test('code may export its functions', () => {
  const { first } = TASKS.list, all = 'start, enter, leave, merge, read', want = attack(TASKS.list, first);
  for (const source of [
    first.replaceAll('function', 'export function'),
    first.replace(/function (\w+)(.*) \{/g, 'export const $1 = $2 => {'),
    first.replaceAll('\n', ' ').replaceAll('function', 'export function'),
    first.replace('function merge', 'export default function merge'),
    `${first}export { ${all} };`,
    `export {\n  ${all.replace('merge', 'join as merge')},\n}\n${first.replace('merge', 'join')}`,
    `${first}export default { ${all} }`,
    `export default {\n${first.replaceAll('function ', '').replace(/^\}/gm, '},')}};`,
    `${first}module.exports = { ${all} };`,
  ]) assert.deepEqual(attack(TASKS.list, source), want, source);
  assert.equal(attack(TASKS.list, `export {\n  start,\n};\n${first.replace('return [];', 'oops();')}`).line, 5);
});

// WebKit reports each syntax error of eval in the line that calls eval.
test('a syntax error has no line if the browser reports a wrong one', t => {
  let listener;
  globalThis.addEventListener = (_, f) => listener = f;
  globalThis.reportError = () => listener({ lineno: 7, preventDefault() {} });
  t.after(() => delete globalThis.addEventListener && delete globalThis.reportError);
  const { sentence, line } = attack(TASKS.list, TASKS.list.first.replace('[];', '[;'));
  assert.match(sentence, /^The code has a syntax error/);
  assert.equal(line, undefined);
});

test('a story has a late message if only that breaks the code', () => {
  assert.deepEqual(toText(attack(TASKS.count, NEEDS_DELAY)).split('\n'), [
    'gary has lost a car',
    'larry sends its state, but the message is delayed.',
    'TAXI comes in at larry.',
    'gary merges larry’s state.',
    'The message from step 1 reaches gary late.',
    'At gary, `read` returned `0`. The right answer is `1`: gary has heard of the entry in step 2, and each entry counts once.',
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
