// Keeps an editor's text in the browser's storage, and in step with the other tabs that edit it.
//
// Tabs normally take turns editing one text, so each shows the newest version. A text forks if it came with a link, or if another
// tab has started again. Neither version may then replace the other, so the fork is saved only if nothing else is.

const TYPING = 2000; // milliseconds after a keystroke in which another tab can't replace the text
const REFUSED = 'This browser can’t save your work. Copy it somewhere else before you reload, go back or leave this page.';
const CONFLICT = 'This text isn’t being saved, because it would replace other work of yours. Copy it if you want to keep it.';

/** @type {(key: string) => string | null} */
function read(key) {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // storage is blocked
  }
}

/** @type {(key: string, text: string | null) => boolean} Stores a text, or removes it if it's null. Reports whether that worked. */
function write(key, text) {
  try {
    if (text === null) localStorage.removeItem(key);
    else localStorage.setItem(key, text);
    return true;
  } catch {
    return false; // storage is blocked or full
  }
}

export class Draft {
  key = '';
  /** @type {string | null} what the storage held when this tab last read or wrote it */
  known = null;
  /** @type {Map<string, {text: string, isFork: boolean}>} by key: the texts that only this tab has */
  unsaved = new Map();
  typedAt = -Infinity;
  warned = '';
  warning = document.createElement('p');

  /** @param {HTMLTextAreaElement} editor */
  constructor(editor) {
    this.editor = editor;
    this.warning.className = 'warning';
    this.warning.setAttribute('role', 'alert');
    editor.addEventListener('input', () => this.save());
    editor.addEventListener('blur', () => { this.typedAt = -Infinity; });
    // A page misses storage events while it's in the back/forward cache, so it also checks when the student returns.
    addEventListener('storage', () => this.catchUp());
    document.addEventListener('visibilitychange', () => this.catchUp());
    editor.addEventListener('focus', () => this.catchUp());
  }

  /** Whether saving the text would destroy an unrelated one. */
  get isInConflict() {
    const { text, isFork } = this.unsaved.get(this.key) ?? {}, stored = read(this.key);
    return !!isFork && !!stored && stored !== text;
  }

  /**
   * Shows the student's text for a key, or the starter text if there is none.
   * @param {string} key
   * @param {string} starter
   */
  open(key, starter) {
    this.key = key;
    this.known = read(key);
    this.editor.value = (this.unsaved.get(key)?.text ?? this.known) || starter;
    this.updateWarning();
  }

  /** @param {string} text to show in place of the student's own, such as the session in a link */
  fork(text) {
    if (this.editor.value !== text) this.editor.value = text;
    this.unsaved.set(this.key, { text, isFork: true });
    this.updateWarning();
  }

  save() {
    const text = this.editor.value, isFork = this.isInConflict;
    this.typedAt = performance.now();
    if (!isFork && write(this.key, text)) this.unsaved.delete(this.key);
    else this.unsaved.set(this.key, { text, isFork });
    this.known = read(this.key);
    this.updateWarning();
  }

  /** Discards the text in the editor. */
  forget() {
    if (!this.isInConflict) write(this.key, null);
    this.unsaved.delete(this.key);
  }

  /** Shows the text that another tab has stored in the meantime. */
  catchUp() {
    const stored = read(this.key), isTyping = performance.now() - this.typedAt < TYPING;
    if (this.unsaved.has(this.key)) this.updateWarning();
    else if (stored === null && this.known) this.fork(this.editor.value); // this may be the last copy
    else if (stored && stored !== this.known && !isTyping) this.editor.value = this.known = stored;
  }

  updateWarning() {
    const isRefused = [...this.unsaved.values()].some(({ isFork }) => !isFork);
    const sentence = this.isInConflict ? CONFLICT : isRefused ? REFUSED : '';
    if (this.warned === sentence) return;
    this.warned = this.warning.textContent = sentence;
    if (sentence) this.editor.after(this.warning);
    else this.warning.remove();
  }
}
