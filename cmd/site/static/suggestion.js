// Greets the visitor of free play, and shows one thing to try next. advice.js chooses it.
import { advise } from './advice.js';
import { $, setText } from './page/dom.js';

export class Suggestion {
  hasCompared = !!history.state?.hasCompared;

  constructor(page) {
    this.page = page;
    $('#headline').append($('#greeting'));
    $('#note').after($('#suggestion'));
    $('#suggestion .primary').onclick = () => this.follow(this.advice);
    $('#comparison').addEventListener('toggle', () => {
      this.hasCompared = page.isDirty = true;
      history.replaceState({ ...history.state, hasCompared: true }, '');
    });
  }

  follow({ compares, address, speed = 1, node, line }) {
    if (compares) return $('#comparison').showPopover();
    if (address) return location.assign(address);
    this.page.changeSpeed(speed);
    this.page.prompt.run(node, line);
  }

  render() {
    const { history, stream, mode, followed } = this.page, { inputs } = stream.state;
    document.body.classList.toggle('untouched', !inputs.length && mode === 'live' && !followed);
    if (stream.isOpening) return;
    this.advice = advise(history, inputs, this.hasCompared);
    setText($('#suggestion p'), this.advice.text);
    setText($('#suggestion .primary'), this.advice.label);
    $('#compare').hidden = !inputs.length || !!this.advice.compares;
  }
}
