// The service worker, which keeps the site usable without a network. cmd/site puts the constants VERSION and
// FILES above these lines, so the browser sees a new service worker whenever a file has changed.
const PREFIX = `parking ${registration.scope} `, CACHE = PREFIX + VERSION; // download.js puts the program into this cache

oninstall = event => event.waitUntil(caches.open(CACHE)
  .then(cache => cache.addAll(FILES.map(file => new Request(file, { cache: 'no-cache' })))).then(() => skipWaiting()));

onactivate = event => event.waitUntil(caches.keys()
  .then(names => Promise.all(names.filter(name => name.startsWith(PREFIX) && name !== CACHE).map(name => caches.delete(name)))).then(() => clients.claim()));

// Ask the server first, so that visitors get a new version at once.
onfetch = event => event.respondWith(fetch(event.request, { cache: 'no-cache' })
  .catch(async () => await caches.match(event.request, { cacheName: CACHE, ignoreSearch: true }) ?? Response.error()));
