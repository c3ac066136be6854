// Starts the page for nodes that are processes. The web site starts it for nodes in the browser: see cmd/site.
import { $ } from './dom.js';
import { Page } from './page.js';
import { Server } from './server.js';

const info = await fetch('info').then(reply => reply.json()).catch(() => null);
if (info) globalThis.parking = new Page(info, page => new Server(page)); // global for tests
else $('#headline h1').textContent = 'The process that serves this page is not responding. Reload the page.';
