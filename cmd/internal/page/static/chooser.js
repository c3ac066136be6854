// The list from which the viewer chooses the subject of the picture. After a choice, the page draws all its events again.
import { $, make } from './dom.js';
import { CHOICES, choiceOf } from './subjects/index.js';

const narrow = matchMedia('(max-width: 759px)');

export class Chooser {
  /** @type {HTMLSelectElement} */
  list = $('#subject');
  shown = '';

  /** @param {Record<string, any>} page */
  constructor(page) {
    this.page = page;
    for (const { label, subject } of CHOICES) Object.assign(make('option', '', this.list), { textContent: label, value: subject });
    this.list.onchange = () => this.choose(this.list.value);
    // The list stands beside the buttons, but a phone has room for it only above the cards.
    const place = () => $(narrow.matches ? '#stage' : '#served div').prepend(this.list);
    narrow.addEventListener('change', place);
    place();
  }

  /** @param {string} name of a subject. That of the present lesson gives the choice back to the lesson. */
  choose(name) {
    const { page } = this, { history } = page, choice = choiceOf(name);
    history.choice = history.lastSlide && choiceOf(history.lastSlide.subject) === choice ? null : choice;
    page.stream.wantDetails?.(!!history.choice?.needsDetails);
    history.detailsSince = history.lastSlide?.subject ? 0 : page.stream.detailsSince ?? 0;
    page.redraw();
  }

  /** Also tells cards.css the subject. */
  render() {
    const { nodes, subject } = this.page.history, ledger = [...nodes.values()].some(node => node.now.group) ? 'raft' : 'crdt';
    const key = subject.name + ledger;
    if (this.shown === key) return;
    this.shown = key;
    CHOICES.forEach((choice, i) => {
      const isOff = (choice.ledger ?? ledger) !== ledger;
      Object.assign(this.list.children[i], { hidden: isOff, disabled: isOff });
    });
    this.list.value = choiceOf(subject.name).subject;
    document.body.dataset.subject = subject.name;
    document.body.classList.toggle('lotless', !subject.showsLots);
  }
}
