// Where a lesson leads: to its exercise, to a task of write.html, to the next lesson, or back to the place at which the
// learner has broken it.
import { lesson, newScenario } from './scenario.js';
import { first } from './started.js';
import { Draft } from './draft.js';
import { $, setText } from './page/dom.js';

const KEY = `parking exercise ${lesson}`;

/** Turns the address of a task into a link. A lesson writes it as code, because only the site has that page. */
function linkTasks() {
  for (const code of document.querySelectorAll('#show :not(a) > code')) {
    if (!code.textContent.startsWith('write.html#')) continue;
    const link = Object.assign(document.createElement('a'), { href: code.textContent });
    code.replaceWith(link);
    link.append(code);
  }
}

export class Lesson {
  constructor(page) {
    this.page = page;
    const session = $('#session');
    this.draft = new Draft(session);
    this.draft.open(KEY, session.defaultValue);
    if (first.isShared && first.scenario.setup.answer) this.draft.showShared(first.scenario.setup.answer);
    $('#show .forward').before($('#onward'));
    for (const link of document.querySelectorAll('#reading a')) link.target = '_blank';
    $('#check').onclick = () => this.check(session.value);
    $('#resume').onclick = () => this.resume();
    // Here a jump begins a new run, which is quick. So a question can be asked again, and a link or a reload finds the slide.
    page.show.canReach = () => true;
    page.show.jump = slide => page.goOnFrom({ seed: page.stream.scenario.seed, setup: { lesson, slide }, inputs: [] });
  }

  /** Whether the page shows the check of the learner's session, instead of the lesson. */
  get isChecking() { return this.page.stream.scenario.setup.answer !== undefined; }

  check(answer) {
    $('#exercise').hidePopover();
    if (!this.isChecking) {
      this.interrupted = this.page.stream.past;
      this.page.visit.branch();
    }
    this.page.goOnFrom(newScenario({ answer }));
    this.page.show.hasJumped = true; // the button that has opened the exercise disappears
  }

  /** Returns to the last slide that the learner has seen. After an early end, it repeats the lesson without the learner's commands. */
  resume() {
    const { page } = this, { past } = page.stream;
    if (!this.isChecking) {
      const inputs = past.inputs.filter(input => input.kind === 'next'), last = inputs.pop();
      page.goOnFrom({ ...past, inputs, until: last ? last.at - 1 : 0 });
    } else if (this.draft.unsaved.size) page.goOnFrom(this.interrupted ?? newScenario()); // going back would reload the page
    else if (page.visit.isBranch) page.visit.leaveBranch();
    else page.goOnFrom(newScenario()); // a link has led to the check
  }

  render() {
    const { outcome, isAborted, isRight } = this.page.show.slide ?? {}, { isChecking } = this;
    const isDone = !!outcome && (isChecking ? !!isRight : !isAborted), isWrong = isChecking && !!outcome && !isRight;
    $('#resume').hidden = !isChecking && !isAborted;
    $('#resume').classList.toggle('primary', !!isAborted);
    $('#practise').hidden = !(isChecking ? isWrong : isDone);
    $('#practise').classList.toggle('primary', isWrong);
    setText($('#practise'), isWrong ? 'Change my session' : 'Do the exercise');
    $('#onward a').hidden = $('#readon').hidden = !isDone;
    linkTasks();
  }
}
