// The page's key, or the pass that stands in for it. It arrives in the address (see auth.go), and is kept in the storage of this
// origin, which servers on other ports can't read. Other tabs share it there.
const NAME = 'parking-key';

/** The key from the address, until it has been saved. It stays here if storage is blocked. */
let unsaved = new URLSearchParams(location.hash.slice(1)).get('key');
history.replaceState(null, '', location.pathname); // the address bar may be on a projector

/** Saves the key from the address. Call it only once the server has accepted the key, or any link could log the viewer out. */
export function saveKey() {
  if (!unsaved) return;
  try {
    localStorage.setItem(NAME, unsaved);
    unsaved = null;
  } catch {
    // The page works until the viewer reloads it.
  }
}

/** Loads the page again. A key that only this document holds travels in the address. */
export function reloadWithKey() {
  if (unsaved) history.replaceState(null, '', '#key=' + unsaved);
  location.reload();
}

function currentKey() {
  try {
    return unsaved ?? localStorage.getItem(NAME) ?? '';
  } catch {
    return '';
  }
}

/**
 * Like fetch, but sends the key.
 * @param {string} path
 * @param {RequestInit} [options]
 */
export function fetchWithKey(path, options) {
  return fetch(path, { ...options, cache: 'no-store', headers: { ...options?.headers, Authorization: `Bearer ${currentKey()}` } });
}
