// Decides which key a shortcut sees, and whether the focused control or an open panel comes first.

const NON_LATIN = /^[^\p{Script=Latin}\p{Script=Common}]/u;

/** @type {WeakSet<Element>} the controls that the viewer has clicked since the last press of Tab */
let clicked = new WeakSet();

document.addEventListener('pointerdown', ({ target }) => {
  const control = /** @type {Element} */ (target).closest('button, select');
  if (control) clicked.add(control);
});
document.addEventListener('keydown', ({ key }) => { if (key === 'Tab') clicked = new WeakSet(); });

/**
 * Reports whether a control has the focus only because it was clicked. The viewer's keys are then meant for the page.
 * @param {Element} control
 */
export const wasClicked = control => clicked.has(control);

/**
 * Reports whether an open panel keeps a key from the page. A presenter's clicker, which sends PageDown and PageUp, must still work
 * over a long answer, and over the help or a menu that can't scroll any further.
 * @param {Element} panel
 * @param {string} key
 */
function keepsKey(panel, key) {
  if (panel.id === 'answer') return false;
  if (!panel.matches('#guide, nav')) return true;
  if (key === 'PageUp') return panel.scrollTop >= 1; // on a zoomed page, scrollTop has fractions
  if (key === 'PageDown') return panel.scrollHeight - panel.clientHeight - panel.scrollTop > 1;
  return true;
}

/**
 * Returns the key that shortcuts should see, or '' if it belongs to the browser, a list or a panel. Letters are in lower case,
 * and a key of a non-Latin layout counts as the Latin letter in its place.
 * @param {KeyboardEvent} event
 */
export function shortcutOf({ key = '', code, target, ctrlKey, metaKey, altKey }) {
  const control = /** @type {Element} */ (target), panel = document.querySelector(':popover-open');
  if (ctrlKey || metaKey || altKey) return '';
  if (control.matches('select') && !wasClicked(control)) return '';
  if (panel && keepsKey(panel, key)) return '';
  if (NON_LATIN.test(key) && code.startsWith('Key')) return code.slice(3).toLowerCase();
  return key.length === 1 ? key.toLowerCase() : key;
}
