// Keeps an editor's text in the browser's storage, and in step with the other tabs that edit it.

const TYPING = 2000; // milliseconds after a keystroke in which another tab can't replace the text
const UNSAVED = 'This browser can’t save your work. Copy it somewhere else before you reload or leave this page.';
const REPLACES = 'This text came with the link. If you edit it, it replaces the one that you saved.';

/** @type {(key: string) => string | null} */
function read(key) {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // storage is blocked
  }
}

/** @type {(key: string, text: string) => boolean} Stores a text, or removes an empty one. Reports whether that worked. */
function write(key, text) {
  try {
    if (text) localStorage.setItem(key, text);
    else localStorage.removeItem(key);
    return true;
  } catch {
    return false; // storage is blocked or full
  }
}

export class Draft {
  key = '';
  /** @type {string | null} what the storage held when this tab last read or wrote it */
  known = null;
  /** @type {Map<string, string>} by key: the texts that the storage has refused */
  unsaved = new Map();
  typedAt = -Infinity;
  warned = '';
  warning = document.createElement('p');

  /** @param {HTMLTextAreaElement} editor */
  constructor(editor) {
    this.editor = editor;
    this.warning.className = 'warning';
    this.warning.setAttribute('role', 'alert');
    editor.addEventListener('input', () => {
      this.typedAt = performance.now();
      this.save(editor.value);
    });
    editor.addEventListener('blur', () => { this.typedAt = -Infinity; });
    // A page misses storage events while it's in the back/forward cache, so it also checks when the student returns.
    addEventListener('storage', () => this.catchUp());
    document.addEventListener('visibilitychange', () => this.catchUp());
    editor.addEventListener('focus', () => this.catchUp());
  }

  /**
   * Shows the student's text for a key, or the starter text if there is none.
   * @param {string} key
   * @param {string} starter
   */
  open(key, starter) {
    this.key = key;
    this.known = read(key);
    this.editor.value = (this.unsaved.get(key) ?? this.known) || starter;
  }

  /** @param {string} text from a link. It isn't stored until the student edits it. */
  showShared(text) {
    this.editor.value = text;
    if (this.known && this.known !== text) this.warn(REPLACES);
  }

  /** @param {string} text to keep for the open key, or '' to forget the student's text */
  save(text) {
    if (write(this.key, text) || !text) this.unsaved.delete(this.key);
    else this.unsaved.set(this.key, text);
    this.known = read(this.key);
    if (this.unsaved.has(this.key)) this.warn(UNSAVED);
    else if (text && !this.unsaved.size) this.warn('');
  }

  /** Shows the text that another tab has stored since. If that tab has only removed it, this editor may hold the last copy. */
  catchUp() {
    const stored = read(this.key), isTyping = performance.now() - this.typedAt < TYPING;
    if (!stored || stored === this.known || isTyping || this.unsaved.has(this.key)) return;
    this.editor.value = this.known = stored;
    if (!this.unsaved.size) this.warn('');
  }

  /** @param {string} sentence to show below the editor, or '' for none */
  warn(sentence) {
    if (this.warned === sentence) return;
    this.warned = this.warning.textContent = sentence;
    if (sentence) this.editor.after(this.warning);
    else this.warning.remove();
  }
}
