// Plays lessons in Node, and compares their pictures with what the commands of the nodes answer. TestSite builds the site, and
// puts its directory into the variable SITE. SEEDS says how many runs to try, beginning with SEED.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';

const { SITE, SEED = 1, SEEDS = 1 } = process.env, SECOND = 1e6, LONGEST = 600 * SECOND;
const load = name => import(pathToFileURL(`${SITE}/${name}`));
const [{ Run }, { History }, { drawRounds }] = await Promise.all(['run.js', 'page/history.js', 'rounds/index.js'].map(load));
new Function(readFileSync(`${SITE}/wasm_exec.js`, 'utf8'))();
const program = await WebAssembly.compile(gunzipSync(readFileSync(`${SITE}/${readdirSync(SITE).find(name => name.endsWith('.gz'))}`)));

/** Returns the texts in the boxes of a card that have a style, each as a list. */
const find = (boxes, style) => boxes.flatMap(box => box.style?.split(' ').includes(style) ? [texts(box)] : find(box.parts ?? [], style));
const texts = box => box.parts?.flatMap(texts) ?? [box];

/** A lesson, with the history that the page would draw. */
class Lesson {
  history = new History();
  slide = {};
  arrowsOf = {}; // by heading: the labels of the arrows

  static async start(lesson, seed) {
    return Object.assign(new Lesson(), { run: await Run.start(program, { seed, setup: { lesson }, inputs: [] }) });
  }

  advance(until, isDone = () => false) {
    this.run.advance(until, () => {
      this.draw();
      return isDone();
    });
    this.draw();
  }

  draw() {
    for (const event of this.run.events.splice(0)) {
      this.slide = event.slide ?? this.slide;
      drawRounds(this.history, event);
      if (event.kind !== 'message' && event.kind !== 'reply') this.history.add(event);
    }
  }

  /** Plays the lesson, and calls check while the reader looks at each slide. */
  play(check = () => {}) {
    const { run, history } = this, known = new Set();
    for (let played = 0; ;) {
      this.advance(LONGEST, () => this.slide.outcome || this.slide.waits && this.slide.number > played);
      if (this.slide.outcome) return assert.match(this.slide.outcome, /^The lesson is over/, JSON.stringify(this.slide.last));
      this.advance(run.now + SECOND);
      const added = history.arrows.filter(arrow => !known.has(arrow) && known.add(arrow));
      const labels = added.map(arrow => (arrow.label ?? history.subject.label(arrow)) + (arrow.isLost ? ' (lost)' : ''));
      (this.arrowsOf[this.slide.heading ?? ''] ??= []).push(...labels.filter(Boolean));
      check();
      run.add({ kind: 'next', slide: played = this.slide.number });
    }
  }

  /** Returns the answer of a command. */
  ask(node, line) {
    const number = this.run.add({ kind: 'command', node, line });
    this.advance(LONGEST, () => this.run.replies.has(number));
    return this.run.replies.get(number).answer;
  }

  get names() { return this.history.running().map(node => node.name); }
  card(node) { return this.history.subject.card(node, Infinity); }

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

/** Returns the rows of a table, each as an object with the column headings as keys. */
function table(answer, heading) {
  const rows = answer.slice(answer.indexOf(heading)).trim().split('\n').map(row => row.trim().split(/\s+/)), [keys] = rows;
  return rows.slice(1).map(row => Object.fromEntries(keys.map((key, i) => [key, row[i]])));
}

/** Checks the arrows and the copies of the latest change against spread. Returns how many relays it has compared. */
function checkSpread(l) {
  const change = l.history.subject.latest(Infinity);
  if (!change) return 0;
  const rows = table(l.ask(l.names[0], `spread "${change.plate}"`), 'NODE');
  const arrows = l.history.arrows.filter(a => a.dots.includes(change.dot));
  for (const { NODE, WAY, FROM, MESSAGES } of rows) {
    const pushes = arrows.filter(arrow => arrow.to === NODE && !arrow.asked), [[copies]] = find(l.card(NODE), 'copies');
    assert.deepEqual([parseInt(copies), pushes.length], [Number(MESSAGES), Number(MESSAGES)], `the copies of ${change.plate} at ${NODE}`);
    const first = pushes.filter(arrow => !arrow.isMinor).map(arrow => arrow.from);
    assert.deepEqual(first, FROM === '-' ? [] : [FROM], `the relay of ${change.plate} to ${NODE}, by ${WAY}`);
  }
  return rows.filter(row => row.HOPS > 1).length;
}

const seeds = factor => Array.from({ length: factor * SEEDS }, (_, i) => Number(SEED) + i);

for (const seed of seeds(3)) {
  test(`gossip: the picture and spread agree (SEED=${seed})`, async () => {
    const l = await Lesson.start(2, seed);
    let relays = 0;
    l.play(() => { relays += checkSpread(l); });
    assert.ok(relays > 0, 'some node has passed a change on');
  });
}

for (const seed of seeds(1)) {
  test(`anti-entropy: digests lead to the pull, and lost pushes are no copies (SEED=${seed})`, async () => {
    const l = await Lesson.start(3, seed);
    l.play(() => checkSpread(l));
    l.shows('', /digest/, /equal/);
    l.shows('A lost push', /digest/, /differs/, /pull/);
  });

  test(`dots: the cards agree with status and why (SEED=${seed})`, async () => {
    const l = await Lesson.start(5, seed);
    l.play(() => {
      for (const node of l.names) {
        const [, version] = /version +(.*)/.exec(l.ask(node, 'status')), [[, ...seen]] = find(l.card(node), 'line');
        const vector = [...version.matchAll(/(\w+)\/\w+=(\d+)/g)].map(([, name, last]) => `${name} ${last > 1 ? '1–' : ''}${last}`);
        assert.deepEqual(seen, vector.sort(), `what ${node} has seen`);
        for (const [plate, dot] of find(l.card(node), 'entry')) {
          assert.match(l.ask(node, `why "${plate}"`), new RegExp(dot.replace(' ', '/\\w+ +') + ' .*live'));
        }
      }
    });
  });

  test(`failure detection: the cards agree with members, and each part shows its round (SEED=${seed})`, async () => {
    const l = await Lesson.start(6, seed);
    l.play(() => {
      for (const node of l.names) {
        const others = table(l.ask(node, 'members'), 'NODE').filter(row => row.NODE !== node);
        assert.deepEqual(find(l.card(node), 'member').sort(), others.map(row => [row.NODE, row.STATUS]), `the members of ${node}`);
      }
    });
    assert.deepEqual(l.arrowsOf.Probes, ['probe', 'answer']);
    l.shows('One broken link', /probe \(lost\)/, /^try/, /^probe$/, /^answer$/, /answers/);
    l.shows('A slow node', /^probe$/, /try larry/, /suspicion/, /I am alive/);
    l.shows('Silence', /probe \(lost\)/, /try larry/, /probe \(lost\)/, /suspicion/);
  });

  test(`consensus: the cards agree with status, and show a refusal and an overwritten entry (SEED=${seed})`, async () => {
    const l = await Lesson.start(10, seed), committed = new Map(), stored = new Map();
    l.play(() => {
      for (const node of l.names) {
        const [, commit] = /commit +(\d+)/.exec(l.ask(node, 'status')), cells = find(l.card(node), 'committed');
        assert.equal(cells.at(-1)[0], commit, `the last committed cell of ${node}`);
        for (const [index, ...entry] of cells) assert.deepEqual(entry, committed.get(index) ?? committed.set(index, entry).get(index));
        const taken = l.history.node(node).now.taken, sender = l.history.arrows.findLast(a => a.isLogged && a.to === node);
        assert.match(l.ask(node, 'read --stale'), new RegExp(`${taken} of 3 taken`));
        if (sender) assert.equal(l.history.node(sender.from).at(sender.start).group.leader, sender.from, 'only a leader reports a commit');
        for (const [index, plate] of find(l.card(node), 'stored')) stored.set(index, plate);
      }
    });
    const [[index, plate]] = stored;
    assert.deepEqual([plate, committed.get(index)[0]], ['LATE', 'new leader']);
    assert.ok(l.history.marks.some(mark => mark.what === 'dropped' && mark.plate === 'LATE'));
    l.shows('A commit', /^entry/, /^stored/, /committed$/);
    l.shows('An old log cannot win', /vote for me/, /no: old log/);
    l.shows('An old log cannot win', /vote for me/, /yes/, /^entry|committed$/);
  });
}
