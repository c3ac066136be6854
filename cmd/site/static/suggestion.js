// Greets the visitor of free play, and shows one thing to try next. advice.js chooses it.
import { OTHER, advise } from './advice.js';
import { $, setText } from './page/dom.js';

export class Suggestion {
  hasCompared = !!history.state?.hasCompared;

  constructor(page) {
    this.page = page;
    this.ledger = page.stream.scenario.setup.ledger === 'raft' ? 'raft' : 'crdt'; // all runs of a page have the same one
    const { name, address } = OTHER[this.ledger];
    for (const words of document.querySelectorAll('[data-ledger]')) words.hidden = words.dataset.ledger !== this.ledger;
    $(`#play${this.ledger}`).setAttribute('aria-current', 'page');
    Object.assign($('#switch'), { href: address, textContent: `Play under ${name}` });
    setText($('#compare'), `Compare with ${name}`);
    $('#headline').append($('#greeting'));
    $('#note').after($('#suggestion'));
    $('#suggestion .primary').onclick = ({ detail }) => { if (detail < 2) this.follow(this.advice); }; // a double click counts once
    $('#comparison').addEventListener('toggle', () => {
      this.hasCompared = page.isDirty = true;
      history.replaceState({ ...history.state, hasCompared: true }, '');
    });
  }

  follow({ compares, startsAgain, address, speed = 1, node, line }) {
    if (compares) return $('#comparison').showPopover();
    if (startsAgain) return this.page.startAgain();
    if (address) return location.assign(address);
    this.page.changeSpeed(speed);
    this.page.prompt.run(node, line);
  }

  render() {
    const { history, stream, mode, followed } = this.page, { inputs } = stream.state;
    document.body.classList.toggle('untouched', !inputs.length && mode === 'live' && !followed);
    $('#opening').hidden = stream.scenario.setup.vehicles?.join() !== 'TAXI,VAN'; // old links have another setup
    if (stream.isOpening) return;
    this.advice = advise(history, inputs, this.hasCompared, stream.scenario.setup);
    setText($('#suggestion p'), this.advice.text);
    setText($('#suggestion .primary'), this.advice.label);
    $('#switch').hidden = inputs.length > 0;
    $('#compare').hidden = !inputs.length || !!this.advice.compares;
  }
}
