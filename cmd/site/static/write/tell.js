// Tells a failure as a story. Backticks in its sentences mark code.
import { Mistake, formatCall } from './code.js';
import { liveEntries, nodeOf, plateOf } from './replicas.js';

const list = words => new Intl.ListFormat('en').format(words.map(String));
const quote = value => `\`${JSON.stringify(value)}\``;
const atNode = (moment, node) => moment.at.find(replica => replica.node === node);

/** Returns the lots of a moment as plain data. A counter lists no cars, so its lot shows those that its node has heard of. */
const toLots = ({ at }) => at.map(({ node, state, got, inside }) => ({ node, state, got, plates: Array.isArray(got) ? got : inside }));

function tellStep(moment, moments) {
  const { step: { kind, node, plate, theirs }, before } = moment, { state } = atNode(before, node), from = theirs?.node;
  const step = { kind, node, plate, from, lots: toLots(moment) };
  const returns = (name, ...values) => `${formatCall(name, [state, ...values])} → ${JSON.stringify(atNode(moment, node).state)}`;
  if (kind === 'enter') return { ...step, sentence: `${plate} comes in at ${node}.`, call: returns('enter', node, plate) };
  if (kind === 'leave') return { ...step, sentence: `${plate} leaves at ${node}.`, call: returns('leave', node, plate) };
  if (kind === 'send') return { ...step, sentence: `${node} sends its state, but the message is delayed.` };
  const isRepeated = moments.slice(1, moments.indexOf(moment)).some(({ step }) => step.node === node && step.theirs === theirs);
  const sentence = kind === 'merge'
    ? `${node} merges the state of ${from}${isRepeated ? ' again' : ''}.`
    : `The message of step ${moments.findIndex(other => other.late)} reaches ${node}${isRepeated ? ' again' : ' late'}.`;
  return { ...step, sentence, call: returns('merge', theirs.state) };
}

/** Returns "lost" if read has given too little, and otherwise "extra". */
function findFault({ got, right }) {
  const isLost = Array.isArray(got) ? right.some(plate => !got.includes(plate)) : got < right;
  return isLost ? 'lost' : 'extra';
}

/** Says what becomes of a wrong read if no car moves any more, and all nodes merge. */
function tellOutlook(replicas, moment) {
  let settled;
  try {
    settled = replicas.settle(moment.at);
  } catch (error) {
    if (error instanceof Mistake) return []; // the story that has been found matters more
    throw error;
  }
  const [first] = settled, fault = findFault(first) === 'lost' ? 'lost a car' : 'a car too many';
  if (settled.some(({ got }) => quote(got) !== quote(first.got))) {
    return `Even after more merges, the nodes differ: ${list(settled.map(({ node, got }) => `${node} reads ${quote(got)}`))}.`;
  }
  if (first.isWrong) return `After more merges, all nodes read ${quote(first.got)}: they agree, but have ${fault}.`;
  return 'More merges would repair this, but `read` must be right after each step.';
}

function tellWrongRead({ wrong }, { replicas, moment, nameSteps }) {
  const { node, got, right, facts } = wrong, isLost = findFault(wrong) === 'lost';
  let title = `${node} ${isLost ? 'has lost a car' : 'counts too many cars'}`, entries = facts.entries, exit = '';
  if (Array.isArray(got)) {
    const plate = isLost ? right.find(plate => !got.includes(plate)) : got.find(plate => !right.includes(plate));
    entries = (isLost ? liveEntries(facts) : entries).filter(entry => plateOf(entry) === plate);
    title = isLost ? `${node} has lost ${plate}` : `${node} lists a car that ${entries.length ? 'has left' : 'it has not heard of'}`;
    const them = entries.length > 1 ? 'them' : 'it';
    exit = isLost ? `, and of no exit that had seen ${them}` : `, but an exit has removed ${them}`;
  }
  const reason = `${node} has heard of ${entries.length ? nameSteps(entries) + exit : 'no such entry'}`;
  const ending = [`At ${node}, \`read\` gave ${quote(got)}. The right answer is ${quote(right)}: ${reason}.`, tellOutlook(replicas, moment)].flat();
  return { title, ending, blamed: [node] };
}

function tellOverfull({ entries }, { replicas, moment }) {
  const reads = moment.at.map(({ node, got }) => `${quote(got)} at ${node}`);
  const cars = entries.map(entry => `${plateOf(entry)} at ${nodeOf(entry)}`);
  return {
    title: `${entries.length} cars are in ${replicas.task.spaces} spaces`,
    ending: [
      `\`read\` gave ${list(reads)}. No exit has removed the entries of ${list(cars)}.`,
      `At most ${replicas.task.spaces} such entries may exist at any time, even before the nodes have merged.`,
    ],
    blamed: [moment.step.node],
  };
}

function tellRefusal({ plate }, { replicas, moment }) {
  const [{ got, facts }] = moment.at, free = replicas.task.spaces - liveEntries(facts).length;
  const call = moment.at.map(({ node, state }) => `${formatCall('enter', [state, node, plate])} → null`).join('\n');
  return {
    title: 'A space is free, but nobody gets in',
    lastStep: { kind: 'refuse', plate, lots: toLots(moment), sentence: `${plate} asks at each node, and each refuses.`, call },
    ending: [
      `All nodes have heard of everything, and \`read\` gave ${quote(got)}. So ${free === 1 ? 'one space is' : `${free} spaces are`} free.`,
      `One of the nodes must let ${plate} in.`,
    ],
    blamed: [],
  };
}

/** Returns { title, start, steps, ending, blamed }: start has the first lots, and each step has the lots after it. */
export function tell(replicas, { moment, failure }) {
  const moments = [moment];
  while (moments[0].before) moments.unshift(moments[0].before);
  const findStep = entry => moments.findIndex(({ at }) => at.some(({ facts }) => facts.entries.includes(entry)));
  const nameSteps = entries => `the ${entries.length > 1 ? 'entries of steps' : 'entry of step'} ${list(entries.map(findStep).sort())}`;
  const tellEnd = { read: tellWrongRead, limit: tellOverfull, progress: tellRefusal }[failure.rule];
  const { lastStep = [], ...end } = tellEnd(failure, { replicas, moment, nameSteps });
  return { ...end, start: toLots(moments[0]), steps: moments.slice(1).map(next => tellStep(next, moments)).concat(lastStep) };
}
