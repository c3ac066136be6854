import test from 'node:test';
import { browser, reply } from './browser.js';
import { equal } from './cluster.js';

test('load: if the server does not answer, the page says so, and it works when the viewer loads it again', async () => {
  const headline = () => document.querySelector('#headline h1').textContent, problem = 'The process that serves this page is not responding. Reload the page.';
  const answers = [
    [() => { throw new TypeError('no connection'); }, problem],
    [() => reply('', { status: 503 }), problem],
    [() => reply('no key', { status: 401 }), 'This page needs a key. Run "parking ui", or open the full address that parking printed.'],
    [() => reply('revoked', { status: 403 }), 'You were logged out because your one-time link was reused. Open the address that parking printed.'],
  ];
  for (const [i, [answer, want]] of answers.entries()) {
    browser.answers.info = answer;
    await import('../main.js?load=' + i);
    equal([headline(), browser.streams.length], [want, 0], 'headline and streams');
    equal(browser.stored.size, 0, 'saved keys');
  }
  browser.answers.info = () => reply('{"node":""}');
  await import('../main.js?load=again');
  browser.draw();
  equal([headline(), browser.streams.length], ['Looking for the nodes…', 1], 'headline and streams after another load');
  document.querySelector('#overview').dispatch('pointerdown', { clientX: 50 });
  equal([globalThis.parking.position, globalThis.parking.mode], [0, 'live'], 'the moment after a click before the first event');
});
