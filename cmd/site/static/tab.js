// The live page for a cluster in this browser tab. It adds what only such a cluster allows: control of time, and links.
import { first, lesson, newScenario } from './start.js';
import { listMoments } from './back.js';
import { Cluster } from './cluster.js';
import { compare } from './compare.js';
import { InFlight } from './inflight.js';
import { encode } from './link.js';
import { $, setText } from './page/dom.js';
import { Page } from './page/page.js';
import { timeZone } from './page/words.js';
import { VERSION } from './version.js';

const frame = frameElement?.run ? frameElement : null; // the frame of a comparison in which this page is one of two

class TabPage extends Page {
  isStopped = false; // the viewer has paused the cluster
  isFrozen = false; // time stands still while the viewer decides about a message

  constructor() {
    super({ node: '', faults: true }, page => new Cluster(page));
    this.inFlight = new InFlight(this);
  }

  get moreKeys() { return [[['n'], 'go on to the next message', () => this.stepToMessage()]]; }
  get speed() { return Number($('#speed').value) || $('#speed').value; }
  get isPaused() { return this.isStopped || this.stream.state.isResting; }
  get showsMessages() { return this.isPaused || this.isFrozen || !(this.speed >= .1); }

  togglePause() { this.pause(!this.isPaused); }

  pause(isStopped) {
    this.isStopped = isStopped;
    this.stream.setSpeed(isStopped || this.isFrozen ? 0 : this.speed, true);
    this.goLive();
  }

  /** Sets the speed to a value of the list on the page. Slow motion enlarges the picture, so that messages have room. */
  changeSpeed(value) {
    $('#speed').value = value;
    this.zoom = this.speed >= .1 ? 1 : 2.5;
    this.pause(false);
  }

  freeze(isFrozen) {
    this.isFrozen = isFrozen;
    this.stream.setSpeed(this.isStopped || isFrozen ? 0 : this.speed);
  }

  stepToMessage() {
    this.pause(true);
    this.stream.step();
  }

  /** Shows a run that the worker has just started or repeated. */
  begin({ replies, digest }) {
    const { scenario } = this.stream, problem = replies.get(0)?.answer || scenario === first.scenario && (first.problem ?? compareWithLink(scenario, digest));
    $('#notice').hidden = !problem;
    setText($('#notice'), problem || '');
    $('#welcome').hidden ||= !!scenario.until;
    this.goLive();
    if (!frame) {
      navigator.serviceWorker?.register('offline.js').catch(() => {}); // without it, the site only needs the network again
      return;
    }
    frame.measured(replies.get(scenario.inputs.length));
    this.render();
    this.zoomBy(Math.min(1, (this.area.right - this.area.left - 60) / (this.edge - this.history.scale.start)));
  }

  render() {
    super.render();
    if (this.context) this.inFlight.render();
    setText($('#resting'), this.stream.state.isResting && !this.isStopped ? 'Time stands still until your next command.' : '');
  }
}

/** Says why a run may differ from the one of its link. Returns '' if it is the same run. */
function compareWithLink(scenario, digest) {
  if (!scenario.version) return '';
  if (scenario.version !== VERSION) return 'This link comes from another version of the site. The page has repeated its commands, but the run may differ.';
  return scenario.digest === digest ? '' : 'This run differs from the one in the link. That is a bug of parking or of this browser.';
}

timeZone.isUTC = true; // as in the answers of the nodes
$('#time').after($('#speeds'), $('#welcome'));
$('#speeds').prepend($('#pause'));
$('#served div').prepend($('#opencourse'));
document.body.classList.add(frame ? 'framed' : lesson ? 'lesson' : 'playground');
const page = globalThis.parking = new TabPage(); // global for tests
page.stream.listen();

$('#speed').onchange = () => page.changeSpeed($('#speed').value);
$('#speed').value = 1; // some browsers restore the choice from before a reload
$('#step').onclick = () => page.stepToMessage();
$('#moments').onbeforetoggle = () => listMoments(page);
$('#comparison').ontoggle = ({ newState }) => newState === 'open' ? compare(page.stream) : $('#comparison').querySelectorAll('iframe').forEach(f => f.remove());
$('#link').onbeforetoggle = async ({ newState }) => {
  if (newState !== 'open') return;
  $('#link textarea').value = '';
  const link = location.href.split('#')[0] + await encode({ ...page.stream.past, digest: page.stream.state.digest });
  $('#link textarea').value = link;
  $('#link textarea').select();
  setText($('#link b'), await navigator.clipboard?.writeText(link).then(() => 'The link is in your clipboard', () => '') || 'Copy this link');
};

// The three things to do on the first page.
const suggest = (button, speed, line, hint) => {
  $(button).onclick = () => {
    page.changeSpeed(speed);
    page.prompt.run(page.controls.speaker, line());
    setText($('#welcome p'), hint);
  };
};
suggest('#watch', 'messages', () => $('#actions code').textContent, 'The nodes gossip about the vehicle. Click a message on its way to lose it, or to hold it back.');
suggest('#break', 1, () => 'partition larry | gary harry', 'Now let a vehicle in at larry. Then click gary, and let one in there. Heal the network, and try “The same under Raft”.');
$('#welcome > .key').onclick = () => { $('#welcome').hidden = true; };

// The exercise of a lesson. The browser keeps the reader's session for the next visit, if it may.
if (lesson) {
  const answer = $('#exercise textarea'), key = `parking exercise ${lesson}`, store = (() => { try { return localStorage; } catch { return {}; } })();
  answer.value = first.scenario.setup.answer ?? store?.[key] ?? '';
  answer.oninput = () => { if (store) store[key] = answer.value; };
  $('#check').onclick = () => {
    $('#exercise').hidePopover();
    page.stream.open(newScenario({ answer: answer.value }));
  };
}
