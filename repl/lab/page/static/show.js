// The show: parking demo plays a session, and this panel explains each step before it is played. PageDown or the button
// plays the step, so that a presenter needs no terminal.
import { $, make, setText } from './dom.js';

const MOST_SLIDES = 1000;

export class Show {
  constructor(page) {
    this.page = page;
    this.slides = []; // in the order of their times
    this.played = null; // the slide on which a viewer of this page has gone on
    this.hasWaited = false; // whether the session has ever waited for its viewers; otherwise it plays by itself
    this.hasMore = false; // whether a part of the text is below the edge of the panel, and the viewers have not read it
    this.read = ''; // the last text that the viewers have read to its end
    $('#show').onsubmit = event => {
      event.preventDefault();
      this.goOn();
    };
    $('#show .explanation').onscroll = () => this.measure();
    addEventListener('keydown', event => {
      if (!this.slides.length || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.key === 'PageDown') event.repeat || this.goOn(); // a key that is held down plays one step
      else if (event.key === 'PageUp') this.goBack();
      else return;
      event.preventDefault();
    });
  }

  /** Takes an event, which can have a slide. */
  hear({ slide, at }) {
    if (!slide) return;
    this.slides.push({ ...slide, at });
    this.hasWaited ||= slide.waits;
    if (this.slides.length > MOST_SLIDES) this.slides.shift();
  }

  /** The slide of the moment that the page shows. In live mode, this is the latest one. */
  get slide() {
    const { history, mode, position } = this.page;
    return mode === 'live' ? this.slides.at(-1) : this.slides.findLast(slide => history.scale.position(slide.at) <= position) ?? this.slides[0];
  }

  get canPlay() { return this.page.mode === 'live' && this.slide.waits && this.slide !== this.played; }

  /** Whether the slide asks for a prediction. */
  get isAsking() {
    const { waits, question, command, section } = this.slide;
    return this.page.mode === 'live' && waits && !!question && !command && !section;
  }

  /** Finds out whether the viewers still have to read a part of the text that is below the edge of the panel. */
  measure() {
    const { scrollHeight, clientHeight, scrollTop } = $('#show .explanation'), { question, result, text, outcome } = this.slide;
    const all = [question, result, text, outcome].join(), goesOn = scrollHeight - clientHeight - scrollTop > 5;
    if (!goesOn) this.read = all;
    this.hasMore = goesOn && this.read !== all;
    this.renderButton();
  }

  /** Shows the rest of a long text, returns to the present, or plays the next step. */
  goOn() {
    const text = $('#show .explanation');
    this.measure();
    for (const panel of document.querySelectorAll(':popover-open')) panel.hidePopover();
    if (this.hasMore && !$('#show input').value.trim()) text.scrollBy(0, text.clientHeight * .8);
    else if (this.page.mode !== 'live') this.move(1);
    else if (this.canPlay) this.play();
  }

  async play() {
    const input = $('#show input'), slide = this.played = this.slide;
    this.page.isDirty = true;
    const text = input.value.trim();
    input.value = '';
    await this.page.stream.next(slide.number, text).catch(() => { this.played = null; });
  }

  goBack() { this.move(-1); }

  /** Goes to the previous or the next moment at which the session waited for its viewers, or to the present. */
  move(direction) {
    const { history, position } = this.page, earlier = this.slides.slice(0, -1); // the present shows the last one
    const pauses = earlier.filter(slide => slide.waits).map(slide => history.scale.position(slide.at));
    const next = direction < 0 ? pauses.findLast(x => x < position - 1) : pauses.find(x => x > position + 1);
    if (next !== undefined) this.page.go(next);
    else if (direction > 0) this.page.goLive();
  }

  /** The headline before the first step, in two parts. */
  get beginning() { return this.slide && [this.slide.session || 'The session begins.', this.slide.waits ? 'PageDown or the button “Next” plays each step.' : '']; }

  render() {
    const { slide } = this, box = $('#show'), text = $('#show .explanation');
    box.hidden = !slide;
    document.body.classList.toggle('opening', !!slide && !this.page.history.nodes.size);
    if (!slide) return;
    this.renderButton();
    if (this.shown === slide) return;
    this.shown = slide;
    const { isAsking } = this, { step, steps, failures, prediction, outcome, section } = slide;
    for (const part of ['question', 'result', 'text']) renderText($('#show .' + part), slide[part] ?? '');
    setText($('#show .prediction'), prediction ? `You predicted: ${prediction}` : '');
    setText($('#show .outcome'), outcome ?? '');
    renderStep($('#show .last'), slide.last);
    renderStep($('#show .next'), slide);
    $('#show .next').classList.toggle('section', !!section);
    if (section) setText($('#show .next'), `Next part: ${section}`);
    const progress = outcome || !step ? '' : `Step ${step} of ${steps}` + (failures ? `, ${failures} failed` : '');
    setText($('#show .progress'), outcome && failures ? `${failures} of ${steps} steps failed` : progress);
    if (!isAsking && this.page.mode === 'live') $('#show input').value = ''; // another viewer has answered
    if (isAsking && !document.activeElement.matches('input')) $('#show input').focus({ preventScroll: true });
    text.classList.toggle('answered', !isAsking);
    text.scrollTop = 0;
    this.measure();
  }

  renderButton() {
    const button = $('#show button'), { hasMore, isAsking } = this, { outcome, section } = this.slide, isLive = this.page.mode === 'live';
    setText(button, hasMore ? 'More' : isAsking ? 'Predict' : isLive ? 'Next' : 'Forward');
    button.hidden = !hasMore && (!this.hasWaited || isLive && !!outcome && !section);
    button.disabled = isLive && !this.canPlay && !hasMore;
    $('#show input').hidden = !isAsking;
  }
}

/** Shows HTML that the server has made from Markdown. It has no scripts. */
function renderText(element, html) {
  if (element.source === html) return;
  element.source = element.innerHTML = html;
  for (const link of element.querySelectorAll('a')) link.target = '_blank';
}

/** Shows a step as a line at a prompt, with its answer. */
function renderStep(element, step) {
  element.replaceChildren();
  if (!step?.command) return;
  make('span', '', element).textContent = step.node ? step.node + '> ' : '';
  const command = make('b', '', element);
  for (const word of step.command.split(' ')) {
    make('span', '', command).textContent = word;
    command.append(' ');
  }
  const answer = step.answer?.trimEnd();
  if (step.failure) make('pre', 'failure', element).textContent = step.failure; // it contains the answer
  else if (answer) make('pre', answer.includes('\n') ? '' : 'sentence', element).textContent = answer;
}
