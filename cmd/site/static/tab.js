// The live page for a cluster in this browser tab. It adds what only such a cluster allows: control of time, and links.
import { lesson, newScenario } from './scenario.js';
import { first } from './started.js';
import { listMoments } from './back.js';
import { START } from './clock.js';
import { Cluster } from './cluster.js';
import { compare } from './compare.js';
import { InFlight } from './inflight.js';
import { Lesson } from './lesson.js';
import { encode } from './link.js';
import { Note } from './note.js';
import { $, setText } from './page/dom.js';
import { TAB_TERMS } from './page/guide.js';
import { Page } from './page/page.js';
import { timeZone } from './page/words.js';
import { drawRounds } from './rounds/index.js';
import { Suggestion } from './suggestion.js';
import { Visit } from './visit.js';

const frame = frameElement?.run ? frameElement : null; // the frame of a comparison in which this page is one of two
const AFTER_SETUP = 400; // units before the first vehicle of free play; they push the start of the nodes out of view

const isAboutVehicle = mark => mark.plate || mark.entry?.wants.some(want => want.plate);
const bringsVehicle = ({ made, group }) => (made ?? group?.log.flatMap(entry => entry.wants))?.some(change => change.plate);

class TabPage extends Page {
  isStopped = false; // the viewer has paused the cluster
  isStepping = false; // the viewer has skipped to a message since pausing
  isFrozen = false; // time stands still while the viewer decides about a message
  goesOn = !!lesson; // time passes when the worker has repeated the run; a link can end in the middle of a lesson's step

  constructor() {
    super({ node: '', faults: true }, page => new Cluster(page));
    this.inFlight = new InFlight(this);
    this.note = new Note(this);
    this.visit = frame ? null : new Visit(this);
    this.companion = lesson ? new Lesson(this) : new Suggestion(this); // offers the visitor the next thing to do
  }

  get moreKeys() { return [[['n'], 'skip to the next message', () => this.stepToMessage()]]; }
  get moreTerms() { return TAB_TERMS; }
  get speed() { return Number($('#speed').value) || $('#speed').value; }
  get isPaused() { return this.isStopped || this.stream.state.isResting; }
  get isFullSpeed() { return !lesson && this.mode === 'live' && !this.isStepping && this.speed >= 1; }
  get showsMessages() { return this.isPaused || this.isFrozen || !(this.speed >= .1); }

  get usualZoom() { return frame ? 1 : 2; }

  /** A comparison shows all commands. Before the first one, free play shows the first lot, but not the start of the nodes. */
  get firstInView() {
    const { inputs: [input] } = this.stream.state, { scale, marks } = this.history;
    if (lesson) return super.firstInView;
    if (!input || input.kind === 'measure') return marks.find(isAboutVehicle)?.x;
    return Math.max(scale.position(START + input.at / 1000), !frame && super.firstInView || 0);
  }

  record(reported) {
    const event = { ...reported }; // the rounds may change it
    const { scale, marks } = this.history, { vehicles } = this.stream.scenario.setup;
    if (vehicles?.length && bringsVehicle(event) && !marks.some(isAboutVehicle)) scale.skip(event.at, AFTER_SETUP);
    drawRounds(this.history, event);
    super.record(event);
  }

  redraw() {
    super.redraw();
    this.freeze(this.isFrozen); // tells the worker which messages matter to the new subject
  }

  togglePause() { this.pause(!this.isPaused); }

  pause(isStopped) {
    this.isStopped = isStopped;
    this.isStepping = false;
    this.stream.setSpeed(isStopped || this.isFrozen ? 0 : this.speed, true);
    const { isAtMoment, earlier } = this.show;
    const stays = isAtMoment && (isStopped || earlier.position === this.position); // Play leaves all but the slide's own moment
    if (!stays) this.goLive();
  }

  /** Sets the speed to a value of the list on the page. */
  changeSpeed(value) {
    $('#speed').value = value;
    this.pause(false);
  }

  freeze(isFrozen) {
    this.isFrozen = isFrozen;
    this.stream.setSpeed(this.isStopped || isFrozen ? 0 : this.speed);
  }

  stepToMessage() {
    this.pause(true);
    this.goLive();
    this.isStepping = true;
    this.stream.step();
  }

  /** Replaces the run, and lets time pass from its end. */
  goOnFrom(scenario) {
    this.stream.open(scenario);
    this.goesOn = true;
    this.isStopped = false;
    this.isStepping = false;
    scrollTo(0, 0);
  }

  /** Begins a new run with the same ledger. */
  startAgain() {
    this.changeSpeed(1);
    this.goOnFrom(newScenario({ ledger: this.stream.scenario.setup.ledger }));
  }

  /** Shows a run that the worker has just started or repeated. A repeated run rests at its end, unless it goes on. */
  begin({ replies, digest }) {
    this.note.begin(replies.get(0)?.answer, digest);
    if (this.goesOn) this.pause(this.isStopped);
    this.goesOn = false;
    this.goLive();
    this.opened = performance.now(); // so that the zoom does not glide
    if (frame) frame.finish(replies);
    else navigator.serviceWorker?.register('offline.js').catch(() => {}); // without it, the site only needs the network again
  }

  render() {
    const focused = document.activeElement;
    super.render();
    if (this.context) this.inFlight.render();
    const { inputs } = this.stream.state;
    $('#step').hidden = !this.showsMessages;
    $('#live').hidden = this.mode === 'live';
    $('#goback').hidden = this.mode === 'live' && inputs.every(input => input.kind === 'next');
    this.note.render();
    this.companion.render();
    // Messages and some buttons disappear after their use. The keyboard must not lose its place then.
    const isLost = (!focused.isConnected || focused.hidden) && [focused, document.body].includes(document.activeElement);
    if (isLost) $('#pause').focus({ preventScroll: true });
  }
}

timeZone.isUTC = true; // as in the answers of the nodes
$('#time').prepend($('#speeds'));
$('#speeds').prepend($('#pause'));
$('#speeds').append($('#live'));
$('#speeds').nextElementSibling.remove(); // the live page's box for these two buttons
$('#served div').prepend($('#openmenu'));
for (const button of [$('#savepicture'), $('#savesession')]) {
  button.className = 'key';
  $('#again').before(button);
}
document.body.classList.toggle('framed', !!frame);
$('#speed').value = 1; // some browsers restore the choice from before a reload
const page = globalThis.parking = new TabPage(); // global for tests
const subject = first.scenario.subject ?? (first.scenario.setup.ledger === 'raft' ? 'consensus' : null);
if (!frame && subject !== null) page.chooser.choose(subject);
page.visit?.restore(first);
page.stream.listen();

$('#speed').onchange = () => page.changeSpeed($('#speed').value);
$('#step').onclick = () => page.stepToMessage();
$('#moments').onbeforetoggle = ({ newState }) => { if (newState === 'open') listMoments(page); };
$('#menu .keys').onclick = ({ target }) => { if (target.matches('button')) $('#menu').hidePopover(); };
$('#again').onclick = () => page.startAgain();
$('#comparison').ontoggle = ({ newState }) => {
  if (newState === 'open') compare(page.stream);
  else for (const picture of $('#comparison').querySelectorAll('iframe')) picture.remove();
};
$('#link').onbeforetoggle = async ({ newState }) => {
  if (newState !== 'open') return;
  $('#link textarea').value = '';
  const link = location.href.split('#')[0] + await encode({ ...page.stream.past, digest: page.stream.state.digest });
  $('#link textarea').value = link;
  $('#link textarea').select();
  const isCopied = await navigator.clipboard?.writeText(link).then(() => true, () => false);
  setText($('#link b'), isCopied ? 'The link is on your clipboard' : 'Copy this link');
};
