/** Returns the browser's storage, or an object that forgets if the browser forbids it. */
export function openStorage() {
  try {
    return localStorage ?? {};
  } catch {
    return {};
  }
}
