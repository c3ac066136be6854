// Tells a failure as a story. Backticks in its sentences mark code.
import { Mistake, formatCall } from './code.js';
import { findBrokenLaw } from './laws.js';
import { liveEntries, plateOf } from './replicas.js';

const MAX_NAMED = 4; // steps in one phrase

const list = words => new Intl.ListFormat('en').format(words.map(String));
const quote = value => `\`${JSON.stringify(value)}\``;
const atNode = (situation, node) => situation.at.find(replica => replica.node === node);

/** Returns the lots of a situation as plain data. A counter lists no cars, so its lot shows those that its node has heard of. */
const toLots = ({ at }) => at.map(({ node, state, got, inside }) => ({ node, state, got, plates: Array.isArray(got) ? got : inside }));

function tellStep(situation, situations) {
  const { step: { kind, node, plate, theirs }, before } = situation, { state } = atNode(before, node), from = theirs?.node;
  const step = { kind, node, plate, from, lots: toLots(situation) };
  const returns = (name, ...values) => `${formatCall(name, [state, ...values])} → ${JSON.stringify(atNode(situation, node).state)}`;
  if (kind === 'enter') return { ...step, sentence: `${plate} comes in at ${node}.`, call: returns('enter', node, plate) };
  if (kind === 'leave') return { ...step, sentence: `${plate} leaves at ${node}.`, call: returns('leave', node, plate) };
  if (kind === 'send') return { ...step, sentence: `${node} sends its state, but the message is delayed.` };
  const earlier = situations.slice(1, situation.length).map(({ step }) => step);
  const isRepeated = earlier.some(step => step.node === node && step.theirs === theirs);
  const sentence = kind === 'merge'
    ? `${node} merges ${from}’s state${isRepeated ? ' again' : ''}.`
    : `The message from step ${earlier.findLastIndex(step => step.kind === 'send') + 1} reaches ${node}${isRepeated ? ' again' : ' late'}.`;
  return { ...step, sentence, call: returns('merge', theirs.state) };
}

/** Names some steps of one kind, such as "the entries in steps 1 and 3". */
function nameSteps(one, many, steps) {
  if (steps.length > MAX_NAMED) return `the ${steps.length} ${many} from step ${steps[0]} to step ${steps.at(-1)}`;
  return `the ${steps.length > 1 ? `${many} in steps` : `${one} in step`} ${list(steps)}`;
}

function nameEntries(entries, situations) {
  const steps = entries.map(entry => situations.findIndex(({ at }) => at.some(({ facts }) => facts.entries.includes(entry))));
  return nameSteps('entry', 'entries', steps.sort((a, b) => a - b));
}

const hasLost = ({ got, right }) => Array.isArray(got) ? right.some(plate => !got.includes(plate)) : got < right;

const cars = n => n === 1 ? 'one car' : `${n.toLocaleString('en', { maximumSignificantDigits: 12 })} cars`;

/** Says how far a wrong read is off, in words that follow "has" or "have". A list can be off in both directions. */
function tellDifference({ got, right }) {
  const excess = (a, b) => Array.isArray(a) ? a.filter(plate => !b.includes(plate)).length : a - b;
  const lost = excess(right, got), extra = excess(got, right);
  const phrases = [];
  if (extra > 0) phrases.push(`${cars(extra)} too many`);
  if (lost > 0) phrases.push(`lost ${lost === 1 ? 'a car' : cars(lost)}`);
  return phrases.join(' and have ');
}

/** Says what becomes of a wrong read if no car moves any more, and all nodes merge. */
function tellOutlook(replicas, situation) {
  let settled;
  try {
    settled = replicas.settle(situation.at);
  } catch (error) {
    if (error instanceof Mistake) return []; // the story that has been found matters more
    throw error;
  }
  const [first] = settled, reads = list(settled.map(({ node, got }) => `${node} reads ${quote(got)}`));
  const differ = settled.some(({ got }) => quote(got) !== quote(first.got));
  if (differ) return `Even after two more rounds of merges, the nodes differ: ${reads}.`;
  if (!first.isWrong) return 'More merges would repair this, but `read` must be right after each step.';
  return `After more merges, all nodes read ${quote(first.got)}: they agree, but have ${tellDifference(first)}.`;
}

function explainCount(wrong, situations) {
  const { node, facts: { entries } } = wrong;
  return {
    title: `${node} ${hasLost(wrong) ? `has ${tellDifference(wrong)}` : 'counts too many cars'}`,
    reason: `${node} has heard of ${entries.length ? `${nameEntries(entries, situations)}, and each entry counts once` : 'no entries'}`,
  };
}

// A story has no needless step, so the wrong node has heard of each exit in it.
function explainList(wrong, situations) {
  const { node, got, right, facts } = wrong, isLost = hasLost(wrong);
  const plate = isLost ? right.find(plate => !got.includes(plate)) : got.find(plate => !right.includes(plate));
  const entries = (isLost ? liveEntries(facts) : facts.entries).filter(entry => plateOf(entry) === plate);
  if (!entries.length) return { title: `${node} lists an unknown car`, reason: `${node} hasn’t heard of any entry for ${quote(plate)}` };
  const exits = situations.flatMap(({ step }, i) => step?.kind === 'leave' && step.plate === plate ? i : []);
  const exit = nameSteps('exit', 'exits', exits), entry = nameEntries(entries, situations);
  if (!isLost) return { title: `${node} lists a car that has left`, reason: `${exit} removed ${entry}`, note: `${plate} has left` };
  const rule = exits.length ? `. An exit removes only the entries that its node has seen, so ${exit} did not` : '';
  return { title: `${node} has lost ${plate}`, reason: `nothing has removed ${entry}${rule}`, note: `lost ${plate}` };
}

function tellWrongRead({ wrong }, replicas, situations) {
  const { title, reason, note } = (replicas.task.counts ? explainCount : explainList)(wrong, situations);
  const verdict = `At ${wrong.node}, \`read\` returned ${quote(wrong.got)}. The right answer is ${quote(wrong.right)}: ${reason}.`;
  return { title, ending: [verdict].concat(tellOutlook(replicas, situations.at(-1))), blame: { node: wrong.node, note } };
}

function tellOverfull({ entries }, { task }, situations) {
  const { at, step } = situations.at(-1), reads = at.map(({ node, got }) => `${quote(got)} at ${node}`);
  return {
    title: `${entries.length} cars are in ${task.spaces} spaces`,
    ending: [
      `\`read\` returned ${list(reads)}.`,
      `Each node has its own copy, but there is only one lot, and ${nameEntries(entries, situations)} each take a space in it. ` +
        'The nodes should have refused one of these cars.',
    ],
    blame: { node: step.node, note: 'one too many' },
  };
}

function tellRefusal({ plate }, replicas, situations) {
  const situation = situations.at(-1), [{ got, facts }] = situation.at, { spaces } = replicas.task;
  const call = situation.at.map(({ node, state }) => `${formatCall('enter', [state, node, plate])} → null`).join('\n');
  const isSettled = replicas.settle(situation.at).every((replica, i) => replica === situation.at[i]);
  return {
    title: 'there is room, but nobody gets in',
    lastStep: { kind: 'refuse', plate, lots: toLots(situation), sentence: `${plate} tries every node, and they all refuse.`, call },
    ending: [
      `No node has missed an entry or an exit. \`read\` returned ${quote(got)}, with ${spaces - liveEntries(facts).length} of ${spaces} ` +
        `spaces free. So at least one node must let ${plate} in.`,
      isSettled ? 'More merges change nothing.' : 'A space may take a few merges to reach another node. But after two more rounds of ' +
        'merges, each node still refuses.',
    ],
  };
}

function tellGrowth({ large: { node, size }, limit }) {
  const [has, allowed] = [size, limit].map(n => n.toLocaleString('en'));
  return {
    title: `${node}’s state grows too fast`,
    ending: [`\`read\` is still right, but the state has ${has} characters and the limit is ${allowed}. Soon no message ` +
      'could carry it. Avoid storing duplicates.'],
    blame: { node, note: 'too large' },
  };
}

/** Returns the different states of a story, each with the name of its first appearance. */
function nameStates(situations) {
  const names = new Map();
  for (const { at, length } of situations) {
    for (const { node, state } of at) {
      const json = JSON.stringify(state);
      if (!names.has(json)) names.set(json, `${node}’s ${length ? `state after step ${length}` : 'initial state'}`);
    }
  }
  return [...names].map(([json, name]) => ({ json, name }));
}

/** Returns { title, start, steps, ending, blame, law, proof }: start has the first lots, and each step has the lots after it. */
export function tell({ replicas, situation, failure }) {
  const situations = [situation];
  while (situations[0].before) situations.unshift(situations[0].before);
  const tellEnd = { read: tellWrongRead, size: tellGrowth, limit: tellOverfull, progress: tellRefusal }[failure.rule];
  const { lastStep = [], ...end } = tellEnd(failure, replicas, situations);
  const steps = situations.slice(1).map(next => tellStep(next, situations)).concat(lastStep);
  return { ...end, ...findBrokenLaw(replicas, nameStates(situations)), start: toLots(situations[0]), steps };
}
