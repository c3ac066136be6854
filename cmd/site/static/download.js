// Downloads and compiles the program. The file is packed with gzip, because a plain web server packs nothing.
import { PROGRAM, PROGRAM_SIZES, VERSION } from './version.js';

/** Returns the compiled program. Calls report with the share of the file that has arrived. */
export async function download(report) {
  // The service worker keeps the other files of the site in the same cache. Only a secure page has caches.
  const cache = await globalThis.caches?.open(`parking ${new URL('.', location)} ${VERSION}`).catch(() => null);
  const stored = await cache?.match(PROGRAM), reply = stored ?? await fetch(PROGRAM);
  if (!reply.ok) throw new Error(`the server answers with the error ${reply.status}`);
  if (!stored) cache?.put(PROGRAM, reply.clone()).catch(() => {}); // if there is no room, the next visit downloads it again
  // Some servers make the browser unpack the file. Then it begins with the byte 0, as WebAssembly does.
  const [head, body] = reply.body.tee(), reader = head.getReader(), isPacked = (await reader.read()).value[0] !== 0;
  reader.cancel();
  let size = 0;
  const counted = body.pipeThrough(new TransformStream({
    transform(chunk, next) {
      report((size += chunk.length) / PROGRAM_SIZES[isPacked ? 0 : 1]);
      next.enqueue(chunk);
    },
  }));
  const program = isPacked ? counted.pipeThrough(new DecompressionStream('gzip')) : counted;
  return WebAssembly.compileStreaming(new Response(program, { headers: { 'Content-Type': 'application/wasm' } }));
}
