// Keeps an editor's text in the browser's storage, and in step with the other tabs that edit it.
//
// A tab shows what the others save, as long as that still contains the student's work in this tab. Otherwise it may have the last
// copy of that work, so it keeps its text. From then on, it won't overwrite what they save either.

const TYPING = 2000; // milliseconds after a keystroke in which another tab can't replace the text
const WARNINGS = {
  refused: 'This browser can’t save your work. Copy it somewhere else before you reload, go back or leave this page.',
  outdated: 'Another tab has saved a newer text, so this one isn’t being saved. Copy anything you need from it, then reload the page.',
  shared: 'This text came with the link. If you edit it, it replaces the one that you saved.',
};

/**
 * @typedef {object} Unsaved a text that only this tab has
 * @property {string} text
 * @property {string | null} base the stored text that it may replace
 * @property {string} [warning]
 */

/** @type {(key: string) => string | null} */
export function read(key) {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // storage is blocked
  }
}

/** @type {(key: string, text: string | null) => boolean} Stores a text, or removes it if it's null. Reports whether that worked. */
export function write(key, text) {
  try {
    if (text === null) localStorage.removeItem(key);
    else localStorage.setItem(key, text);
    return true;
  } catch {
    return false; // storage is blocked or full
  }
}

/** @type {(text: string, part: string) => boolean} Reports whether each line of part occurs somewhere in text. */
const hasLinesOf = (text, part) => part.split('\n').every(line => text.includes(line.trim()));

export class Draft {
  key = '';
  /** @type {string | null} what the storage held when this tab last read or wrote it */
  known = null;
  work = ''; // the student's text as they last saw it in this tab; empty for the starter
  /** @type {Map<string, Unsaved>} by key */
  unsaved = new Map();
  typedAt = -Infinity;
  warned = '';
  warning = document.createElement('p');

  /**
   * @param {HTMLTextAreaElement} editor
   * @param {() => void} onEdit is called when the student has changed the text, in this tab or another
   */
  constructor(editor, onEdit = () => {}) {
    this.editor = editor;
    this.onEdit = onEdit;
    this.warning.className = 'warning';
    this.warning.setAttribute('role', 'alert');
    editor.addEventListener('input', () => this.save());
    editor.addEventListener('blur', () => { this.typedAt = -Infinity; });
    window.addEventListener('storage', () => this.catchUp());
    // A page misses storage events while it's in the back/forward cache, so it also checks when the student returns.
    document.addEventListener('visibilitychange', () => this.visit());
    editor.addEventListener('focus', () => this.visit());
  }

  /** Is called when the student is at this tab. Whatever it shows then counts as its own, even if another tab wrote it. */
  visit() {
    this.catchUp();
    this.work = this.known ?? '';
  }

  /** Whether another tab has saved a text since this one stopped following. */
  get isOutdated() {
    const own = this.unsaved.get(this.key), stored = read(this.key);
    return !!own && !!stored && stored !== own.base && stored !== own.text;
  }

  /**
   * Shows the student's text for a key, or the starter text if there is none.
   * @param {string} key
   * @param {string} starter
   */
  open(key, starter) {
    this.key = key;
    this.known = read(key);
    this.work = this.known ?? '';
    this.editor.value = (this.unsaved.get(key)?.text ?? this.known) || starter;
    this.updateWarning();
  }

  /** @param {string} text from a link. It isn't stored until the student edits it. */
  showShared(text) {
    const hidesWork = ![text, this.editor.defaultValue].includes(this.editor.value);
    this.editor.value = text;
    this.unsaved.set(this.key, { text, base: this.known, warning: hidesWork ? WARNINGS.shared : '' });
    this.updateWarning();
  }

  save() {
    const { key, editor: { value: text } } = this, own = this.unsaved.get(key);
    this.typedAt = performance.now();
    this.work = text;
    if (own && this.isOutdated) own.text = text;
    else if (write(key, text)) this.unsaved.delete(key);
    else this.unsaved.set(key, { text, base: read(key), warning: WARNINGS.refused });
    this.known = read(key);
    this.updateWarning();
    this.onEdit();
  }

  /** Discards this tab's text, but not a newer one from another tab. */
  forget() {
    if (this.isOutdated) {
      this.unsaved.set(this.key, { text: '', base: null });
      return;
    }
    write(this.key, null);
    this.unsaved.delete(this.key);
  }

  /** Shows the text that another tab has stored in the meantime, unless that would lose the student's work in this one. */
  catchUp() {
    const { key, editor } = this, stored = read(key), isTyping = performance.now() - this.typedAt < TYPING;
    const before = editor.value;
    if (stored !== this.known && !this.unsaved.has(key)) {
      const losesWork = stored === null || !isTyping && !hasLinesOf(stored, this.work);
      if (losesWork && this.known) this.unsaved.set(key, { text: editor.value, base: null });
      else if (stored && !isTyping) editor.value = this.known = stored;
    }
    this.updateWarning();
    if (editor.value !== before) this.onEdit();
  }

  updateWarning() {
    const sentence = this.isOutdated ? WARNINGS.outdated : [...this.unsaved.values()].find(own => own.warning)?.warning ?? '';
    if (this.warned === sentence) return;
    this.warned = this.warning.textContent = sentence;
    if (sentence) this.editor.before(this.warning);
    else this.warning.remove();
    this.warning.scrollIntoView({ block: 'nearest' });
  }
}
