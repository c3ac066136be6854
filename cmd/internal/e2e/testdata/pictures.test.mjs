// Plays lessons, the answers to their exercises and random commands in Node, and compares the pictures with what the commands of the
// nodes answer. TestSite builds the site, and puts its directory into the variable SITE. SEEDS says how many runs to try, beginning
// with SEED.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { LONGEST, Picture, find } from './picture.mjs';

const { SEED = 1, SEEDS = 1 } = process.env;

class Lesson extends Picture {
  arrowsOf = {}; // by heading: the labels of the arrows

  static start(lesson, seed) { return super.start({ lesson }, seed); }

  /** Plays the lesson. While the reader looks at each slide, it checks the picture, and calls look. */
  play(look = () => {}) {
    const { run, history } = this, known = new Set();
    for (let played = 0; ;) {
      this.advance(LONGEST, () => this.slide.outcome || this.slide.waits && this.slide.number > played);
      if (this.slide.outcome) return assert.match(this.slide.outcome, /^The lesson is over/, JSON.stringify(this.slide.last));
      this.wait(1);
      const added = history.arrows.filter(arrow => !known.has(arrow) && known.add(arrow));
      const labels = added.map(arrow => (arrow.label ?? history.subject.label(arrow)) + (arrow.isLost ? ' (lost)' : ''));
      (this.arrowsOf[this.slide.heading ?? ''] ??= []).push(...labels.filter(Boolean));
      this.check();
      look();
      run.add({ kind: 'next', slide: played = this.slide.number });
    }
  }

  /** Checks that the labels of the arrows under a heading contain these ones, in this order. */
  shows(heading, ...patterns) {
    const labels = this.arrowsOf[heading];
    patterns.reduce((from, pattern) => {
      const i = labels.findIndex((label, k) => k >= from && pattern.test(label));
      assert.ok(i >= 0, `"${heading}" lacks ${pattern} in its place: ${labels.join(', ')}`);
      return i + 1;
    }, 0);
  }
}

const seeds = factor => Array.from({ length: factor * SEEDS }, (_, i) => Number(SEED) + i);

for (const seed of seeds(3)) {
  test(`gossip: the picture and spread agree (SEED=${seed})`, async () => {
    const l = await Lesson.start(2, seed);
    l.play();
    assert.ok(l.relays > 0, 'some node has passed a change on');
  });
}

for (const seed of seeds(1)) {
  test(`anti-entropy: digests lead to the pull, and lost pushes are no copies (SEED=${seed})`, async () => {
    const l = await Lesson.start(3, seed);
    l.play();
    l.shows('', /digest/, /equal/);
    l.shows('A lost push', /digest/, /differs/, /pull/);
  });

  test(`dots: the cards agree with status and why (SEED=${seed})`, async () => {
    const l = await Lesson.start(5, seed), shown = [];
    l.play(() => shown.push(...find(l.history.subject.card(l.names[0], Infinity), 'entry')));
    assert.ok(shown.length > 0, 'some card has shown a vehicle');
  });

  test(`failure detection: the cards agree with members, and each part shows its round (SEED=${seed})`, async () => {
    const l = await Lesson.start(6, seed);
    l.play();
    assert.deepEqual(l.arrowsOf.Probes, ['probe', 'answer']);
    l.shows('One broken link', /probe \(lost\)/, /^try/, /^probe$/, /^answer$/, /answers/);
    l.shows('A slow node', /^probe$/, /try larry/, /suspicion/, /I am alive/);
    l.shows('Silence', /probe \(lost\)/, /try larry/, /probe \(lost\)/, /suspicion/);
    const { scale, subject } = l.history;
    const lasted = subject.periods.map(({ from, to }) => Math.round((scale.time(to) - scale.time(from)) / 10));
    // A suspicion lasts 750 ms, and the picture starts it at its first message, which can wait one round of gossip (50 ms).
    assert.ok(lasted.includes(10) && lasted.some(time => time >= 70 && time <= 75), `both timeouts are among ${lasted} × 10 ms`);
  });

  test(`consensus: the cards agree with status, and show a refusal and an overwritten entry (SEED=${seed})`, async () => {
    const l = await Lesson.start(10, seed), stored = [], orders = new Set();
    l.play(() => {
      stored.push(...l.names.flatMap(node => find(l.history.subject.card(node, Infinity), 'stored')));
      orders.add(l.rowOrder);
    });
    assert.equal(orders.size, 1, `the rows move: ${[...orders].join(' | ')}`);
    const [[index, plate]] = stored;
    assert.deepEqual([plate, l.committed.get(index)[0]], ['LATE', 'no-op']);
    assert.ok(l.history.marks.some(mark => mark.what === 'dropped' && mark.plate === 'LATE'));
    l.shows('A commit', /^entry/, /^stored/, /committed$/);
    l.shows('An election', /pre-vote/, /no: old log/);
    l.shows('An election', /pre-vote/, /I would/, /vote for me/, /yes/, /^entry 11/, /rejected/, /^entries 10–/);
    assert.equal(l.arrowsOf['An election'].filter(label => label === 'vote for me?').length, 1, 'one term, one candidate');
    l.shows('The cut ends', new RegExp(`^entries ${index}–`));
  });

  test(`consensus: the slides about gary's missing entry show it missing (SEED=${seed})`, async () => {
    const l = await Lesson.start(10, seed), moments = [];
    l.play(() => {
      if (l.moment === undefined) return;
      const hasVan = find(l.history.subject.card('gary', l.moment), 'cell').some(cell => cell.includes('VAN'));
      moments.push([l.history.headlines.at(l.moment).what, hasVan]);
    });
    assert.deepEqual(moments, [['harry is the leader.', false], ['harry is the leader.', false], ['gary rejected entry 11.', false]]);
  });
}

const course = new URL('../../../../docs/course/', import.meta.url);
readdirSync(course).filter(name => /^\d/.test(name)).forEach((file, i) => {
  test(`exercise ${i + 1} accepts its own answer, whose picture is true (SEED=${SEED})`, async () => {
    const [, answer] = /```parking-answer\n([^`]*)/.exec(readFileSync(new URL(file, course), 'utf8'));
    const p = await Picture.start({ lesson: i + 1, answer }, Number(SEED));
    assert.match(p.slide.outcome, /^Your session (solves|has only been partly checked)/, p.slide.text);
    assert.equal(p.slide.part, 1, 'the diagram fits the session');
    if (i === 0) {
      const plates = ['larry', 'gary'].map(node => p.history.node(node).vehicles(p.moment).map(vehicle => vehicle.plate));
      assert.deepEqual(plates, [[], ['ABC 123']], 'the picture shows the stale list, before the check heals the network');
    } else assert.equal(p.moment, undefined, 'the picture shows the present');
    p.wait(1);
    p.check();
  });
});

/** Returns a random command for a node. pick returns an element of a list. */
function drawCommand(p, node, pick) {
  const others = p.history.names.filter(name => name !== node), other = pick(others), plate = pick(['A', 'AB', 'B 1', 'B 12', 'C', 'D']);
  const dead = others.filter(name => !p.names.includes(name)).map(name => `restart ${name}`);
  return pick([
    `track_entry "${plate}" 1`, `track_entry "${plate}" 1`, `gate ${pick([1, 2, 3, 4])} enter "${plate}"`, `track_exit "${plate}"`,
    `link ${node}${pick(['>', '<>'])}${other} ${pick(['cut', 'cut', 'delay 300ms', 'drop 30%', 'drop pushes'])}`,
    `link ${node}<>${other} cut`, `isolate ${node}`, `partition ${node} ${other} | ${others.filter(name => name !== other).join(' ')}`,
    `pause ${other} 3s`, 'heal', 'heal', `kill-node ${other}`, `restart ${other}`, pick(['start mary', 'quit']), ...dead, ...dead,
  ]);
}

for (const ledger of ['crdt', 'raft']) for (const seed of seeds(2)) {
  test(`random play under ${ledger}: the picture of each subject is true (SEED=${seed})`, async t => {
    const setup = { ledger, hasDisks: ledger === 'raft', spaces: 6, spreadsGates: true, vehicles: ['TAXI', 'VAN'] };
    const p = await Picture.start(setup, seed), story = [];
    let state = seed;
    const pick = list => list[((state = Math.imul(state, 0x2c9277b5) + 0x3c6ef35f >>> 0) >>> 16) % list.length];
    try {
      for (let i = 0; i < 12 && p.names.length; i++) {
        const node = pick(p.names), line = drawCommand(p, node, pick), seconds = pick([.1, 1, 4]);
        story.push(`${node}> ${line}, and ${seconds} s`);
        p.run.add({ kind: 'command', node, line });
        p.wait(seconds);
        if (seconds >= 1) p.check();
      }
      assert.ok(ledger === 'crdt' || p.applied > 0, 'the order of some entries was checked');
    } catch (error) {
      t.diagnostic(story.join('\n'));
      throw error;
    }
  });
}
