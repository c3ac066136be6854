// Draws the messages that are on their way. Each is a button, with which the viewer can lose it or hold it back.
import { $, make, setText } from './page/dom.js';

const GAP = 26; // units between two messages at the same height

export const describe = ({ from, to, what }) => `${from} sends ${to} ${what}`;

export class Flights {
  constructor(page) {
    this.page = page;
    this.buttons = new Map(); // by the ID of the message
    $('#message').ontoggle = event => page.freeze(event.newState === 'open');
    for (const button of $('#message').querySelectorAll('[data-action]')) {
      button.onclick = () => {
        page.stream.send({ kind: button.dataset.action, message: this.chosen.id, about: describe(this.chosen) });
        $('#message').hidePopover();
      };
    }
  }

  render() {
    const { page } = this, { rows, pen, view } = page.diagram, { messages, time } = page.stream.state, places = [], shown = new Set();
    const isShown = m => page.mode === 'live' && (page.showsMessages || m.state === 'held') && rows.has(m.from) && rows.has(m.to);
    for (const message of messages.filter(isShown)) {
      const { id, state, at, due, sent, latency, routine } = message, [from, to] = [message.from, message.to].map(name => rows.get(name).line);
      const share = Math.min(.9, Math.max(.1, 1 - (due - (state === 'held' ? at : time)) / latency)), y = from + (to - from) * share;
      let x = view.right;
      while (places.some(place => place.x === x && Math.abs(place.y - y) < GAP)) x -= GAP;
      const hasRoom = x === view.right && !routine;
      places.push({ x, y });
      // The line ends at the message, and its dotted part shows the rest of the way.
      const style = { colour: routine ? view.theme.faint : view.theme.ink, width: routine ? 1.5 : 2.5 };
      pen.line(Math.max(view.left, Math.min(x - 30, page.diagram.x(page.history.scale.position(sent)))), from, x, y, style);
      pen.line(x, y, x + 14, to, { ...style, dash: [3, 5] });
      const button = this.buttons.get(id) ?? this.add(id);
      button.message = message;
      button.className = `message ${state}${routine ? ' routine' : ''}${hasRoom ? ' labelled' : ''}`;
      button.setAttribute('aria-label', button.title = describe(message) + (state === 'held' ? ', held back' : ''));
      setText(button.firstChild, message.what);
      button.dataset.sign = state === 'held' ? '‖' : to > from ? '↓' : '↑';
      Object.assign(button.style, { left: x * view.unit + 'px', top: y * view.unit + 'px' });
      shown.add(id);
    }
    for (const [id, button] of this.buttons) {
      if (shown.has(id)) continue;
      button.remove();
      this.buttons.delete(id);
    }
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
    setText($('#message p'), message.tcp
      ? 'It travels on a TCP connection. If it gets lost, TCP sends it again after 200 ms. Later messages on this connection wait behind it.'
      : 'It travels in a UDP packet. If it gets lost, the sender does not notice this.');
    $('[data-action=hold]').hidden = isHeld;
    $('[data-action=release]').hidden = !isHeld;
    $('#message').showPopover();
  }
}
