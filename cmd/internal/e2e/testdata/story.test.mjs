// Plays the story of the site's first page in Node. TestSite builds the site, and puts its directory into the variable SITE.
// SEEDS says how many seeds to try. UPDATE=1 writes the first step into index.html.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import test from 'node:test';
import { gunzipSync } from 'node:zlib';
import { describe, toMarkup } from '../../../site/static/story/drawing.js';
import { record } from '../../../site/static/story/recorder.js';
import { SURPRISE, tell } from '../../../site/static/story/steps.js';

const { SITE, SEEDS = 2, UPDATE } = process.env;
new Function(readFileSync(`${SITE}/wasm_exec.js`, 'utf8'))();
const packed = readFileSync(`${SITE}/${readdirSync(SITE).find(name => name.endsWith('.gz'))}`);
const program = await WebAssembly.compile(gunzipSync(packed));

const initials = cars => cars.map(car => car.plate[0]).join('');
const sketchLot = ({ cars, arrival, isDead }) =>
  isDead ? 'dead' : initials(cars) + (arrival ? (arrival.isRefused ? '!' : '<') + initials([arrival]) : '');
const sketchMessage = ({ from, to, colour, sign, isLost }) => [from[0] + to[0], colour, sign, isLost && 'lost'].filter(Boolean).join(' ');

/** Returns the end of a step in short: the cars of each lot with the one that waits (<) or is refused (!), and the cuts. */
function sketch({ frames }) {
  const { lots, cables } = frames.at(-1).picture;
  return lots.map(sketchLot).join(' ') + (cables.some(cable => cable.isCut) ? ' cut' : '');
}

async function recordAll(seed, story) {
  const steps = [];
  await record(program, seed, step => steps.push(step), story);
  return steps;
}

const recordings = new Map();
for (let seed = 1; seed <= SEEDS; seed++) recordings.set(seed, await recordAll(seed));

for (const [seed, steps] of recordings) {
  test(`the pictures show what the story says (seed ${seed})`, () => {
    assert.deepEqual(steps.map(sketch), [
      'W<T W W', 'WT W W', 'WT WT WT', 'WT<B WT<P WT cut', 'WTB WTP WTP cut', 'WTPB WTPB WTPB', 'WTPB WTPB dead',
      'W<T W W', 'WT WT WT', 'WT<B WT<P WT cut', 'WT!B WT<P WT cut', 'WT!B WTP WTP cut', 'WTP WTP WTP',
      'WTPB WT!B',
    ]);
    const gatesAfter = i => steps[i].frames.at(-1).picture.lots.map(lot => lot.gates.map(gate => gate.number).join(''));
    assert.deepEqual(gatesAfter(5), ['1', '2', '3']);
    assert.deepEqual(gatesAfter(6), steps[6].title.includes('larry takes') ? ['13', '2', ''] : ['1', '23', '']);
    assert.equal(gatesAfter(10)[0], '');
    assert.match(gatesAfter(11)[1], /^2/, 'the pink car stands at the gate that it asks');
    assert.deepEqual(gatesAfter(12), ['1', '2', '3']);

    const notesAfter = i => steps[i].frames.at(-1).picture.lots.map(lot => lot.note?.text);
    assert.deepEqual(notesAfter(4), ['in at once', 'in at once', undefined]);
    assert.deepEqual(notesAfter(8), ['in after 6 ms', 'agrees', 'agrees']);

    const messagesIn = i => new Set(steps[i].frames.flatMap(frame => frame.picture.messages.map(sketchMessage)));
    for (const [i, message] of [[1, 'lg yellow'], [4, 'lg blue lost'], [7, 'lh yellow question'], [8, 'hl yellow yes']]) {
      assert.ok(messagesIn(i).has(message), `step ${i + 1} shows ${message} among ${[...messagesIn(i)]}`);
    }
    assert.match([...messagesIn(5)].join(), /l pink/, 'the merge shows how larry learns of the pink car');
  });

  test(`no film is longer than seven seconds (seed ${seed})`, () => {
    for (const { title, frames } of steps) {
      const duration = frames.slice(0, -1).reduce((sum, frame) => sum + frame.duration, 0);
      assert.ok(duration <= 7000, `${duration} ms: ${title}`);
    }
  });
}

test('each guess has its own reply, and one is right', () => {
  const steps = recordings.get(1), questions = steps.filter(step => step.choices);
  assert.equal(questions.length, 2);
  for (const question of questions) {
    const { replies } = steps.slice(steps.indexOf(question)).find(step => step.replies);
    assert.equal(new Set(replies.map(reply => reply.text)).size, question.choices.length);
    assert.equal(replies.filter(reply => reply.isRight).length, 1);
  }
});

test('no message crosses a cut cable', () => {
  const { picture } = recordings.get(1)[3].frames.at(-1);
  const findPlace = (to, share) => {
    const markup = toMarkup({ ...picture, messages: [{ from: 'gary', to, colour: 'pink', share }] });
    return /class="message.*?translate(\(.*?\))/.exec(markup)[1];
  };
  assert.equal(findPlace('larry', .9), findPlace('larry', .4));
  assert.notEqual(findPlace('harry', .9), findPlace('harry', .4));
});

test('the story ends where the nodes answer otherwise than it expects', async () => {
  const steps = await recordAll(1, nodes => {
    const start = nodes.start.bind(nodes);
    nodes.start = (_, setup) => start('crdt', setup); // so no car waits for a majority
    return tell(nodes);
  });
  assert.deepEqual(steps.slice(7).map(step => step.title), [SURPRISE.title]);
  assert.equal(sketch(steps[7]), 'WT W W');
  assert.match(steps[7].frames.at(-1).commands[0].answer, /^ok/);
});

test('index.html contains the first step of the recording', () => {
  const file = new URL('../../../site/static/index.html', import.meta.url), page = readFileSync(file, 'utf8');
  const [{ chapter, title, text, button, frames }] = recordings.get(1), { picture } = frames.at(-1);
  const contents = {
    '<p id="chapter"': chapter,
    '<h1': title,
    '<p id="text"': text,
    '<p id="description"': describe(picture),
    '<button onclick': button,
    '<svg': `\n${toMarkup(picture)}\n  `,
  };
  let wanted = page;
  for (const [start, content] of Object.entries(contents)) {
    wanted = wanted.replace(new RegExp(`(${start}[^>]*>).*?(</${/\w+/.exec(start)}>)`, 's'), (_, open, close) => open + content + close);
    assert.ok(wanted.includes(content), `index.html has no ${start}>`);
  }
  if (UPDATE) writeFileSync(file, wanted);
  else assert.equal(page, wanted, 'run this test with UPDATE=1');
});
