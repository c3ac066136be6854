// Draws the messages that are on their way. Each is a button, with which the viewer can lose it or hold it back.
import { placeLabels } from './flightlabels.js';
import { $, make, makeVerbatim, setText } from './page/dom.js';
import { describeRPC, formatRPC } from './rpc.js';

const GAP = 26, SMALL_GAP = 36; // the least distance between two messages, in units, which are smaller on a phone

const times = ({ ids }) => ids.length > 1 ? ` (${ids.length} copies)` : '';
const describe = message => `${message.from} sends ${message.to} ${message.what}${times(message)}`;

/** Returns one message for all copies of a packet on the same way. It has the IDs of the copies. */
function groupCopies(messages) {
  const groups = new Map();
  for (const m of messages) {
    const key = m.dots && !m.tcp ? JSON.stringify([m.from, m.to, m.dots, m.state]) : m.id;
    if (!groups.has(key)) groups.set(key, { ...m, ids: [] });
    groups.get(key).ids.push(m.id);
  }
  return [...groups.values()];
}

/** Lists the Raft messages in a write to a stream. */
function showRPCs({ parts = [], from, to }) {
  const list = $('#message .rpcs');
  list.replaceChildren();
  for (const part of parts.map(part => ({ ...part, from, to })).filter(describeRPC)) {
    setText(makeVerbatim('pre', '', list), formatRPC(part));
    setText(make('div', '', list), describeRPC(part).meaning);
  }
}

export class InFlight {
  constructor(page) {
    this.page = page;
    this.buttons = new Map(); // by the ID of the message
    $('#message').ontoggle = event => page.freeze(event.newState === 'open');
    for (const button of $('#message').querySelectorAll('[data-action]')) {
      button.onclick = () => {
        page.stream.send({ kind: button.dataset.action, messages: this.chosen.ids, about: describe(this.chosen) });
        $('#message').hidePopover();
      };
    }
  }

  render() {
    const { page } = this, { rows, pen, view } = page.diagram, { messages, time } = page.stream.state, x = view.right;
    const isShown = m => page.mode === 'live' && (page.showsMessages || m.state === 'held') && rows.has(m.from) && rows.has(m.to);
    const shown = groupCopies(messages.filter(isShown)).map(message => {
      const { state, at, due, latency } = message, [from, to] = [message.from, message.to].map(name => rows.get(name).line);
      const share = Math.min(.9, Math.max(.1, 1 - (due - (state === 'held' ? at : time)) / latency));
      return { message, from, to, y: from + (to - from) * share };
    }).sort((a, b) => a.y - b.y);
    const gap = Math.min(view.small ? SMALL_GAP : GAP, (view.bottom - GAP) / shown.length);
    let above = -Infinity;
    shown.forEach(({ message, from, to, y: wanted }, i) => {
      const { id, state, sent, routine } = message, y = above = Math.min(Math.max(wanted, above + gap), view.bottom - (shown.length - i) * gap);
      if (!routine) page.history.scale.mark(sent); // so that the picture has room for the way of the message
      // The line ends at the message, and its dotted part shows the rest of the way.
      const style = { colour: routine ? view.theme.faint : view.theme.ink, width: routine ? 1.5 : 2.5 };
      pen.line(Math.max(view.left, page.diagram.x(page.history.scale.position(sent))), from, x, y, style);
      pen.line(x, y, x + 18, to, { ...style, dash: [3, 5] });
      const button = this.buttons.get(id) ?? this.add(id);
      Object.assign(button, { message, y, className: `message ${state}${routine ? ' routine' : ''}`, title: describe(message) });
      setText(button.firstChild, `${state === 'held' ? 'held back: ' : ''}${message.what} → ${message.to}`);
      button.dataset.sign = state === 'held' ? '‖' : to > from ? '↓' : '↑';
      Object.assign(button.style, { left: x * view.unit + 'px', top: y * view.unit + 'px' });
    });
    for (const [id, button] of this.buttons) {
      if (shown.some(({ message }) => message.id === id)) continue;
      button.remove();
      this.buttons.delete(id);
    }
    placeLabels([...this.buttons.values()], page.diagram);
  }

  add(id) {
    const button = make('button', '', $('#stage'));
    make('span', '', button);
    button.onpointerdown = () => this.page.freeze(true); // otherwise the message could arrive before the click ends
    button.onpointerleave = () => this.page.freeze($('#message').matches(':popover-open'));
    button.onclick = () => this.choose(button.message);
    this.buttons.set(id, button);
    return button;
  }

  choose(message) {
    const isHeld = message.state === 'held';
    this.chosen = message;
    setText($('#message b'), describe(message) + '.');
    showRPCs(message);
    setText($('#message p'), message.tcp
      ? 'It travels over TCP. If it gets lost, TCP resends it after 200 ms, and later messages on the connection wait behind it.'
      : 'It travels in a UDP packet. If it gets lost, the sender won’t notice.');
    $('[data-action=hold]').hidden = isHeld;
    $('[data-action=release]').hidden = !isHeld;
    $('#message').showPopover();
  }
}
