// The note about a run that the visitor has not begun here: who has made it, and why it may differ from its link.
// In a new tab, it offers to continue a lesson.
import { trackPlace } from './place.js';
import { lesson } from './scenario.js';
import { first } from './started.js';
import { $, setText } from './page/dom.js';

const WATCHING = 'You are watching a shared run. Take over whenever you like.';
const STARTED = 'You’ve started this lesson before.';
const DIFFERS = 'This run differs from the one in the link. That is a bug in parking or in this browser.';

export class Note {
  problem = '';
  inputCount = 0; // when the run was opened; the problem disappears with the next input
  place = 0; // the slide at which the note offers to continue, if any

  constructor(page) {
    this.page = page;
    $(lesson ? '#show header' : '#deck').after($('#note'));
    $('#note button').onclick = () => {
      if (this.place) {
        page.show.hasJumped = true; // Next takes the focus
        return page.show.jump(this.place);
      }
      page.stream.watch();
      page.pause(false);
    };
  }

  /** Takes the failure of a run's setup, if there is one, and the digest of the run at the end of its scenario. */
  begin(failure, digest) {
    const { scenario, state, isShared } = this.page.stream, differs = isShared && scenario.digest !== digest;
    this.problem = failure || scenario === first.scenario && (first.note ?? (differs && DIFFERS)) || '';
    this.inputCount = state.inputs.length;
  }

  render() {
    this.place = trackPlace(this.page);
    const { isShared, state: { coming, inputs } } = this.page.stream;
    const problem = inputs.length === this.inputCount ? this.problem : '';
    const offers = isShared && !coming && inputs.length > 0;
    const status = coming ? WATCHING : offers ? 'This is the end of a shared run.' : this.place ? STARTED : '';
    $('#note').hidden = !problem && !status;
    $('#note').classList.toggle('problem', !!problem && !offers);
    $('#note button').hidden = !offers && !this.place;
    setText($('#note button'), this.place ? 'Continue where I left off' : 'Watch from the start');
    setText($('#note p'), problem || status);
  }
}
