// The sentences of the page. Each kind of thing has one method, which says what the thing means. The headline and the
// box beside the pointer show the same sentences, and these say only what the events prove.
import { isUp } from './nodehistory.js';
import { describeChanges, describeRecovery, describeSpread, hasAsked, isFromUser } from './spread.js';
import { lastIndexUpTo } from './timescale.js';
import { SETTINGS, allNodes, capital, clock, count, describeCut, duration, gateList, list, nodeNames, number, sides } from './words.js';

const REFUSALS = { full: 'the lot was full', present: 'it was already in the lot', absent: 'it was not in the lot' };
const VERDICTS = { kept: 'every promise was kept', broken: 'a promise was broken', inconclusive: 'not everything could be checked' };

const MOST_GROUPS = 3; // of gates with the same owners; if there are more, a headline only counts the gates

/** Says how many voters are a majority. */
const majority = voters => `${Math.floor(voters.length / 2) + 1} of ${count(voters.length, 'voter')}`;

export class Sentences {
  constructor(history) { this.history = history; }

  /**
   * Describes a thing as it was at a position. Returns two texts: what happened, and a reason or a result, which can be
   * empty. Returns null if there is nothing to say.
   */
  describe({ kind, item }, position) {
    const [what, more] = this[kind]?.(item, position) ?? [];
    return what ? { what, more: more || '' } : null;
  }

  /** Describes a thing for the headline. If there is no reason or result, says whether all nodes have the same lot. */
  headline(thing, position) {
    const views = this.history.running(position).map(node => node.at(position));
    const text = thing.kind !== 'verdict' && this.lostQuorum(position) || this.describe(thing, position);
    if (!text || text.more) return text;
    const needsAdvice = this.history.nodes.size === 1 && !this.history.lastSlide;
    if (needsAdvice) return { ...text, more: 'Start a second node to see what they tell each other.' };
    return views.length > 1 && this.history.subject.showsLots ? { ...text, more: this.compareLots(views) } : text;
  }

  /** Repeats what the terminal says once a Raft lot has lost its majority for good. Nothing else matters then. */
  lostQuorum(position) {
    const groups = this.history.running(position).map(node => ({ name: node.name, ...node.at(position).group }));
    const { name, problem } = groups.find(group => group.problem) ?? {};
    if (!problem || groups.some(group => group.leader)) return null;
    // The advice is meant for that node's prompt, but the page may have another node selected.
    const text = problem.replace('read --stale', `“${name}> $&”`).replace('save FILE', `“$&” in ${name}'s terminal`);
    const [what, ...more] = text.split('; ');
    return { what: capital(what) + '.', more: capital(more.join('; ')) + '.' };
  }

  /** Says whether nodes have the same lot, and whether they disagree only about the gates. */
  compareLots(views) {
    if (new Set(views.map(view => view.content)).size > 1) return 'The nodes have different lots.';
    return this.compareGates(views) || `${allNodes(views.length)} have the same lot.`;
  }

  /** Says which gates run on several nodes that have the same vehicles. Returns '' if there are none. */
  compareGates(views) {
    const gates = views.flatMap(view => view.gates).sort((a, b) => a - b);
    const twice = [...new Set(gates.filter((gate, i) => gate === gates[i + 1]))];
    if (!twice.length || this.history.hidden.has('takeovers')) return '';
    return `Same vehicles, different gates: ${gateList(twice)} ${twice.length > 1 ? 'run' : 'runs'} on more than one node.`;
  }

  /** Describes a thing at which the viewer points, and says when it happened. */
  explain(thing, position) {
    const text = this.describe(thing, position);
    return text && { ...text, more: [this.when(thing.item, position), text.more].filter(Boolean).join('. '), command: thing.item.fields };
  }

  when({ x, from, to }, position) {
    if (x !== undefined) return clock(this.time(x));
    if (typeof from !== 'number') return '';
    return to > position ? `Since ${clock(this.time(from))}` : `From ${clock(this.time(from))}, for ${this.lasted(from, to)}`;
  }

  time(x) { return this.history.scale.time(x); }
  lasted(from, to) { return duration(this.time(to) - this.time(from)); }
  changes(dots) { return dots.map(dot => this.history.changes.get(dot)).filter(Boolean); }
  isCut(link, x) { return this.history.allFaults.some(fault => fault.from <= x && x < fault.to && fault.cut.has(link)); }

  mark(mark, position) {
    const { what, node, plate, dots, x, term, vote, voters, entry } = mark, changes = this.changes(dots);
    switch (what) {
      case 'note': return this.note(mark, position);
      case 'refused': case 'unknown': return this.refusal(mark);
      case 'merge': return this.arrival(node, changes, x);
      case 'candidate': return [`${node} asked for votes in term ${term}.`, voters.length > 1 && `${majority(voters)} must agree.`];
      case 'vote': return [`${node} voted for ${vote} in term ${term}.`, 'Each node gets one vote per term.'];
      case 'stored': return [`${node} stored a request in its log: ${subjects(entry.wants, entry.count)}.`, 'It takes effect once a majority has it and the leader commits it.'];
      case 'dropped': return [`${node} dropped the request for ${plate}.`, `No leader had committed it, and the new leader has a different entry at index ${entry.index}.`];
      default: return changes.length ? [describeChanges(node, changes), describeSpread(this.history, changes[0], position)] : null;
    }
  }

  /** Describes a mark or an arrow of a lesson's subject, which brings its own sentences. */
  note({ text }, position) { return typeof text === 'function' ? text(position) : text; }

  refusal({ node, plate, gate, why, count: total, x }) {
    const { group } = this.history.node(node).at(x), reason = REFUSALS[why], where = gate ? ` at gate ${gate}` : '';
    if (total > 1) return [`${node} turned ${count(total, 'vehicle')} away.`];
    if (why === 'unknown') return [`The request for ${plate} got no answer in time.`, 'The change may or may not take effect.'];
    if (why === 'unreachable' && group) return [`${node} refused the request for ${plate}.`, this.explainRefusal(node, group, gate, x)];
    const what = why === 'absent' ? `${plate} could not leave${where || ` at ${node}`}.` : `${node} turned ${plate} away${where}.`;
    return [what, reason && (group ? `${capital(reason)}.` : `As far as ${node} knew, ${reason}.`)];
  }

  /** Says why a node refused a request to the group, as far as the page knows. */
  explainRefusal(node, { leader, voters }, gate, x) {
    const [owner] = this.history.ownersOf(gate, x);
    if (voters.length < 2) return this.history.running(x).length < 2 ? 'The lot needs a second node first.' : `${node} has no majority.`;
    if (!leader) return `${node} has no leader, and ${majority(voters)} must agree.`;
    return owner && owner !== node ? `Gate ${gate} now runs on ${owner}.` : '';
  }

  /** Describes the arrival of changes that other nodes made. */
  arrival(node, changes, x) {
    const seen = changes.flatMap(change => change.seen).find(s => s.node === node && s.x === x);
    const what = `${node} ${seen?.from && hasAsked(seen) ? `asked ${seen.from} and ` : ''}${learned(changes)}.`;
    return [what, seen && !seen.lane && 'No page was open at the time, so the sender is unknown.'];
  }

  /** Describes so many changes at once that the events only count them. */
  burst({ node, received, positions, counts }, position) {
    const total = count(counts[lastIndexUpTo(positions, position)] ?? 0, 'change');
    return [received ? `${node} got ${total} from other nodes.` : `${total} were made at ${node}.`, 'They came too fast to show one by one.'];
  }

  rush({ total, nodes }) { return [`${number(total)} changes in one second.`, `They were made at ${nodeNames(nodes)}.`]; }

  arrow({ message, from, to, start, x, asked, isAfterCut, isLogged, dots, term, entry, text }) {
    if (text) return text;
    const changes = this.changes(dots), author = changes[0]?.node, took = this.lasted(start, x), arrived = `The message arrived after ${took}.`;
    switch (message) {
      case 'question': return [`${from} asked ${to} for its vote in term ${term}.`, arrived];
      case 'vote': return [`${from} voted for ${to} in term ${term}.`, arrived];
      case 'request': return [`${from} sent a request to the leader, ${to}: ${subjects(entry.wants, entry.count)}.`, arrived];
      case 'entry': return [`${to} got entry ${entry.index} from the leader, ${from}: ${subjects(entry.wants, entry.count)}.`, arrived];
    }
    if (asked) return [`${to} asked ${from} for what it had missed, and ${learned(changes)}.`, `The answer arrived after ${took}.`];
    if (isAfterCut) return [`${to} ${learned(changes)} from ${from}.`, `This was ${took} after the link between them was restored.`];
    if (isLogged) return [`${to} learned from the leader, ${from}, that an entry is committed: ${subjects(changes)}.`, arrived];
    const detour = author && author !== from ? ` ${author} could not reach ${to}, so ${from} passed it on.` : '';
    return [`${to} ${learned(changes)} from ${from}.`, arrived + detour];
  }

  drop({ node, to, dots, what, x }, position) {
    if (what) {
      const [change] = this.changes(dots ?? []), recovery = change && describeRecovery(this.history, change, position);
      if (recovery) return [describeChanges(change.node, [change]), recovery];
      return [`A message from ${node} to ${to} was lost.`, `It contained ${what}.`];
    }
    const fault = this.history.allFaults.find(f => f.from <= x && x < f.to && to.some(name => f.cut.has(`${node}>${name}`)));
    return [`A message from ${node} to ${nodeNames(to)} was lost: ${subjects(this.changes(dots))}.`, fault && `Cause: ${fault.what}`];
  }

  fault({ what, cut, by, from, keep }) {
    if (!cut.size) return [`A fault is active: ${what}.`, by && `The command came from ${by}.`];
    const inForce = new Set(this.history.allFaults.flatMap(fault => fault.from <= from && from < fault.to ? [...fault.cut] : []));
    const names = this.history.running(from).map(node => node.name), parts = sides(names, inForce);
    const isRaft = this.history.running(from).some(node => node.at(from).group);
    const detour = isRaft ? 'Under Raft, nodes relay nothing: each follower must hear from the leader directly.'
      : names.length > 2 ? 'Other nodes can still relay the messages.' : '';
    const effect = parts.length > 1 ? this.explainSides(parts, from) : detour;
    const links = parts.length > 1 ? inForce : cut;
    return [describeCut(names, links), keep ? `${effect} The cut survives restarts.`.trim() : effect];
  }

  /** Says which sides of a divided network can go on. With a replicated log, a side needs a majority for that. */
  explainSides(parts, x) {
    const voters = this.history.running(x).map(node => node.at(x).group).find(group => group?.leader)?.voters;
    if (!voters) return 'Each side carries on alone.';
    const winner = parts.find(part => 2 * voters.filter(name => part.includes(name)).length > voters.length);
    return `${winner ? `Only ${nodeNames(winner)}` : 'No side'} can make progress: ${majority(voters)} must agree.`;
  }

  /** Describes the end of a fault. */
  heal({ what, cut, to }) {
    if (!cut.size) return [`A fault has ended: ${what}.`];
    const isCut = this.history.allFaults.some(fault => fault.cut.size && fault.from <= to && to < fault.to);
    return isCut ? ['One cut has healed, but another remains.'] : ['The network has healed.'];
  }

  waiting({ node, index, wants, count: total, outcome, to }, position) {
    const result = { committed: `Then ${node} learned that it was committed.`, replaced: `Then ${node} replaced it with the new leader's entry.` }[outcome];
    return [`Entry ${index} in ${node}'s log: ${subjects(wants, total)}.`, to > position ? 'It is waiting for a majority.' : result];
  }

  leadership({ node, term, votes, to, cause }, position) {
    const { voters = [] } = this.history.node(node).at(Math.min(to, position))?.group ?? {};
    if (to <= position) return [`${node} is no longer the leader.`, `A leader needs the support of ${majority(voters)}.`];
    const reason = votes.length ? `${nodeNames(votes)} voted for ${node} in term ${term}.` : voters.length > 1 ? `This is term ${term}.` : 'It is the only voter so far.';
    return [`${node} is the leader.`, cause ? `${cause} ${reason}` : reason];
  }

  gates({ node, gates, twice, to }, position) {
    const hasEnded = to <= position;
    return [`${node} ${hasEnded ? 'ran' : 'runs'} ${gateList(gates)}.`, twice.length && `Another node ${hasEnded ? 'ran' : 'runs'} ${gateList(twice)}, too.`];
  }

  move({ from, to, gates, start, x }) {
    return [`${capital(gateList(gates))} moved from ${from} to ${to}.`, `${from} had stopped ${this.lasted(start, x)} earlier.`];
  }

  /** Describes which nodes have taken gates for the same reason. */
  takeover({ subject: why, reports, election }, position) {
    const known = reports.filter(report => report.x <= position), nodes = [...new Set(known.map(report => report.node))], end = this.findEnd(why, position);
    const taken = name => known.filter(report => report.node === name).flatMap(report => report.gates).sort((a, b) => a - b);
    const moves = nodes.map(name => `${name} takes ${gateList(taken(name))}`).join(', ');
    if (election) return [`${end ? end.text + ' ' : ''}${election.node} wins the election for term ${election.term}.`, `Then ${moves}.`];
    if (!end) return [`${moves}.`, this.explainTakeover(nodes.at(-1), why, position)];
    const passed = this.time(known.at(-1).x) - this.time(end.x ?? Infinity);
    const later = passed >= .05 ? `, ${duration(passed)} later` : ''; // in a tab, no time passes
    return [`${end.text} Its gates move to ${nodeNames(nodes)}.`, `${moves}${later}.`];
  }

  /** Returns how the node in a reason such as "larry failed" has ended, or null if it still runs. */
  findEnd(why, position) {
    const [, name, end] = /^(\S+) (failed|left)$/.exec(why) ?? [];
    if (end === 'left') return { text: `${name} has left.` };
    return end && this.history.node(name).at(position)?.state === 'dead' ? { text: `${name} has died.`, x: this.findLife(name, 'died', position)?.x } : null;
  }

  findLife(node, turn, position) { return this.history.lives.findLast(life => life.node === node && life.turn === turn && life.x <= position); }

  /** Explains why a node has taken a gate. why is the reason that the node gave. */
  explainTakeover(node, why, position) {
    const [, name] = /^(\S+) failed$/.exec(why) ?? [];
    // With --ledger raft, a node that starts its gates again repeats the reason for which it once took them.
    if (name && this.history.node(node).at(position)?.sees.has(name)) return '';
    if (name) return `${node} believes that ${name} has failed. ${this.explainSilence(name, node, position)}`;
    if (why.startsWith('moved by ')) return `The command came from ${why.slice('moved by '.length)}.`;
    if (why === 'both sides ran it') return 'Both sides ran it, and one of them keeps it.';
    return why === 'new gate' ? 'The lot has more gates now.' : why && `Reason: ${why}.`;
  }

  /** Says where each gate runs that several nodes run. The gates of a side can still move after it has taken them. */
  twice({ node, why, x, groups: before }, position) {
    const now = this.sharedGates(position), groups = now.length ? now : before, all = groups.flatMap(group => group.gates).sort((a, b) => a - b);
    const run = `${all.length > 1 ? 'run' : 'runs'} ${groups.every(({ owners }) => owners.length === 2) ? 'on two' : 'on several'} nodes at once`;
    const reason = this.explainTakeover(node, why, x);
    if (groups.length === 1) return [`${capital(gateList(all))} ${run}: ${nodeNames(groups[0].owners)}.`, reason];
    if (groups.length > MOST_GROUPS) return [`${all.length} gates ${run}.`, reason];
    const places = groups.map(({ gates, owners }) => `${nodeNames(owners)} run ${gateList(gates)}`);
    return [`${capital(gateList(all))} ${run}.`, places.join('; ') + '.'];
  }

  /** Returns the gates that several nodes run at a position, in groups with the same owners. */
  sharedGates(x) {
    const groups = new Map(), all = new Set(this.history.running(x).flatMap(node => node.at(x).gates));
    for (const gate of [...all].sort((a, b) => a - b)) {
      const owners = this.history.ownersOf(gate, x), key = owners.join();
      if (owners.length > 1) groups.set(key, { owners, gates: [...groups.get(key)?.gates ?? [], gate] });
    }
    return [...groups.values()];
  }

  /** Describes that nodes wrongly count another one as failed. */
  doubt({ subject, reports }, position) {
    const names = reports.filter(report => report.x <= position).map(report => report.node);
    return [`${nodeNames(names)} ${names.length > 1 ? 'believe' : 'believes'} that ${subject} has failed.`, this.explainSilence(subject, names.at(-1), position)];
  }

  /** Says why a node does not hear another one, if the page knows. */
  explainSilence(name, node, position) {
    if (this.history.node(name).at(position)?.state === 'paused') return `${name} is only paused.`;
    return this.isCut(`${name}>${node}`, position) ? `The cut blocks ${name}'s messages.` : `${name} did not answer in time.`;
  }

  /** Describes that nodes see another one again, which they had counted as failed. */
  reunion({ subject, reports }, position) {
    const names = reports.filter(report => report.x <= position).map(report => report.node);
    return [`${nodeNames(names)} ${names.length > 1 ? 'see' : 'sees'} ${subject} again.`];
  }

  life({ node, turn, x, gates, isBack }, position) {
    switch (turn) {
      case 'started': return [`${node} ${isBack ? 'is back as a new process' : 'has started'}.`];
      case 'left': return [`${node} has left.`, 'It told the others before it shut down.'];
      case 'paused': return [`${node} is paused.`, 'Its process is frozen, so it cannot answer.'];
      case 'silent': return [`This page has lost contact with ${node}.`, 'It may be down or just slow. Nobody can tell yet.'];
      case 'heard': return [`This page can reach ${node} again.`];
      case 'resumed': {
        const pause = this.findLife(node, 'paused', x);
        return [`${node} has resumed.`, pause && `Its process was frozen for ${this.lasted(pause.x, x)}.`];
      }
      case 'died': {
        if (this.history.hidden.has('takeovers')) return [`${node} has died.`];
        const { voters = [] } = this.history.node(node).at(x).group ?? {};
        const dead = voters.filter(name => this.history.node(name).at(x)?.state === 'dead').length;
        if (dead && 2 * dead >= voters.length) return [`${node} has died.`, `The lot is unavailable: ${majority(voters)} must agree.`];
        const idle = gates.filter(gate => !this.history.ownersOf(gate, position).length);
        return [`${node} has died.`, idle.length ? `No node is running ${gateList(idle)} now.` : gates.length && `It ran ${gateList(gates)}.`];
      }
    }
  }

  /** Describes a period in which all nodes had the same lot, or in which they had not. */
  agreement({ equal, before, from, to }, position) {
    if (!equal) return ['The nodes have different lots.'];
    const begin = Math.max(from, this.history.scale.start), [node] = this.history.running(begin);
    if (!node) return ['All nodes had the same lot.']; // the page has forgotten them
    const { taken, spaces } = node.at(begin), plates = node.vehicles(begin).map(vehicle => vehicle.plate);
    const twice = [...new Set(plates.filter((plate, i) => plates.indexOf(plate) !== i))];
    const gates = to > position && this.compareGates(this.history.running(position).map(n => n.at(position)));
    const what = taken > spaces ? `All nodes agree: ${count(taken, 'vehicle')} in ${count(spaces, 'space')}.` : gates || 'All nodes have the same lot.';
    if (twice.length) return [what, `${nodeNames(twice)} came in twice because neither node knew of the other entry.`];
    const pull = before && this.history.arrows.findLast(arrow => arrow.asked && arrow.x >= before.from && arrow.x <= from);
    return [what, before && `They had differed for ${this.lasted(before.from, from)}.${pull ? ` ${pull.to} asked ${pull.from} for what it had missed.` : ''}`];
  }

  /** Describes that the lot is full on each side of a cut network, with different vehicles. */
  full({ parts, vehicles, spaces }) {
    return [parts === 2 ? 'Both sides are full.' : `All ${parts} sides are full.`, vehicles && `Together they let in ${count(vehicles, 'vehicle')} for ${count(spaces, 'space')}.`];
  }

  /** Describes a vehicle in the lot of a node. */
  vehicle({ plate, node }, position) {
    const entries = this.history.node(node).vehicles(position).filter(vehicle => vehicle.plate === plate);
    const change = this.history.changes.get(entries[0]?.dot), came = entries.map(entry => `at ${entry.node} through gate ${entry.gate}`);
    if (entries.length > 1) return [`${plate} came in twice: ${list(came)}.`, 'Neither node knew of the other entry.'];
    return change && [describeChanges(change.node, [change]), `${clock(change.at).slice(0, 8)}. ${describeSpread(this.history, change, position)}`];
  }

  verdict({ outcome, checks, began }, position) {
    const since = began && outcome === 'kept' ? ` since this lot began at ${clock(began).slice(0, 8)}` : '';
    const what = `Verdict: ${VERDICTS[outcome] ?? outcome}${since}.`, isShown = c => c.name !== 'gates' || !this.history.hidden.has('gates');
    const over = this.history.running(position).map(node => node.at(position)).find(view => view.taken > view.spaces);
    if (outcome === 'kept' && over) { // without its reason, the headline would contradict the lots below it
      const reason = over.group ? 'Raft refuses new vehicles, but users may close spaces' : 'The crdt ledger does not promise this limit';
      return [what, `${capital(count(over.taken, 'vehicle'))} in ${count(over.spaces, 'space')}? ${reason}.`];
    }
    const check = checks.find(c => outcome === 'kept' ? c.level === 'allowed' && isShown(c) : c.level === outcome);
    if (!check) return [what, checks.some(c => c.level === 'allowed') ? '' : `All ${checks.length} checks passed.`];
    return [what, capital(check.text.split(';')[0]) + (outcome === 'kept' ? '. That is allowed.' : '.')];
  }

  /** Describes the nodes with which the page begins. */
  beginning(_, position) {
    const nodes = [...this.history.nodes.values()].filter(node => isUp(node.at(position)));
    if (nodes.length < 2) return nodes.map(node => `${node.name} is running alone.`);
    const views = this.history.running(position).map(node => node.at(position)), { spaces } = views[0] ?? nodes[0].at(position);
    const isSame = new Set(views.map(view => view.content)).size < 2 && !this.compareGates(views);
    return [`${nodes.length} nodes share a lot with ${count(spaces, 'space')}.`, isSame && 'Each keeps its own list of vehicles.'];
  }

  gap() { return ['This page has missed some events.', 'From here on, the picture is complete again.']; }
}

/**
 * Names what some changes are about, for example "ABC 123". If users have made some of them, the others do not matter.
 * total is the number of changes, if the list has only some.
 */
function subjects(changes, total) {
  const ofUsers = changes.filter(isFromUser), named = ofUsers.length ? ofUsers : changes.filter(change => change.what === 'claim');
  const names = [...new Set(named.map(({ what, plate, key, gate }) => plate ?? (what === 'set' ? SETTINGS[key] ?? key : `the claim to gate ${gate}`)))];
  return names.length > 3 || total > changes.length ? `${names[0]} and ${(total ?? named.length) - 1} more` : list(names) || 'gate counters';
}

const learned = changes => changes.length ? `learned of ${subjects(changes)}` : 'got the whole lot';
