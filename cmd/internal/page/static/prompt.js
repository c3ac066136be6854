// The prompt runs commands at a node. It also shows the last command of any user at any node, with its answer.
import { $, isolatePlates, make, makeVerbatim, onSubmit, setText } from './dom.js';

const LETTER = 10.7; // units; the width of a letter in the prompt
const FRAME = 27; // letters; the width of the spaces around an answer, of the word "error", and of the button that shows all
const LINE_BREAK = /[\r\n]/;
const SESSION_PLAYS = 'The session plays its own steps, so these lines were not sent as your commands';

export class Prompt {
  constructor(page) {
    this.page = page;
    this.lines = []; // the commands of this page, typed or by a button, for the arrow keys
    this.browsed = 0; // the index of the line that the arrow keys have reached
    this.own = null; // the latest command of this page, until the stream has an event about this or a later command
    this.answered = null; // the latest command of this page with an answer, until the stream has an event about it
    this.input = $('#line');
    this.input.onkeydown = event => this.browse(event);
    this.input.onpaste = event => this.paste(event);
    onSubmit($('#prompt'), () => {
      const line = this.input.value.trim();
      this.input.value = '';
      if (line) this.run(page.controls.speaker, line, { isTyped: true });
    });
    $('#answer button').onclick = () => $('#answer').hidePopover();
  }

  /**
   * Runs several pasted lines in turn, which the field would join into one. Like a script, they stop at the first failure. They
   * also stop at a session's next step, or the session would repeat the rest.
   */
  async paste(event) {
    const { value, selectionStart, selectionEnd } = this.input, pasted = event.clipboardData.getData('text/plain');
    if (!LINE_BREAK.test(pasted.trim())) return;
    event.preventDefault();
    this.input.value = '';
    const text = value.slice(0, selectionStart) + pasted + value.slice(selectionEnd);
    const lines = text.split(LINE_BREAK).map(line => line.trim()).filter(line => line && !line.startsWith('#'));
    const earlier = [];
    while (lines.length) {
      const line = lines.shift();
      const command = await this.run(this.page.controls.speaker, line, { isTyped: true, earlier: [...earlier] });
      earlier.push(command);
      if (command?.ok || !lines.length) continue;
      const why = command ? `error: ${command.answer.trim()}\n\nThese lines were not run` : SESSION_PLAYS;
      const title = `The paste stopped at: ${line}`;
      return this.open({ line, title, answer: `${why}:\n${lines.join('\n')}`, isProse: true });
    }
  }

  /** Returns the command with its reply, or nothing if the session has played it. earlier has the commands pasted before it. */
  async run(node, line, { isTyped = false, earlier = [] } = {}) {
    if (this.lines.at(-1) !== line) this.lines.push(line);
    this.browsed = this.lines.length;
    $('#answer').hidePopover();
    this.page.goLive();
    this.page.follow(null);
    if (isTyped && this.page.show.awaits(node, line)) return this.page.show.play(''); // or the session would repeat the command
    const own = this.own = { node, line, earlier, isPending: true, heard: [] }; // heard: the events that come before the reply
    const reply = await this.page.stream.command(node, line);
    Object.assign(own, reply, { isPending: false }); // the reply names the node that has run the line, which a prefix may choose
    if (reply.node && !reply.line) { // "gary>" alone moves the prompt, as in a terminal
      own.line = '';
      if (reply.ok) this.page.controls.select(reply.node);
    }
    if (!own.heard.some(event => isAbout(own, event))) this.answered = own;
    this.page.isDirty = true;
    if (isTyped && reply.ok && own.line !== 'verdict' && countLines(reply.answer) > 1) this.open(own);
    return own;
  }

  /** Takes a command event. The event has only the beginning of a long answer, but this page knows its own answers. */
  hear(event) {
    event.answer ??= ''; // the server leaves out an empty answer, and the one of the command ui, which has the key
    if (isAbout(this.answered, event)) {
      event.answer = this.answered.answer;
      this.answered = null;
    } else this.own?.heard.push(event);
    const isLate = this.own?.earlier.some(command => isAbout(command, event)); // the stream lags behind the replies
    if (this.own && !this.own.isPending && !isLate) this.own = null;
  }

  /** The last command that began before the moment that the page shows. */
  get last() {
    const { history, mode, position } = this.page;
    if (mode === 'live') return this.own ?? history.commands.at(-1);
    const last = history.commands.findLast(command => history.scale.position(command.sent ?? command.at) <= position);
    return last && { ...last, isPending: last.x > position };
  }

  render() {
    const { last } = this, box = $('#last'), { width, small } = this.page.area ?? { small: true };
    const key = last && JSON.stringify([last.node, last.line, last.answer, last.ok, last.isPending, width]);
    setText($('#node'), this.page.controls.speaker + '>');
    if (this.shown === key) return;
    this.shown = key;
    box.replaceChildren();
    if (!last) return;
    makeVerbatim('span', '', box).textContent = last.node + '> ';
    makeVerbatim('b', '', box).textContent = isolatePlates(last.line);
    if (last.isPending) return;
    const lines = countLines(last.answer);
    // An answer of several lines that begins with a space is a table. Its first line alone would say little.
    const first = lines > 1 && last.answer.startsWith(' ') ? '' : last.answer.trim().split('\n')[0].replace(/\s{2,}/g, '  ');
    const room = small ? Infinity : width / LETTER - FRAME - last.node.length - last.line.length; // in a small window, the text gets more lines
    if (lines > 1 || first.length > room) {
      const all = make('button', 'all', box);
      all.type = 'button'; // Enter in the prompt must not press this button
      all.textContent = lines > 1 ? `Read ${lines} lines` : 'Read all';
      all.onclick = () => this.open(last);
    }
    makeVerbatim('span', last.ok ? 'ok' : 'no', box).textContent = (last.ok ? '' : 'error: ') + isolatePlates(firstClauses(first, room));
  }

  /** Opens a panel with the whole answer. */
  open({ node, line, answer, title = `${node}> ${line}`, isProse = countLines(answer) === 1 }) {
    $('#answer b').translate = !line;
    setText($('#answer b'), isolatePlates(title));
    setText($('#answer pre'), isolatePlates(answer.replace(/\s+$/, '')));
    $('#answer pre').classList.toggle('sentence', isProse);
    $('#answer').showPopover();
  }

  /** Goes back and forth through the earlier lines. Escape leaves the prompt, so that the keys of the page work again. */
  browse(event) {
    if (event.key === 'Escape' && !document.querySelector(':popover-open')) this.input.blur();
    const step = { ArrowUp: -1, ArrowDown: 1 }[event.key], next = this.browsed + step;
    if (!step || next < 0 || next > this.lines.length) return;
    event.preventDefault();
    if (this.browsed === this.lines.length) this.draft = this.input.value;
    this.browsed = next;
    this.input.value = this.lines[next] ?? this.draft;
  }
}

const isAbout = (command, event) => command?.node === event.node && command.line === event.line;

const countLines = text => text.trim().split('\n').length;

/** Returns as many clauses from the beginning of a text as fit into a number of letters, but at least one. */
function firstClauses(text, room) {
  if (text.length <= room) return text;
  const ends = [...text.matchAll(/[,;:] /g)].map(match => match.index);
  return text.slice(0, ends.findLast(end => end <= room) ?? ends[0]);
}
