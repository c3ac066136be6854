// The service worker, which keeps the site usable without a network. cmd/site puts the constants VERSION, PROGRAM,
// PROGRAM_SIZES, BUILD and FILES above these lines, so the browser sees a new service worker whenever a file has changed.
// FILES maps each file's address to the start of its SHA-256 hash.
const PREFIX = `parking ${registration.scope} `, BUILD_PREFIX = PREFIX + 'build ';
const CACHE = BUILD_PREFIX + BUILD, PROGRAM_CACHE = PREFIX + VERSION; // download.js uses the second one, too
const PATIENCE = 3000; // milliseconds to wait for the server when there is a copy
const KEPT_BUILDS = 3; // earlier ones, for tabs that were open during an update

/** Stores the program, unless a page has done so. write.html has not, and does not wait for this. */
async function storeProgram(cache) {
  if (await cache.match(PROGRAM)) return;
  const program = await (await fetch(PROGRAM, { cache: 'no-cache' })).blob();
  if (!PROGRAM_SIZES.includes(program.size)) throw new Error('the program is incomplete'); // the next visit installs again
  await cache.put(PROGRAM, new Response(program));
}

/** Throws if the server still had files of another build, as it may during an upload. The next visit then installs again. */
async function checkComplete(cache) {
  const otherBuild = new RegExp(String.raw`\.(js|css)\?v=(?!${BUILD})[0-9a-f]{12}\b`);
  for (const file of await cache.matchAll()) {
    if (otherBuild.test(await file.text())) throw new Error('the server has files of two builds');
  }
}

async function install() {
  const cache = await caches.open(CACHE);
  await cache.addAll(Object.keys(FILES).map(file => new Request(file, { cache: 'no-cache' })));
  await checkComplete(cache);
  await storeProgram(await caches.open(PROGRAM_CACHE));
  await skipWaiting();
}

async function activate() {
  const earlier = (await caches.keys()).filter(name => name.startsWith(PREFIX) && name !== CACHE && name !== PROGRAM_CACHE);
  const kept = earlier.filter(name => name.startsWith(BUILD_PREFIX)).slice(-KEPT_BUILDS);
  await Promise.all(earlier.filter(name => !kept.includes(name)).map(name => caches.delete(name)));
  await clients.claim();
}

/** Returns the stored file for an address, if any. A script or a style sheet comes only from the build that the address names. */
async function findStored(address) {
  const { pathname, searchParams } = new URL(address), path = pathname.replace(/\/$/, '/index');
  const isAsset = /\.(js|css)$/.test(path), build = isAsset && searchParams.get('v') || BUILD;
  const match = key => caches.match(key, { cacheName: BUILD_PREFIX + build }).catch(() => undefined);
  // Some hosts redirect lesson-1.html to lesson-1, so a page has both addresses.
  const stored = isAsset ? await match(`${path}?v=${build}`) : await match(path) ?? await match(path + '.html');
  // A browser refuses to show a page whose response has come through a redirect. A copy does not have this mark.
  return stored && new Response(stored.body, stored);
}

async function hasHash(reply, hash) {
  const digest = await reply.clone().arrayBuffer().then(bytes => crypto.subtle.digest('SHA-256', bytes), () => []);
  return Array.from(new Uint8Array(digest), byte => byte.toString(16).padStart(2, '0')).join('').startsWith(hash);
}

const askServer = request => fetch(request, { cache: request.cache === 'reload' ? 'reload' : 'no-cache' });

/** Returns the server's reply, or the stored copy if there is one and the server fails or is silent. */
function preferServer(asked, stored) {
  if (!stored) return asked;
  const complete = asked.then(async reply => {
    await reply.clone().arrayBuffer(); // the connection can also fail after the headers
    return reply.status < 500 ? reply : stored;
  });
  return Promise.race([complete.catch(() => stored), new Promise(done => setTimeout(done, PATIENCE, stored))]);
}

/**
 * Returns a script or a style sheet of this build. A copy with the wrong hash is only a last resort: it may be damaged, or the
 * host may have minified it. A worker's script always gets a request, because its headers set the worker's security policy.
 */
async function findAsset(request, hash) {
  const stored = await findStored(request.url), isIntact = stored && await hasHash(stored, hash);
  if (isIntact && request.destination !== 'worker') return stored;
  const asked = askServer(request).then(async reply => {
    if (!await hasHash(reply, hash)) return isIntact ? stored : reply;
    await caches.open(CACHE).then(cache => cache.put(request.url, reply.clone())).catch(() => {});
    return reply;
  });
  return preferServer(asked, stored);
}

oninstall = event => event.waitUntil(install());
onactivate = event => event.waitUntil(activate());

onfetch = event => {
  const { request } = event, name = request.url.replace(registration.scope, '');
  if (name.endsWith('.wasm.gz')) return; // download.js decides which copy of the program to trust
  if (name.endsWith(`?v=${BUILD}`) && FILES[name]) return event.respondWith(findAsset(request, FILES[name]));
  const asked = askServer(request); // first, so that visitors get a new version at once
  event.respondWith(findStored(request.url).then(stored => preferServer(asked, stored)));
};
