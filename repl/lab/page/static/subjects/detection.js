// Failure detection: each card shows what the command members prints on its node, and a mark shows each change of that.
// Only a tab sees the probes: see cmd/site/static/rounds.
import { Subject, box } from './subject.js';

export class Detection extends Subject {
  showsLots = false;

  /** @type {Subject['draws']} That a node joins for the first time is not the subject. */
  draws({ kind, node, of, turn }) { return kind === 'member' && (turn !== 'joined' || !!this.history.node(node).now.gone?.[of]); }

  /** @type {Subject['hear']} */
  hear(event, x) {
    const { history } = this, { node, of, turn, why, nodes = [] } = event;
    for (const { name, gone } of nodes) history.node(name).set(x, { gone });
    if (!this.draws(event)) return;
    const isBack = turn === 'joined', status = isBack ? 'alive' : turn;
    history.node(node).set(x, { gone: { ...history.node(node).now.gone, [of]: isBack ? undefined : turn } });
    const text = [`${node} lists ${of} as ${status}.`, why && `The reason: ${why}.`];
    const note = history.addNote(node, x, `${of} ${status}`, isBack ? 'good' : 'bad', text);
    if (why) history.headlines.add(x, 3, 'note', note);
  }

  /** @type {Subject['heading']} */
  heading() { return 'Members at'; }

  /** @type {Subject['card']} */
  card(node, position) {
    const { sees, gone } = this.history.node(node).at(position);
    return this.history.names.flatMap(name => {
      const status = sees.has(name) ? 'alive' : gone?.[name];
      return status ? [box('member ' + status, box('caption', name), box('status', status))] : [];
    });
  }
}
