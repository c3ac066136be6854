// The picture of a run in Node, and the checks that compare it with what the commands of the nodes answer. The variable SITE has
// the directory of the site.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';

export const SECOND = 1e6, LONGEST = 600 * SECOND;
const { SITE } = process.env, load = name => import(pathToFileURL(`${SITE}/${name}`));
const [{ Run }, { History }, { drawRounds }, { Diagram }, { Layout, stack }, { describeBand, findCuts, findLoss }, { CHOICES }] =
  await Promise.all(['run.js', 'page/history.js', 'rounds/index.js', 'page/diagram.js', 'page/layout.js', 'page/messages.js',
    'page/subjects/index.js'].map(load));
const { findMoment } = await load('page/moments.js');
new Function(readFileSync(`${SITE}/wasm_exec.js`, 'utf8'))();
const program = await WebAssembly.compile(gunzipSync(readFileSync(`${SITE}/${readdirSync(SITE).find(name => name.endsWith('.gz'))}`)));

/** Returns the texts in the boxes of a card that have a style, each as a list. */
export const find = (boxes, style) =>
  boxes.flatMap(box => box.style?.split(' ').includes(style) ? [texts(box)] : find(box.parts ?? [], style));
const texts = box => box.parts?.flatMap(texts) ?? [box];

/** Returns the rows of a table, each as an object with the column headings as keys. */
function table(answer, heading) {
  const rows = answer.slice(answer.indexOf(heading)).trim().split('\n').map(row => row.trim().split(/\s+/)), [keys] = rows;
  return rows.slice(1).map(row => Object.fromEntries(keys.map((key, i) => [key, row[i]])));
}

/** A run, with the history that the page would draw at first, and one for each subject that the viewer can choose. */
export class Picture {
  history = new History();
  chosen = new Map();
  slide = {};
  slides = [];
  relays = 0;
  applied = 0; // how often checkOrder has traced a vehicle back to its entry
  committed = new Map(); // by index: what a card has shown there

  static async start(setup, seed) {
    const picture = Object.assign(new this(), { run: await Run.start(program, { seed, setup, inputs: [] }) });
    for (const choice of CHOICES.filter(({ ledger }) => !setup.lesson && (!ledger || ledger === setup.ledger))) {
      const history = Object.assign(new History(), { choice });
      history.clear();
      picture.chosen.set(choice.subject, history);
    }
    picture.advance(LONGEST, () => picture.run.replies.has(0));
    return picture;
  }

  advance(until, isDone = () => false) {
    this.run.advance(until, () => {
      this.draw();
      return isDone();
    });
    this.draw();
    assert.equal(this.run.failure, undefined);
  }

  wait(seconds) { this.advance(this.run.now + Math.round(seconds * SECOND)); }

  draw() {
    for (const reported of this.run.events.splice(0)) {
      if (reported.state === 'arrived') assert.ok(reported.sent < reported.at, 'a message arrives before it leaves');
      this.slide = reported.slide ?? this.slide;
      if (reported.slide) this.slides.push({ ...reported.slide, at: reported.at });
      for (const history of reported.kind === 'reply' ? [] : [this.history, ...this.chosen.values()]) {
        const event = { ...reported };
        drawRounds(history, event);
        history.add(event);
      }
    }
  }

  /** Returns the answer of a command. */
  ask(node, line) {
    const number = this.run.add({ kind: 'command', node, line });
    this.advance(this.run.now + LONGEST, () => this.run.replies.has(number));
    return this.run.replies.get(number).answer;
  }

  get names() { return this.history.running().map(node => node.name); }

  /** The position at which the latest slide stops the picture, if any. */
  get moment() { return findMoment(this.history, this.slides, this.slides.at(-1)); }

  get rowOrder() { return new Layout(this.history).rows(0, this.history.scale.used).map(row => row.name).join(); }

  /** Checks all histories. The nodes may change while a command runs, so only a difference that lasts is wrong. */
  check() {
    for (const history of [this.history, ...this.chosen.values()]) {
      for (const compare of [checkBands, checkArrows, checkOrder, CARDS[history.subject.name] ?? checkLots]) {
        try {
          compare(this, history);
        } catch {
          this.wait(.05);
          compare(this, history);
        }
      }
    }
  }
}

const cardOf = (history, node) => history.subject.card(node, Infinity);

function checkLots(p, history) {
  for (const node of p.names) {
    const answer = p.ask(node, history.node(node).now.group ? 'read --stale' : 'read');
    const plates = [...new Set(history.node(node).vehicles().map(vehicle => vehicle.plate))];
    assert.match(answer, new RegExp(`(^|\\s)${plates.length} (of|vehicles)`), `the number of vehicles at ${node}`);
    for (const plate of plates) assert.ok(answer.includes(plate), `${node} lacks ${plate}`);
  }
}

/** Checks the arrows and the copies of the latest change against spread, and counts the relays among them. */
function checkSpread(p, history) {
  const change = history.subject.latest(Infinity), answer = change && p.names.length && p.ask(p.names[0], `spread "${change.plate}"`);
  if (!answer?.includes(`${change.what} by gate ${change.gate} on ${change.node}`)) return; // this node knows another change
  const arrows = history.arrows.filter(arrow => arrow.dots.includes(change.dot));
  const rows = table(answer, 'NODE').filter(row => p.names.includes(row.NODE) && /^\d+$/.test(row.MESSAGES));
  for (const { NODE, WAY, FROM, HOPS, MESSAGES } of rows) {
    const isOfProcess = arrow => history.node(NODE).at(arrow.x).life === history.node(NODE).now.life;
    const pushes = arrows.filter(arrow => arrow.to === NODE && !arrow.asked && isOfProcess(arrow)), first = pushes.filter(a => !a.isMinor);
    const [[copies]] = find(cardOf(history, NODE), 'copies'), uncounted = WAY === 'event' && HOPS === '-' || WAY === 'answer' ? 1 : 0;
    assert.deepEqual([parseInt(copies), pushes.length - uncounted], [+MESSAGES, +MESSAGES], `the copies at ${NODE}\n${answer}`);
    if (WAY !== 'answer') assert.deepEqual(first.map(arrow => arrow.from), FROM === '-' ? [] : [FROM], `the relay to ${NODE}\n${answer}`);
    for (const copy of pushes) assert.ok(!first[0] || copy.x >= first[0].x, `a faint copy reaches ${NODE} first`);
  }
  p.relays += rows.filter(row => row.HOPS > 1).length;
}

function checkDots(p, history) {
  for (const node of p.names) {
    const [, version] = /version +(.*)/.exec(p.ask(node, 'status')), [[, ...seen]] = find(cardOf(history, node), 'line');
    const vector = [...version.matchAll(/(\w+)\/\w+=([1-9]\d*)/g)].map(([, name, last]) => `${name} ${last > 1 ? '1–' : ''}${last}`);
    const upToGaps = seen.map(text => text.replaceAll('′', '').split(',')[0]).filter(text => / 1(–|$)/.test(text));
    assert.deepEqual(upToGaps.sort(), vector.sort(), `what ${node} has seen`);
    for (const [plate, dot] of find(cardOf(history, node), 'entry')) {
      assert.match(p.ask(node, `why "${plate}"`), new RegExp(dot.replace(/′* /, '/\\w+ +') + ' .*live'));
    }
  }
}

function checkMembers(p, history) {
  for (const node of p.names) {
    const others = table(p.ask(node, 'members'), 'NODE').filter(row => row.NODE !== node).map(row => [row.NODE, row.STATUS]);
    assert.deepEqual(find(cardOf(history, node), 'member').sort(), others, `the members of ${node}`);
  }
}

/** Also checks that all nodes show the same entry at each committed index, during the whole run. */
function checkLogs(p, history) {
  const rows = p.names.map(node => find(cardOf(history, node), 'cell').map(([index]) => index));
  for (const a of rows) for (const b of rows) assert.ok(a.every((index, i) => !index || !b[i] || index === b[i]), `${a} is above ${b}`);
  for (const node of p.names) {
    const status = p.ask(node, 'status'), card = cardOf(history, node), field = name => new RegExp(`\n ${name} +(\\S+)`).exec(status)?.[1];
    const { leader, term } = history.node(node).now.group, [[caption]] = find(card, 'caption');
    const commit = /\d+$/.exec(caption)?.[0] ?? '0';
    assert.deepEqual([leader || 'none', String(term), commit], ['leader', 'term', 'commit'].map(field), status);
    assert.ok(field('commit') === '0' || find(card, 'cell').some(cell => cell.length), `the log of ${node} is empty`);
    for (const [index, ...entry] of find(card, 'committed')) {
      assert.deepEqual(entry, p.committed.get(index) ?? p.committed.set(index, entry).get(index), `entry ${index} at ${node}`);
    }
    const sender = history.arrows.findLast(a => a.isLogged && a.to === node);
    if (sender) assert.equal(history.node(sender.from).at(sender.start).group.leader, sender.from, 'only a leader reports a commit');
  }
  checkLots(p, history);
}

const CARDS = {
  gossip: checkSpread, 'anti-entropy': checkSpread, dots: checkDots, 'failure detection': checkMembers, consensus: checkLogs,
};

/** Returns the links that the faults in an answer of the command faults cut. */
function findCutLinks(answer) {
  return answer.split('\n').slice(1).flatMap(row => {
    const [what = '', on = ''] = row.trim().split(/ {2,}/), [command, ...words] = what.split(',')[0].split(' '), nodes = on.split(' ');
    const links = nodes.flatMap(from => nodes.filter(to => to !== from).map(to => [from, to]));
    const sideOf = node => words.join(' ').split('|').findIndex(side => side.split(' ').includes(node));
    return links.filter(([from, to]) => command === 'link'
      ? /cut|drop 100%/.test(what) && [`${from}>${to}`, `${from}<>${to}`, `${to}<>${from}`].includes(words[0])
      : command === 'pause' ? [from, to].includes(words[0]) : sideOf(from) !== sideOf(to)).map(link => link.join('>'));
  });
}

/** Checks that each cut link crosses a band, whose label does not hide the link, and that no band stands for another link. */
function checkBands(p, history) {
  if (!p.names.length) return;
  const answer = p.ask(p.names[0], 'faults'), position = history.scale.used;
  const isRunning = link => link.split('>').every(n => p.names.includes(n));
  const { places } = stack(new Layout(history).rows(position, position), 0, 600);
  const rows = places.map((row, index) => ({ ...row, index, line: row.top + 9 }));
  const view = { rows, position, left: 0, right: 100, width: 200, zoom: 1 }, byName = new Map(rows.map(row => [row.name, row]));
  const diagram = Object.assign(new Diagram(history), { view, first: position - 1, rows: byName });
  const bands = findCuts(diagram).filter(cut => cut.isNow), wanted = new Set(findCutLinks(answer).filter(isRunning));
  assert.deepEqual(new Set(bands.flatMap(band => band.links).filter(isRunning)), wanted, answer);
  for (const link of wanted) {
    const ends = link.split('>'), y = findLoss(diagram, bands, position, ...ends);
    const [top, bottom] = ends.map(name => byName.get(name).line).sort((a, b) => a - b);
    assert.ok(top < y && y < bottom && bands.some(band => [band.top, band.bottom].includes(y)), `a message ${link} ends at no band`);
  }
  for (const band of bands) {
    const [label] = describeBand(bands.filter(other => other.top === band.top), rows);
    const isAbove = name => byName.get(name).top < band.top;
    const crossing = p.names.flatMap(a => p.names.filter(b => isAbove(a) !== isAbove(b)).map(b => `${a}>${b}`));
    if (label === 'the network is cut here') assert.deepEqual(crossing.filter(link => !wanted.has(link)), [], answer);
  }
}

/** Checks that an arrow ends wherever a node has got a vehicle from another one, and that none runs backwards. */
function checkArrows(_, history) {
  for (const { node, x, what, dots } of history.marks) {
    const plate = what === 'merge' && dots.map(dot => history.changes.get(dot)?.plate).find(Boolean), { group } = history.node(node).at(x);
    if (!plate || group && [node, ''].includes(group.leader)) continue; // a leader commits by itself, and a disk needs no leader
    assert.ok(history.arrows.some(arrow => arrow.to === node && arrow.x === x), `no arrow brings ${plate} to ${node}`);
  }
  for (const arrow of history.arrows) assert.ok(arrow.start <= arrow.x, `an arrow runs backwards: ${JSON.stringify(arrow)}`);
}

/** Checks that an entry is stored, then committed, then applied, and that no arrow leaves before its sender has the news. */
function checkOrder(p, history) {
  const groupAt = (node, x) => history.node(node).at(x)?.group, { entries } = history.consensus;
  const hasStored = (node, x, { index, term }) => groupAt(node, x)?.tail?.some(e => e.index >= index && e.term >= term);
  for (const { node, x, what, dots, label, text, entry } of history.marks) {
    if (label?.endsWith('differs')) assert.doesNotMatch(text[1], /term (\d+) first.*term \1\./);
    if (label?.startsWith('commits')) {
      const { voters } = groupAt(node, x), holders = history.names.filter(name => hasStored(name, x, entry));
      assert.ok(2 * holders.length > voters.length, `${node} ${label}, which only ${holders} have stored`);
    }
    const source = ['entry', 'exit', 'merge'].includes(what) && entries.find(e => e.dots.includes(dots[0]));
    if (!source || !groupAt(node, x)) continue;
    assert.ok(groupAt(node, x).commit >= source.index, `${node} applies entry ${source.index} before it is committed`);
    p.applied++;
  }
  for (const { from, to, start, message, entry, isLogged, dots } of history.arrows) {
    if (message === 'entry') assert.ok(hasStored(from, start, entry), `${from} sends ${to} entry ${entry.index} before it has it`);
    const source = isLogged && entries.find(e => e.dots.includes(dots[0]));
    if (source) assert.ok(groupAt(from, start).commit >= source.index, `${from} tells ${to} of commit ${source.index} too early`);
  }
}
