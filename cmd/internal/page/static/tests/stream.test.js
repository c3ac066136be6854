import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';
import { connectCluster, openPage } from './screen.js';

const session = 'S1', info = () => reply(JSON.stringify({ node: 'larry', faults: true, session }));
const unreachable = () => { throw new TypeError('failed to fetch'); };
const notice = () => document.querySelector('#notice').hidden ? '' : document.querySelector('#notice').textContent.replace(/^.*?\d: /, '');
const open = () => browser.streams.filter(stream => stream.isOpen).length;
const others = ' Switch to the page served by gary';

const page = await openPage({ node: 'larry', faults: true, session }), c = connectCluster(page, ['larry', 'gary']);
page.history.addNode('gary').now.page = 'http://127.0.0.1:4001/ui?key=K';
let last = 1; // the number of the latest event

/** Lets a vehicle in, so that the page gets an event. */
const sendEvent = () => {
  c.enter('larry', 'P' + ++last);
  equal(page.history.node('larry').now.digest, 'd' + (last - 1), 'the digest after the event');
};

/** The address at which the page asks for the events after its last one. */
const next = () => `events?after=${last}&session=${session}`;

test('stream: after each break, the page asks for the events after its last one', async () => {
  for (let i = 0; i < 3; i++) {
    sendEvent();
    await browser.stream.break();
    equal(open(), 0, 'streams while the page waits');
    await browser.pass(251);
    equal([browser.stream.address, open()], [next(), 1], 'streams');
    browser.stream.open();
    equal(notice(), '', 'the notice when the stream works again');
  }
});

test('stream: the page says why it is not live, each time', async () => {
  for (let i = 0; i < 2; i++) {
    for (const [answer, want] of [
      [unreachable, 'larry, which serves this page, is not responding.'],
      [() => reply('', { status: 500 }), 'larry, which serves this page, is not responding.'],
      [() => reply('', { status: 503 }), 'larry, which serves this page, is not responding.'],
      [() => { throw new DOMException('', 'TimeoutError'); },
        'larry, which serves this page, is not responding. If it is paused, it keeps its port, and no node can take over.'],
      [() => reply('the pass is revoked', { status: 403 }), 'larry sends no events to this page: the pass is revoked.'],
      [() => reply('', { status: 401 }), 'larry has restarted, and its page has a new address.'],
    ]) {
      const heard = page.stream.now;
      browser.answers.info = answer;
      await browser.stream.break();
      equal(notice(), '', 'the notice at the beginning of a break');
      await browser.pass(5000);
      equal([notice(), page.stream.isLive, page.stream.now], [want + others, false, heard], 'while the server does not answer');
      browser.answers.info = info;
      await browser.pass(501);
      equal([open(), notice()], [1, want + others], 'streams, and the notice while the page connects');
      browser.stream.open();
      equal([notice(), page.stream.isLive, page.stream.now], ['', true, heard + 5501], 'when it answers again');
    }
  }
});

test('stream: a page without the key of another node names the command that opens its page', async () => {
  const { now } = page.history.node('gary'), { page: address } = now;
  now.page = 'http://127.0.0.1:4001/ui';
  browser.answers.info = unreachable;
  await browser.stream.break();
  await browser.pass(251);
  equal(notice(), 'larry, which serves this page, is not responding. For another page, type "parking ui gary"', 'the notice');
  now.page = address;
  browser.answers.info = info;
  await browser.pass(501);
  browser.stream.open();
});

test('stream: the page shows why the server refuses its events, and asks again after growing pauses', async () => {
  const { events } = browser.answers;
  for (let i = 0; i < 2; i++) {
    const pauses = [];
    let asked = browser.now;
    browser.answers.events = () => {
      pauses.push(Math.floor((browser.now - asked) / 100) / 10);
      asked = browser.now;
      return reply('100 pages are already open; close one\n', { status: 503 });
    };
    await browser.stream.break();
    while (pauses.length < 8) await browser.pass(50);
    equal(notice(), 'larry sends no events to this page: 100 pages are already open; close one.' + others, 'the notice');
    equal(pauses, [.3, .5, 1, 2, 4, 8, 10, 10], 'pauses in seconds');
    browser.answers.events = events;
    await browser.pass(10_001);
    browser.stream.open();
    equal(notice(), '', 'the notice when the server sends events again');
  }
});

test('stream: events arrive whole, wherever the network splits them', () => {
  const { write } = browser.stream;
  browser.stream.write = text => { for (const letter of text) write(letter); };
  sendEvent();
  browser.stream.write = write;
});

test('stream: the page notices within seconds that nothing arrives, although the connection stays open', async () => {
  for (let i = 0; i < 10; i++) {
    await browser.pass(1000);
    browser.stream.beat();
  }
  equal([notice(), open()], ['', 1], 'the notice and the streams while only heartbeats arrive');
  await browser.pass(3000);
  equal([notice(), open()], ['', 1], 'the same after exactly three quiet seconds');
  for (const [answer, want, streams] of [
    [info, 'larry answers, but its events are not arriving.', 1], [info, 'larry answers, but its events are not arriving.', 1],
    [unreachable, 'larry, which serves this page, is not responding.', 0],
  ]) {
    browser.answers.info = answer;
    await browser.pass(3001);
    equal([notice(), open(), browser.stream.address], [want + others, streams, next()], 'the same a moment later');
  }
  browser.answers.info = info;
  await browser.pass(251);
  browser.stream.open();
  equal([notice(), open()], ['', 1], 'the notice and the streams after the first heartbeat');
});

test('stream: a hidden page makes room for others, also while it waits for an answer', async () => {
  const [channel] = browser.channels, setHidden = isHidden => {
    document.hidden = isHidden;
    document.dispatch('visibilitychange');
  };
  equal(channel.sent, ['opened'], 'what the page tells the others');
  channel.onmessage();
  equal(open(), 1, 'streams of a visible page');
  for (let i = 0; i < 2; i++) {
    setHidden(true);
    equal(open(), 1, 'streams of a hidden page without others');
    let answer;
    browser.answers.info = () => new Promise(resolve => { answer = () => resolve(info()); });
    await browser.stream.break();
    await browser.pass(251);
    channel.onmessage();
    answer();
    await browser.pass(5000);
    await browser.pass(5000);
    equal([open(), notice()], [0, ''], 'streams of a hidden page, and its notice');
    browser.answers.info = info;
    setHidden(false);
    setHidden(false);
    await browser.settle();
    equal([open(), browser.stream.address], [1, next()], 'streams of a page that is visible again');
    browser.stream.open();
    sendEvent();
  }
});

test('stream: the page corrects a clock that is more than two seconds wrong', () => {
  for (const [ahead, offset] of [[2000, 0], [3000, 3000], [-60_000, -60_000], [0, 0]]) {
    browser.stream.beat(browser.now - ahead);
    equal(page.stream.now, browser.now - offset - 200, `the time of the server, if this clock is ${ahead} ms ahead`);
  }
});

test('stream: if another node serves the page, the page goes on without the events that it has', async () => {
  browser.answers.info = () => reply(JSON.stringify({ node: 'gary', faults: false, session }));
  await browser.stream.break();
  await browser.pass(251);
  browser.stream.open();
  page.render();
  equal([document.querySelector('#served span').textContent, page.info.faults], ['served by gary', false], 'the server');
  const { latest, marks } = page.history, before = marks.length, entry = (at, plate) => ({
    kind: 'change', node: 'larry', by: 'own', at, digest: plate, taken: 1, spaces: 4, made: [{ dot: 'larry/1:' + at, what: 'entry', plate, gate: 1, at, supersedes: [] }],
  });
  browser.stream.send(7001, { kind: 'snapshot', at: latest - 10, nodes: [] });
  browser.stream.send(7002, entry(latest, 'OLD'));
  browser.stream.send(7003, entry(latest + 2, 'OLD, at the time of another server'));
  browser.stream.send(7004, entry(latest + 10, 'NEW'));
  equal([marks.slice(before).map(mark => mark.plate), page.history.gaps], [['NEW'], []], 'new marks, and gaps');
});

test('stream: a page of an earlier session loads itself again', async () => {
  browser.answers.info = () => reply('{"node":"larry","session":"S2"}');
  await browser.stream.break();
  for (let i = 0; i < 5; i++) await browser.pass(5000);
  equal([browser.reloads, open()], [1, 0], 'loads, and streams to the new session');
});
