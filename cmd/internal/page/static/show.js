// The panel of a lesson or a talk. It explains each step before it is played. PageDown or the button goes on, so that a
// presenter needs no terminal.
import { $, onSubmit, setText } from './dom.js';
import { shortcutOf } from './keyboard.js';
import { findMoment } from './moments.js';
import { isSameStep } from './samestep.js';
import { renderComing, renderPlayed } from './showsteps.js';

const MOST_SLIDES = 1000;

export class Show {
  constructor(page) {
    this.page = page;
    this.slides = []; // each version of each slide, in the order of their times
    this.played = null; // the slide on which a viewer of this page has gone on
    this.earlier = null; // the slide to which the viewer has gone back, and the position of its picture
    this.rewound = null; // the slide whose moment the page has shown; the viewer is then free to leave that moment
    this.hasJumped = false; // whether the button that goes on takes the focus, as soon as the panel shows it
    this.hasMore = false; // whether a part of the slide is below the edge of the panel
    onSubmit($('#show'), button => {
      if (button?.value) this.play(button.value); // a choice
      else this.goOn();
    });
    $('#show .back').onclick = () => this.move(-1);
    $('#headings div').onclick = ({ target }) => {
      if (!target.value) return;
      $('#headings').hidePopover();
      this.hasJumped = true;
      this.jump(Number(target.value));
    };
    $('#show .explanation').onscroll = () => this.renderButtons();
    $('#unfold').onclick = () => {
      this.unfold(!document.body.classList.contains('unfolded'));
      $('#actions').scrollIntoView({ block: 'nearest' }); // on a phone, they unfold below the first screen
    };
    $('#line').addEventListener('input', () => this.unfold(true)); // the answer needs room
    new ResizeObserver(() => this.fit()).observe($('#show .explanation'));
    addEventListener('keydown', event => this.press(event));
  }

  press(event) {
    if (!this.slides.length || !shortcutOf(event)) return;
    const isChoice = /^[1-9]$/.test(event.key) && this.isAsking && !event.target.matches('input, textarea');
    if (event.key === 'PageDown') event.repeat || this.goOn(); // a key that is held down plays one step
    else if (event.key === 'PageUp') this.move(-1);
    else if (isChoice && event.key <= $('#show .choices').children.length) this.play(event.key);
    else return;
    event.preventDefault();
  }

  /** Takes an event, which can have a slide. */
  hear({ slide, at }) {
    if (!slide) return;
    if (this.isAtMoment) this.page.goLive();
    this.slides.push({ ...slide, at });
    if (this.slides.length > MOST_SLIDES) this.slides.shift();
  }

  /** The slide of the moment that the page shows. In live mode, this is the latest one. */
  get slide() {
    const { history, mode, position } = this.page, { slides, earlier } = this;
    if (mode === 'live') return slides.at(-1);
    if (slides.includes(earlier?.slide) && this.belongsToEarlier(position)) return earlier.slide;
    return slides.findLast(slide => history.scale.position(slide.at) <= position) ?? slides[0];
  }

  /** Slides can share a position. And a slide about a past moment stays while the viewer steps through the events around it. */
  belongsToEarlier(position) {
    const { slides, earlier: { slide } } = this, { scale } = this.page.history;
    if (!slide.moment) return position === this.earlier.position;
    const first = slides.find(other => other.part === slide.part), next = slides[slides.indexOf(slide) + 1];
    return position >= Math.min(scale.position(first.at), this.earlier.position) && (!next || position <= scale.position(next.at));
  }

  /** Whether the picture is in the past because the latest slide explains a moment there. */
  get isAtMoment() {
    const latest = this.slides.at(-1);
    return this.page.mode !== 'live' && !!latest?.moment && this.earlier?.slide === latest && this.slide === latest;
  }

  get isLive() { return this.page.mode === 'live' || this.isAtMoment; }
  get canPlay() { return this.isLive && !this.page.stream.isOpening && this.slide.waits && this.slide !== this.played; }
  get isAsking() { return this.isLive && !!this.slide.choices; }

  /** Stops the live picture at the moment that the latest slide explains, once it has got there. */
  stopAtMoment() {
    const { page, slides } = this, slide = slides.at(-1);
    if (page.mode !== 'live' || page.stream.isOpening || slide === this.rewound || !(slide?.waits || slide?.outcome)) return;
    if (!(findMoment(page.history, slides, slide) <= page.position)) return;
    this.rewound = slide;
    this.goBackTo(slide);
  }

  /** Reports whether a line typed at a node is the step that Next would play. The page must be live. */
  awaits(node, line) { return !!this.slide && this.canPlay && !this.isAsking && isSameStep(this.slide, node, line); }

  /** Shows the rest of a long slide, returns towards the present, or goes on. */
  goOn() {
    const box = $('#show .explanation'), words = $('#show input')?.value.trim() ?? '';
    for (const panel of document.querySelectorAll(':popover-open')) panel.hidePopover();
    if (this.hasMore && !words) box.scrollBy(0, box.clientHeight * .8);
    else if (this.isLive) this.play(words);
    else this.move(1);
  }

  /** Lets the session go on. prediction is the number of a choice, the viewer's own words, or empty. */
  async play(prediction) {
    if (!this.canPlay) return;
    const slide = this.played = this.slide;
    this.page.isDirty = true;
    await this.page.stream.next(slide.number, prediction).catch(() => { this.played = null; });
  }

  /** The earlier slides as the viewers have last seen them, and the present one. */
  get stops() {
    const latest = this.slides.at(-1), waiting = this.slides.filter(slide => slide.waits && slide !== latest);
    return [...waiting.filter(slide => slide.shown !== latest.shown || latest.outcome), latest];
  }

  /** Goes to the previous or the next slide, and to the picture that the viewers had before they went on from it. */
  move(direction) {
    const { slides, stops } = this, index = slides.indexOf(this.slide);
    const slide = direction < 0 ? stops.findLast(s => slides.indexOf(s) < index) : stops.find(s => slides.indexOf(s) > index);
    if (direction > 0 && (!slide || slide === stops.at(-1))) this.goToLatest();
    else if (slide) this.goBackTo(slide);
  }

  /** Returns to the present, from where stopAtMoment may go back again. */
  goToLatest() {
    this.rewound = null;
    this.page.goLive();
  }

  goBackTo(slide) {
    const { page, slides } = this;
    page.go(findMoment(page.history, slides, slide) ?? page.history.scale.position(slides[slides.indexOf(slide) + 1].at));
    page.mode = 'still';
    this.earlier = { slide, position: page.position };
  }

  /** Returns the slide with this value of shown, if the page has got it. A lesson that continues has not waited on its first slides. */
  find(shown) { return [...this.stops, ...this.slides].find(slide => slide.shown === shown); }

  /** Whether jump can show a slide. */
  canReach(shown) { return !!this.find(shown) || shown > this.slides.at(-1).shown && !this.slides.at(-1).outcome; }

  /** Shows an earlier slide with its picture, or lets the session play until a later one. */
  jump(shown) {
    const slide = this.find(shown);
    if (slide && slide !== this.slides.at(-1)) return this.goBackTo(slide);
    this.goToLatest();
    if (!slide) this.page.stream.skipTo(shown).catch(() => {}); // the page says itself that its server does not answer
  }

  /** Shows or hides the buttons that run commands. */
  unfold(isOpen) {
    document.body.classList.toggle('unfolded', isOpen);
    $('#unfold').setAttribute('aria-expanded', isOpen);
  }

  /** The headline before the first node runs, in two parts. */
  get beginning() { return this.slide && [this.slide.session || 'The session begins.', '']; }

  render() {
    const { slide } = this;
    $('#show').hidden = !slide;
    document.body.classList.toggle('presenting', !!slide);
    if (!slide) return;
    if (this.shown !== slide) this.renderSlide(this.shown = slide);
    this.renderButtons();
    if (this.hasJumped && (slide.outcome || !$('#show .forward').hidden)) {
      this.hasJumped = false;
      $(slide.outcome ? '#show .explanation' : '#show .forward').focus({ preventScroll: true });
    }
  }

  renderSlide(slide) {
    const { session, heading, prediction, section, outcome, failures, steps } = slide, hadFocus = hasFocus();
    setText($('#show .session'), session ?? '');
    Object.assign($('#show progress'), { max: slide.slides || 1, value: slide.shown ?? 0, hidden: !slide.slides });
    setText($('#show h2'), heading ?? '');
    this.renderHeadings(slide);
    const parts = ['question', 'choices', 'judgement', 'result', 'text'];
    const isNew = parts.map(part => renderHTML($('#show .' + part), slide[part] ?? '')).includes(true);
    setText($('#show .prediction'), prediction ? `You predicted: ${prediction}` : '');
    $('#show .guess').className = 'guess' + (slide.isRight ? ' right' : slide.judgement ? ' wrong' : '');
    $('#show .guess').hidden = !prediction;
    setText($('#show .outcome'), (outcome && failures ? `${failures} of ${steps} steps failed. ` : '') + (outcome ?? ''));
    renderComing($('#show .next'), slide);
    if (section) $('#show .next').textContent = `Next part: ${section}`;
    $('#show .next').classList.toggle('section', !!section);
    if (isNew) $('#show .explanation').scrollTop = 0;
    this.fit();
    // A choice disappears when it is made. The keyboard must not lose its place then.
    const field = this.isAsking && !document.activeElement.matches('input, textarea') && $('#show input');
    if (field) field.focus({ preventScroll: true });
    else if (hadFocus && !hasFocus()) $('#show .forward').focus({ preventScroll: true });
  }

  renderHeadings({ headings = '', shown, slides }) {
    $('#show .contents').hidden = !headings;
    renderHTML($('#headings div'), `${headings}<button value="${slides + 1}">Exercise</button>`); // it follows the last slide
    const buttons = [...$('#headings div').children], slideOf = button => Number(button.getAttribute('value'));
    const present = buttons.findLast(button => slideOf(button) <= shown);
    for (const button of buttons) {
      button.disabled = !this.canReach(slideOf(button));
      button.setAttribute('aria-current', button === present);
    }
  }

  /** Shows as many of the steps that this part has played as fit below the text, but at least the last one. */
  fit() {
    const { slide, slides } = this, box = $('#show .explanation');
    if (!slide) return;
    const ofPart = slide.last && !slide.choices ? slides.slice(0, slides.indexOf(slide) + 1).filter(s => s.part === slide.part && s.last) : [];
    const steps = [...new Map(ofPart.map(({ last }) => [last.step, last])).values()];
    renderPlayed($('#show .played'), steps, () => box.scrollHeight <= box.clientHeight);
    this.renderButtons();
  }

  renderButtons() {
    const { slide, isLive, isAsking, stops } = this, button = $('#show .forward'), box = $('#show .explanation');
    if (!slide) return;
    const playsItself = !this.slides.some(s => s.waits), isSkip = isAsking && !$('#show input');
    this.hasMore = !playsItself && box.scrollHeight - box.clientHeight - box.scrollTop > 5;
    setText(button, this.hasMore ? 'More' : isSkip ? 'Skip' : isAsking ? 'Predict' : 'Next');
    button.hidden = playsItself || !this.hasMore && isLive && !!slide.outcome && !slide.section;
    button.classList.toggle('minor', isSkip);
    button.setAttribute('aria-disabled', isLive && !this.canPlay && !this.hasMore); // a disabled button would lose the focus
    $('#show .back').hidden = slide === stops[0] || stops.length < 2;
    $('#show .choices').inert = !isLive;
  }
}

const hasFocus = () => !!document.activeElement.closest('#show');

/** Shows HTML that the server has made from Markdown. It has no scripts. Returns whether the element has changed. */
function renderHTML(element, html) {
  if (element.source === html) return false;
  element.source = element.innerHTML = html;
  for (const link of element.querySelectorAll('a')) link.target = '_blank';
  for (const code of element.querySelectorAll('code')) code.translate = false;
  return true;
}
