import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';

let loads = 0;

/** Loads key.js as a new document with this fragment would. sent returns the Authorization header of a request. */
async function load(hash) {
  location.hash = hash;
  const { fetchWithKey, ...functions } = await import(`../key.js?load=${++loads}`);
  browser.answers.info = ({ headers }) => reply(headers.Authorization);
  return { ...functions, sent: async () => (await fetchWithKey('info')).text() };
}

test('key: the key leaves the address bar, and reaches other tabs once it has been accepted', async () => {
  const first = await load('#key=FIRST');
  equal([location.hash, await first.sent()], ['', 'Bearer FIRST'], 'the fragment and the header after logging in');
  first.saveKey();

  await load('#key=WRONG');
  const reloaded = await load('');
  reloaded.saveKey();
  equal(await reloaded.sent(), 'Bearer FIRST', 'the header after a link with a wrong key, and a reload');

  (await load('#key=SECOND')).saveKey();
  equal(await first.sent(), 'Bearer SECOND', 'the header of the first tab after another one has logged in');
});

test('key: without storage, the key stays in memory', async () => {
  Object.defineProperty(globalThis, 'localStorage', { get() { throw new DOMException('blocked', 'SecurityError'); } });

  const page = await load('#key=KEY');
  page.saveKey();

  equal(await page.sent(), 'Bearer KEY', 'the header');
  page.reloadWithKey();
  equal(await (await load(location.hash)).sent(), 'Bearer KEY', 'the header after the page has reloaded itself');
  equal(await (await load('')).sent(), 'Bearer ', 'the header after the viewer has reloaded it');
});
