// The story: what it types at the nodes, what it expects of them, and what it then says. recorder.js plays it.
//
// A step says only what the lines above it have awaited or checked. If the nodes do something else, the story ends there.

const WHITE = { plate: 'WHITE', colour: 'white' };
const TAXI = { plate: 'TAXI', colour: 'yellow' };
const BLUE = { plate: 'BLUE', colour: 'blue' };
const PINK = { plate: 'PINK', colour: 'pink' };
export const CARS = [WHITE, TAXI, BLUE, PINK];

const SETUP = ['set spaces 3', 'set gates 3', 'await converged', 'gate 2 move gary', 'gate 3 move harry', 'gate 1 enter WHITE'];
const CUT = 'partition larry | gary harry';

/** The last step of a story in which the nodes have surprised us. */
export const SURPRISE = {
  title: 'The computers have not done what this story expects.',
  text: 'The picture and their answers show what has happened instead.',
};

const allHave = (nodes, cars) => nodes.picture.lots.every(lot => lot.cars.length === cars && lot.spaces === 3);
const isHalfway = nodes => nodes.picture.messages.filter(message => message.share >= .5).length === 2;

export async function tell(nodes) {
  const overfull = await tellCRDT(nodes);
  tellDeath(nodes);
  const refusing = await tellRaft(nodes);
  const summarize = (lot, name, gives, costs) => ({ ...lot, name, notes: [{ text: gives, tone: 'good' }, { text: costs, tone: 'bad' }] });
  const lots = [
    summarize(overfull, 'CRDT', 'always answers', 'can overfill'),
    summarize(refusing, 'Raft', 'never overfills', 'needs a majority'),
  ];
  nodes.sayAbout({ lots, cables: [], messages: [] }, {
    chapter: 'The trade-off',
    title: 'When the network breaks, you have to choose.',
    text: 'A CRDT keeps every gate working, but can overfill the lot. Raft never overfills it, but a cut-off computer turns cars away.',
  });
}

/** Returns larry's lot after the merge. */
async function tellCRDT(nodes) {
  const chapter = 'Rule 1: each computer decides alone';
  await nodes.start('crdt', SETUP);
  nodes.arrive('larry', TAXI);
  nodes.say({
    chapter: 'A distributed system in two minutes',
    title: 'Three computers share one parking lot.',
    text: 'Each keeps its own copy of the lot, and runs one of its gates.',
    button: 'Let the taxi in',
  });

  nodes.succeed(nodes.ask('larry', 1));
  nodes.until(() => isHalfway(nodes));
  nodes.say({
    chapter,
    title: 'larry lets the taxi in, and tells the others.',
    text: 'Until the messages arrive, only larry’s copy has the taxi.',
    button: 'Deliver the messages',
  });

  nodes.until(() => allHave(nodes, 2));
  nodes.say({
    chapter,
    title: 'Now all three copies agree.',
    text: 'One space is left. So far, the network has worked.',
    button: 'Cut larry’s cables',
  });

  cutAndArrive(nodes);
  nodes.say({
    chapter,
    title: 'Two cars want the last space. Who gets in?',
    text: 'larry cannot reach the others, and they cannot reach larry.',
    choices: ['Both', 'Only one', 'Neither'],
  });

  nodes.succeed(nodes.ask('gary', 2));
  nodes.until(() => nodes.lot('harry').cars.length === 3);
  nodes.succeed(nodes.ask('larry', 1));
  nodes.say({
    chapter,
    replies: [
      { text: 'Right: nobody can stop the second car.', isRight: true },
      { text: 'Only one? For that, they would have to talk.' },
      { text: 'Neither? That is safe, but this rule never waits.' },
    ],
    title: 'Both get in.',
    text: 'Each computer has asked only its own copy, and each copy had a free space.',
    button: 'Repair the cables',
  });

  nodes.succeed(nodes.type('larry', 'heal'));
  nodes.until(() => allHave(nodes, 4));
  nodes.say({
    chapter,
    title: 'The copies merge: four cars in three spaces.',
    text: 'Data that merges by itself is called a CRDT. No car has waited, and none is forgotten, but the lot is too full.',
    button: 'Crash harry',
  });
  return nodes.lot('larry');
}

function tellDeath(nodes) {
  const findHeir = () => nodes.picture.lots.find(lot => !lot.isDead && lot.gates.some(gate => gate.number === 3));
  nodes.succeed(nodes.type('harry', 'kill-node'));
  nodes.until(() => nodes.lot('harry').isDead && findHeir());
  nodes.expect(allHave(nodes, 4));
  nodes.say({
    chapter: 'A computer fails',
    title: `harry dies, and ${findHeir().name} takes over its gate.`,
    text: 'The other two copies still have every car. But could a stricter rule have kept the fourth car out?',
    button: 'Start again with Raft',
  });
}

/** Returns larry's lot while it is cut off. */
async function tellRaft(nodes) {
  const chapter = 'Rule 2: a majority decides (Raft)';
  await nodes.start('raft', SETUP);
  nodes.arrive('larry', TAXI);
  const taxi = nodes.ask('larry', 1);
  nodes.until(() => isHalfway(nodes));
  nodes.expect(allHave(nodes, 1));
  nodes.say({
    chapter,
    title: 'This time, larry asks first.',
    text: 'Under Raft, a car waits at the gate until two of the three computers have agreed.',
    button: 'Deliver the messages',
  });

  nodes.succeed(taxi);
  nodes.until(() => allHave(nodes, 2));
  nodes.say({
    chapter,
    title: 'A majority agrees, and the gate opens.',
    text: `The taxi has waited ${Math.round(taxi.took)} milliseconds for the answer. Again, one space is left.`,
    button: 'Cut larry’s cables',
  });

  cutAndArrive(nodes);
  nodes.say({
    chapter,
    title: 'The same cut, the same cars. Who gets in now?',
    text: 'Each car needs two of the three computers.',
    choices: ['Both', 'Only pink', 'Neither'],
  });

  // Until the nodes have noticed the cut, a request may go to the old leader, and then its outcome is unknown.
  nodes.until(() => !nodes.leader('larry') && ['gary', 'harry'].includes(nodes.leader('gary')));
  const blue = nodes.ask('larry', 1);
  nodes.succeed(nodes.ask('gary', 2));
  nodes.until(() => blue.answer);
  nodes.expect(nodes.lot('larry').arrival?.isRefused);
  nodes.say({
    chapter,
    replies: [
      { text: 'Both? larry finds no second computer to agree.' },
      { text: 'Right: only one side can have a majority.', isRight: true },
      { text: 'Neither? gary and harry can still agree.' },
    ],
    title: 'Only the pink car gets in.',
    text: 'gary and harry are a majority, so they go on. larry is alone: it gives up its gate, and refuses every car.',
    button: 'Repair the cables',
  });
  const refusing = nodes.lot('larry');

  nodes.leave('larry');
  nodes.succeed(nodes.type('larry', 'heal'));
  nodes.until(() => allHave(nodes, 3));
  nodes.say({
    chapter,
    title: 'larry catches up: three cars in three spaces.',
    text: 'Raft has kept the lot correct. The price: larry could serve nobody while it was cut off.',
    button: 'Compare the two rules',
  });
  return refusing;
}

function cutAndArrive(nodes) {
  nodes.succeed(nodes.type('larry', CUT));
  nodes.arrive('larry', BLUE);
  nodes.arrive('gary', PINK);
}
