// The service worker, which keeps the site usable without a network. cmd/site puts the constants VERSION, PROGRAM,
// PROGRAM_SIZES and FILES above these lines, so the browser sees a new service worker whenever a file has changed.
const PREFIX = `parking ${registration.scope} `, CACHE = PREFIX + VERSION; // download.js puts the program into this cache

/** Stores the program, unless a page has done so. write.html has not, and does not wait for this. */
async function storeProgram(cache) {
  if (await cache.match(PROGRAM)) return;
  const program = await (await fetch(PROGRAM, { cache: 'no-cache' })).blob();
  if (!PROGRAM_SIZES.includes(program.size)) throw new Error('the program is incomplete'); // the next visit installs again
  await cache.put(PROGRAM, new Response(program));
}

async function install() {
  const cache = await caches.open(CACHE);
  await cache.addAll(FILES.map(file => new Request(file, { cache: 'no-cache' })));
  await storeProgram(cache);
  await skipWaiting();
}

async function activate() {
  const earlier = (await caches.keys()).filter(name => name.startsWith(PREFIX) && name !== CACHE);
  await Promise.all(earlier.map(name => caches.delete(name)));
  await clients.claim();
}

/** Returns the stored file for an address. Some hosts redirect lesson-1.html to lesson-1, so a page has both addresses. */
async function findStored(address) {
  const cache = await caches.open(CACHE), path = new URL(address).pathname.replace(/\/$/, '/index');
  const stored = await cache.match(path) ?? await cache.match(path + '.html');
  // A browser refuses to show a page whose response has come through a redirect. A copy does not have this mark.
  return stored ? new Response(stored.body, stored) : Response.error();
}

oninstall = event => event.waitUntil(install());
onactivate = event => event.waitUntil(activate());

onfetch = event => {
  const { request } = event;
  if (request.url.endsWith('.wasm.gz')) return; // download.js decides which copy of the program to trust
  // Ask the server first, so that visitors get a new version at once.
  event.respondWith(fetch(request, { cache: 'no-cache' }).catch(() => findStored(request.url)));
};
