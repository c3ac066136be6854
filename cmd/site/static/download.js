// Downloads and compiles the program. The file is packed with gzip, because a plain web server packs nothing.
import { PROGRAM, PROGRAM_SIZES, VERSION } from './version.js';

const SITE = new URL('.', import.meta.url), ADDRESS = new URL(PROGRAM, SITE);

const EMPTY_MODULE = Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0);

const withAdvice = (cause, advice) => Object.assign(new Error(cause), { advice });

/** Turns an error from downloading or starting the program into a Failure for load.js. */
export function describeFailure({ message, advice }) {
  if (!/out of memory|allocat|grow/i.test(message)) return { message, advice };
  return { message: 'the browser is out of memory', advice: 'Close other tabs and apps, then reload the page.' };
}

/** Throws if the program couldn't run here anyway. */
async function checkBrowser() {
  if (!globalThis.WebAssembly) {
    throw withAdvice('WebAssembly is turned off in this browser', 'Relax its security settings for this site, or use another browser.');
  }
  await WebAssembly.compile(EMPTY_MODULE).catch(() => {
    throw withAdvice('its Content-Security-Policy forbids WebAssembly',
      "Ask whoever published the site to add 'wasm-unsafe-eval' to script-src.");
  });
}

/** Returns the compiled program. Calls report with the share of the file that has arrived. signal cancels the request. */
export async function download(report, signal) {
  await checkBrowser();
  // The service worker fills this cache, too. Only a secure page has caches.
  const cache = await globalThis.caches?.open(`parking ${SITE} ${VERSION}`).catch(() => null);
  try {
    const stored = await cache?.match(ADDRESS);
    if (stored) return await compile(stored, report);
  } catch {
    await cache.delete(ADDRESS).catch(() => {});
  }
  // The browser's HTTP cache can hold a damaged copy, too, so the second attempt goes past it.
  return fetchAndStore({ cache: 'default', signal }, cache, report).catch(() => {
    report(0);
    return fetchAndStore({ cache: 'reload', signal }, cache, report);
  });
}

/** Fetches and compiles the program. It stores only a file that has compiled. */
async function fetchAndStore(options, cache, report) {
  const reply = await fetch(ADDRESS, options).catch(() => { throw new Error('the server is not responding'); });
  if (!reply.ok) throw new Error(`the server returned error ${reply.status}`);
  const copy = cache && reply.clone();
  const program = await compile(reply, report).catch(cause => {
    throw cause instanceof TypeError || cause.name === 'AbortError' ? new Error('the download is incomplete or damaged', { cause }) : cause;
  });
  await cache?.put(ADDRESS, copy).catch(() => {}); // if there is no room, the next visit downloads it again
  return program;
}

async function compile(reply, report) {
  // Some servers make the browser unpack the file. Then it begins with the byte 0, as WebAssembly does.
  const [head, body] = reply.body.tee(), reader = head.getReader(), isPacked = (await reader.read()).value[0] !== 0;
  reader.cancel().catch(() => {}); // body reports the same error
  let size = 0;
  const counted = body.pipeThrough(new TransformStream({
    transform(chunk, next) {
      report((size += chunk.length) / PROGRAM_SIZES[isPacked ? 0 : 1]);
      next.enqueue(chunk);
    },
    flush() {
      if (size !== PROGRAM_SIZES[isPacked ? 0 : 1]) throw new TypeError('wrong size'); // a browser unpacks half a file without an error
    },
  }));
  const program = isPacked ? counted.pipeThrough(new DecompressionStream('gzip')) : counted;
  return WebAssembly.compileStreaming(new Response(program, { headers: { 'Content-Type': 'application/wasm' } }));
}
