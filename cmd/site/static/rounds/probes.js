// Failure detection. The first part of a lesson shows a probe that succeeds, and so does an action without a fault. Each part shows
// the first probe that fails although its sender can ask another node for help, and what follows: the indirect probe, the
// suspicion, and its refutation.
import { findLink } from '../page/slowlinks.js';
import { Rounds } from './rounds.js';

/** @typedef {import('./rounds.js').Part} Part */

export class Probes extends Rounds {
  /** @type {Map<string, Part[]>} by prober and target: the latest probe, and its answer */
  probes = new Map();
  /** @type {Part | undefined} the request for an indirect probe that the picture follows */
  request;
  /** @type {Part | undefined} the probe that has answered this request */
  indirect;

  /** @type {Rounds['choose']} */
  choose(m) {
    if (m.type === 'ping') this.probe(m);
    else if (m.type === 'ack') this.answer(m);
    else if (m.type === 'ping-req') this.askForHelp(m);
    else if (m.node === this.request?.node) this.spread(m);
  }

  /** @param {Part} m */
  probe(m) {
    const { request } = this;
    this.probes.set(`${m.from}>${m.to}`, [m]);
    if (this.indirect || m.from !== request?.to || m.to !== request.node || m.sent < request.at) return;
    this.indirect = m;
    this.draw(m, 'probe', [`${m.from} probed ${m.to} for ${request.from}.`]);
  }

  /** @param {Part} m */
  answer(m) {
    const { request, indirect } = this, { from, to } = m, round = this.probes.get(`${to}>${from}`);
    /** @param {Part | undefined} question */
    const answers = question => question?.from === to && question.to === from && question.seq === m.seq;
    if (this.drawn.has('suspect')) {
      const isLate = request && m.seq === request.seq && from === request.node && to === request.from;
      if (isLate) this.draw(m, 'late answer', [`${from} answered ${to}’s probe, but too late.`], 'soft');
    } else if (answers(indirect)) this.draw(m, 'answer', [`${from} answered ${to}’s probe.`]);
    else if (request && answers(request)) {
      const text = [`${from} told ${to} that ${request.node} answered.`, `So ${to} raises no alarm.`];
      this.announce(m, `${request.node} answers`, text, 'good');
    } else if (round && answers(round[0])) {
      round.push(m);
      const isAfterAction = typeof this.part === 'object' && !this.history.faults.size;
      if (this.part !== 1 && !isAfterAction || m.isLost || !this.isFirst('success')) return;
      const text = [`${to} probed ${from} and got an answer.`, 'The probes never stop, but the picture shows only one.'];
      this.draw(round[0], 'probe', [`${to} probed ${from}.`]);
      if (isAfterAction) this.draw(m, 'answer', text);
      else this.announce(m, 'answer', text);
    }
  }

  /** @param {Part} m */
  askForHelp(m) {
    const { from, to, node } = m, [probe, answer] = this.probes.get(`${from}>${node}`) ?? [];
    const { history } = this, faults = [...history.faults.values()];
    // A fault that has ended belongs to an earlier part. A slow node's probes fail, too, but the lesson is about the others.
    const isTelling = faults.some(fault => fault.from < history.scale.position(probe?.sent)) &&
      !faults.some(fault => findLink(fault, from, to));
    if (m.isLost || probe?.seq !== m.seq || !isTelling || !this.isFirst('failure')) return;
    Object.assign(this, { request: m, indirect: undefined });
    this.time(this.draw(probe, 'probe', [`${from} probed ${node}.`]));
    if (answer) this.draw(answer, 'answer', [`${node} answered ${from}’s probe.`]);
    this.time(this.announce(m, `try ${node}!`, [`${from} got no answer from ${node}.`, `It asks ${to} to try: an indirect probe.`]));
  }

  /** @param {{start: number}} arrow of a step towards the verdict, to which the strip above the rows shows the time */
  time({ start }) {
    /** @type {import('../page/subjects/detection.js').Detection} */ (this.history.subject).reach(start, this.request?.node);
  }

  /** @param {Part} m a suspicion about the target of the round, or news that it is alive */
  spread(m) {
    const { type, from, to, node, isLost } = m;
    if (isLost || !this.drawn.has('failure')) return;
    if (type === 'suspect' && from !== node && this.isFirst(type, to === node ? node : 'another')) {
      const who = to === node ? 'it' : node;
      const text = [`${from} told ${to} that ${who} is suspected.`, `Unless ${node} refutes this soon, it is declared failed.`];
      const arrow = this.announce(m, 'suspicion', text, 'bad');
      if (this.isFirst(type)) this.time(arrow);
    } else if (type === 'alive' && from === node && this.drawn.has(`suspect,${node}`) && this.isFirst(type)) {
      this.time(this.announce(m, 'I am alive', [`${node} refuted the suspicion.`, `It told ${to} in time that it is alive.`], 'good'));
    }
  }
}
