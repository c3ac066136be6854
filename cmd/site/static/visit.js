// Keeps the run in the browser's history, so that a reload, and the button Back, return to it. start.js reads it again.
import { VERSION } from './version.js';

const INTERVAL = 1000; // milliseconds; browsers limit how often a page may change its history

export class Visit {
  isLeaving = false; // the browser shows another entry of its history, which belongs to another run

  constructor(page) {
    this.page = page;
    setInterval(() => this.save(), INTERVAL);
    // A browser may ignore changes while a page closes. So save before the click on a link has its effect.
    addEventListener('click', () => this.save(), { capture: true });
    addEventListener('beforeunload', () => this.save());
    addEventListener('popstate', () => {
      this.isLeaving = true;
      location.reload();
    });
  }

  /** Lets a stored run go on as the visitor has left it. */
  restore({ speed, isStopped }) {
    if (!speed) return;
    this.page.changeSpeed(speed);
    Object.assign(this.page, { isStopped, goesOn: true });
  }

  /** Stores the run. Once it differs from the run of a link, the link disappears from the address bar. */
  save() {
    const { stream, speed, isStopped } = this.page;
    if (this.isLeaving || stream.isOpening || stream.isShared || stream.state.failure) return;
    const state = { ...history.state, scenario: { ...stream.past, version: VERSION }, speed, isStopped }, text = JSON.stringify(state);
    if (text !== this.saved) history.replaceState(state, '', location.pathname + location.search);
    this.saved = text;
  }

  /** Adds an entry to the history for the next run, so that Back returns to the present one. */
  keepRun() {
    this.save();
    const depth = (history.state?.depth ?? 0) + 1; // entries since the start of the branch
    history.pushState({ ...history.state, depth }, '', location.pathname + location.search);
  }

  /** Like keepRun, but leaveBranch returns to the present run, however many entries follow it. */
  branch() {
    this.save();
    history.pushState({ isBranch: true }, '', location.pathname + location.search);
  }

  leaveBranch() { history.go(-1 - (history.state.depth ?? 0)); }

  get isBranch() { return !!history.state?.isBranch; }
}
