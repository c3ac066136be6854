// Failure detection: each card shows what the command members prints on its node, and a mark shows each change of that.
// The strip above the rows has the times from a fault to the alarm. Only a tab sees the probes: see cmd/site/static/rounds.
import { keepsEnd } from '../namelabel.js';
import { Subject, box } from './subject.js';

const MOST_MEMBERS = 4; // on a card; it counts more

export class Detection extends Subject {
  showsLots = false;
  /** @type {{x: number, suspect?: string} | null} the latest step since a fault or a death, until the verdict about the suspect */
  step = null;

  /**
   * Records the next step towards a verdict.
   * @param {number} x
   * @param {string} suspect
   */
  reach(x, suspect) {
    const { step } = this;
    if (!step || x < step.x || suspect !== (step.suspect ?? suspect)) return false;
    this.periods = [...this.periods.filter(({ to }) => to >= this.history.scale.start), { from: step.x, to: x }];
    this.step = { x, suspect };
    return true;
  }

  /** @type {Subject['draws']} That a node joins for the first time is not the subject. */
  draws({ kind, node, of, turn }) { return kind === 'member' && (turn !== 'joined' || !!this.history.node(node).now.gone?.[of]); }

  /** @type {Subject['hear']} */
  hear(event, x) {
    const { history } = this, { node, of, turn, why, nodes = [] } = event;
    for (const { name, gone } of nodes) history.node(name).set(x, { gone });
    if (event.kind === 'fault' || turn === 'died' || turn === 'paused') this.step = event.on === false ? null : { x };
    if (!this.draws(event)) return;
    if (turn === 'failed' && this.reach(x, of)) this.step = null;
    const isBack = turn === 'joined', status = isBack ? 'alive' : turn;
    history.node(node).set(x, { gone: { ...history.node(node).now.gone, [of]: isBack ? undefined : turn } });
    const text = [`${node} lists ${of} as ${status}.`, why && `Reason: ${why}.`];
    const note = history.addNote(node, x, `${of} ${status}`, isBack ? 'good' : 'bad', text);
    if (why) history.headlines.add(x, 3, 'note', note);
  }

  /** @type {Subject['heading']} */
  heading() { return 'Members at'; }

  /** @type {Subject['card']} */
  card(node, position) {
    const { sees, gone } = this.history.node(node).at(position);
    const all = this.history.names.map(name => [name, sees.has(name) ? 'alive' : gone?.[name]]).filter(([, status]) => status);
    const counted = [...new Set(all.map(([, status]) => status))].map(status => {
      const names = all.filter(member => member[1] === status);
      return names.length > 1 ? [`${names.length} nodes`, status] : names[0];
    });
    const shown = all.length > MOST_MEMBERS ? counted : all;
    return shown.map(([name, status]) => {
      const style = keepsEnd(name, this.history.names) ? 'caption keep-end' : 'caption';
      return box('member ' + status, box(style, name), box('status', status));
    });
  }
}
