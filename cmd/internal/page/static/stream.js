import { readEvents } from './events.js';
import { fetchWithKey, reloadWithKey } from './key.js';

const QUIET = 3000; // milliseconds without a message, after which the connection is dead: the server sends one at least each second
const PATIENCE = 1500; // milliseconds that the server has for an answer
const PAUSES = [250, 10_000]; // milliseconds between two attempts to connect: after the first failure, and at most
const TOLERANCE = 5; // milliseconds by which the time of an event differs if another server reports it again
const DELAY = 200; // milliseconds after which an event reaches the page: the server sorts the events of all nodes first

/**
 * The connection to the process that serves this page. If it breaks or becomes silent, the page connects again, and the
 * server continues after the last event that the page got. If the server does not have the next event, it sends a new
 * snapshot.
 */
export class Stream {
  /** Calls receive with each event, and changed when the connection breaks or works again. Keeps info up to date. */
  constructor(info, receive, changed) {
    Object.assign(this, { info, receive, changed });
    this.problem = ''; // why the page is not live: silent, frozen, replaced (another process has the address), stuck or refused
    this.refusal = ''; // the server's reason, if it refuses to send events
    this.offset = 0; // by how much the clock of this computer is ahead of the server's clock
    this.heard = Date.now(); // when the server last sent something
    this.last = 0; // the number of the latest event
    this.latest = 0; // the time of this event
    this.known = 0; // the page has all events until this time, and ignores them if they come again
    this.detailsSince = Infinity; // the time since which the page asks for the details of subjects
    this.pause = PAUSES[0]; // until the next attempt to connect, if this one fails
    this.connect();
    this.shareConnections();
    setInterval(() => {
      if (this.isAsking || this.isResting || Date.now() <= this.deadline) return;
      this.reconnect(this.source.signal.aborted ? '' : 'stuck');
    }, PAUSES[0]);
  }

  get address() { return `events?after=${this.last}&session=${this.info.session}${this.detailsSince < Infinity ? '&details' : ''}`; }

  /** The nodes send the details of subjects only while a page asks for them. */
  wantDetails(isWanted) {
    if (isWanted === this.detailsSince < Infinity) return;
    this.detailsSince = isWanted ? Date.now() - this.offset : Infinity;
    this.connect();
  }

  async connect() {
    this.source?.abort();
    const { signal } = this.source = new AbortController();
    this.deadline = Date.now() + QUIET; // when the connection counts as dead, or when the page connects again
    let isFirst = true;
    const refusal = await readEvents(this.address, signal, (event, id) => {
      if (event.kind === 'heartbeat') {
        this.setClock(event.at);
        return this.hear();
      }
      // The server does not continue the former stream. If it begins with events that this page has already, nothing is
      // missing, so the page ignores the snapshot, too.
      if (isFirst && event.kind === 'snapshot' && !event.part && event.at <= this.latest) this.known = this.latest + TOLERANCE;
      isFirst = false;
      this.last = id;
      this.hear();
      if (event.at <= this.known) return;
      this.latest = event.at;
      this.receive(event);
    });
    const symptom = refusal && await this.noteRefusal(refusal);
    if (signal.aborted) return;
    if (symptom) this.reconnect(symptom);
    else this.wait(); // a short break needs no notice, because another node can take over
  }

  /**
   * A browser opens only six connections to a server, and each page needs one for its events. So a hidden page closes
   * its stream when another page opens. Without another page it stays connected, so that it misses nothing.
   */
  shareConnections() {
    const pages = new BroadcastChannel('pages');
    pages.postMessage('opened');
    pages.onmessage = () => {
      if (!document.hidden) return;
      this.isResting = true;
      this.source.abort();
    };
    document.addEventListener('visibilitychange', () => {
      if (document.hidden || !this.isResting) return;
      this.isResting = false;
      this.connect();
    });
  }

  hear() {
    this.heard = Date.now();
    this.deadline = this.heard + QUIET;
    this.pause = PAUSES[0];
    this.report('');
  }

  /** Closes the stream. The page connects again after a pause, which grows. */
  wait() {
    this.source.abort();
    this.deadline = Date.now() + this.pause;
    this.pause = Math.min(2 * this.pause, PAUSES[1]);
  }

  /** Connects again if the server answers. symptom is what the page has noticed: stuck, refused or nothing. */
  async reconnect(symptom) {
    if (this.isAsking || this.isResting) return;
    this.source.abort();
    this.isAsking = true;
    const problem = await this.findProblem(symptom);
    this.isAsking = false;
    if (this.isResting) return; // another page has opened in the meantime
    if (problem) this.report(problem);
    if (!problem || problem === 'stuck') this.connect();
    else this.wait();
  }

  async findProblem(symptom) {
    let failure;
    const reply = await fetchWithKey('info', { signal: AbortSignal.timeout(PATIENCE) }).catch(error => { failure = error; });
    if (reply?.status === 401) return 'replaced';
    if (reply?.status === 403) return this.noteRefusal(reply);
    if (!reply?.ok) return failure?.name === 'TimeoutError' ? 'frozen' : 'silent';
    const info = await reply.json().catch(() => this.info); // the connection can break within the answer
    if (info.session !== this.info.session) { // this page must not mix two clusters
      this.isResting = true;
      reloadWithKey();
      return '';
    }
    Object.assign(this.info, info); // another node can serve the page now
    return symptom;
  }

  async noteRefusal(reply) {
    this.refusal = (await reply.text().catch(() => '')).trim();
    return 'refused';
  }

  /** Compares the clocks. A small difference means nothing, because the message needs some time. */
  setClock(time) {
    const offset = Date.now() - time;
    this.offset = Math.abs(offset) > 2000 ? offset : 0;
  }

  report(problem) {
    if (this.problem === problem) return;
    this.problem = problem;
    this.changed();
  }

  get isLive() { return !this.problem; }

  /** The time on the server up to which this page knows all events. */
  get now() { return (this.isLive ? Date.now() : this.heard) - this.offset - DELAY; }
}
