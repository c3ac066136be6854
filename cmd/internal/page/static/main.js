// Starts the page for nodes that are processes. The web site starts it for nodes in the browser: see cmd/site.
import { $ } from './dom.js';
import { fetchWithKey, saveKey } from './key.js';
import { Page } from './page.js';
import { Server } from './server.js';

const reply = await fetchWithKey('info').catch(() => null), info = await reply?.json().catch(() => null);
if (info) {
  saveKey();
  globalThis.parking = new Page(info, page => new Server(page)); // global for tests
} else if (reply?.status === 401) {
  $('#headline h1').textContent = 'This page needs a key. Run "parking ui", or open the full address that parking printed.';
} else if (reply?.status === 403) {
  $('#headline h1').textContent = 'You were logged out because your one-time link was reused. Open the address that parking printed.';
} else {
  $('#headline h1').textContent = 'The process that serves this page is not responding. Reload the page.';
}
