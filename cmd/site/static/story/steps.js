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
  title: 'The computers didn’t do what this story expected.',
  text: 'The picture and their answers show what happened instead.',
};

const allHave = (nodes, cars) => nodes.picture.lots.every(lot => lot.cars.length === cars && lot.spaces === 3);
const isHalfway = nodes => nodes.picture.messages.filter(message => message.share >= .5).length === 2;

export async function tell(nodes) {
  const overfull = await tellCRDT(nodes);
  tellDeath(nodes);
  const refusing = await tellRaft(nodes);
  const lots = [
    { ...overfull, name: 'CRDT', verdict: { gives: 'works when cut off', costs: 'can overfill the lot' } },
    { ...refusing, name: 'Raft', verdict: { gives: 'never overfills the lot', costs: 'refuses when cut off' } },
  ];
  nodes.sayAbout({ lots, cables: [], messages: [] }, {
    chapter: 'The trade-off',
    title: 'When cables break, you have to choose.',
    text: 'Here is the price larry paid under each rule. With a CRDT, decisions can clash. With Raft, an isolated computer must stop.',
  });
}

/** Returns larry's lot after the merge. */
async function tellCRDT(nodes) {
  const chapter = 'Rule 1: each computer decides alone (CRDT)';
  await nodes.start('crdt', SETUP);
  nodes.arrive('larry', TAXI);
  nodes.say({
    chapter: 'A distributed system in two minutes',
    title: 'Three computers share one parking lot.',
    text: 'They are called larry, gary and harry. Each keeps its own copy of the lot and runs one gate.',
    button: 'Let the taxi in',
  });

  nodes.succeed(nodes.ask('larry', 1));
  nodes.until(() => isHalfway(nodes));
  nodes.say({
    chapter,
    title: 'larry lets the taxi in and tells the others.',
    text: 'larry doesn’t ask first. Until its messages arrive, only its own copy has the taxi.',
    button: 'Deliver the messages',
  });

  nodes.until(() => allHave(nodes, 2));
  nodes.say({
    chapter,
    title: 'Now all three copies agree.',
    text: 'One space is left. But what if the messages cannot get through?',
    button: 'Cut larry’s cables',
  });

  cutAndArrive(nodes);
  nodes.say({
    chapter,
    title: 'Two cars want the last space. Who gets in?',
    text: 'The blue car is at larry’s gate, and the pink car is at gary’s. The two computers cannot talk.',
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
    text: 'Each computer looked only at its own copy and saw a free space. Messages to the other side were lost.',
    button: 'Repair the cables',
  });

  nodes.succeed(nodes.type('larry', 'heal'));
  nodes.until(() => allHave(nodes, 4));
  nodes.say({
    chapter,
    title: 'The copies merge: four cars in three spaces.',
    text: 'Data that merges like this is a conflict-free replicated data type (CRDT). No car had to wait, but the lot is overfull.',
    button: 'Crash harry',
  });
  return nodes.lot('larry');
}

function tellDeath(nodes) {
  nodes.succeed(nodes.type('harry', 'kill-node'));
  nodes.until(() => nodes.lot('harry').isDead && nodes.owner(3));
  nodes.expect(allHave(nodes, 4));
  nodes.say({
    chapter: 'A computer fails',
    title: `harry dies, and ${nodes.owner(3).name} takes over its gate.`,
    text: 'The other two copies still have every car. But could a stricter rule have kept the fourth car out?',
    button: 'Start again with Raft',
  });
}

/** Returns larry's lot when it has refused a car. */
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
    text: 'Under the rule called Raft, a car waits at the gate until a majority agrees: two of the three computers.',
    button: 'Deliver the messages',
  });

  nodes.succeed(taxi);
  nodes.until(() => allHave(nodes, 2));
  nodes.say({
    chapter,
    title: 'A majority agrees, and the gate opens.',
    text: 'The taxi had to wait for an answer. Again, one space is left.',
    button: 'Cut larry’s cables',
  });

  cutAndArrive(nodes);
  nodes.say({
    chapter,
    title: 'The same cut, the same cars. Who gets in now?',
    text: 'Blue asks larry first, and then pink asks gary. Each car needs a yes from two computers.',
    choices: ['Blue', 'Pink', 'Neither'],
  });

  // Until the nodes have noticed the cut, a request may go to the old leader, and then its outcome is unknown.
  const hasNewLeader = () => !nodes.leader('larry') && ['gary', 'harry'].includes(nodes.leader('gary'));
  nodes.skipUntil(() => hasNewLeader() && !nodes.lot('larry').gates.length && [1, 2, 3].every(gate => nodes.owner(gate)));
  const blue = nodes.ask('larry', 1);
  nodes.until(() => blue.answer);
  nodes.expect(!blue.ok && nodes.lot('larry').arrival?.isRefused && allHave(nodes, 2));
  nodes.say({
    chapter,
    title: 'larry refuses even though a space is free.',
    text: 'larry alone isn’t a majority, so it turns every car away. The others assume it’s dead and take over its gate.',
    button: 'Let the pink car try',
  });
  const refusing = nodes.lot('larry');

  nodes.succeed(nodes.ask('gary', 2));
  nodes.until(() => nodes.lot('harry').cars.length === 3);
  nodes.say({
    chapter,
    replies: [
      { text: 'Blue? It came first, but larry is alone.' },
      { text: 'Right: only one side can have a majority.', isRight: true },
      { text: 'Neither? gary and harry can still agree.' },
    ],
    title: 'Only the pink car gets in.',
    text: 'gary and harry are two out of three, so they carry on without larry.',
    button: 'Repair the cables',
  });

  nodes.leave('larry');
  nodes.succeed(nodes.type('larry', 'heal'));
  nodes.until(() => allHave(nodes, 3));
  nodes.succeed(nodes.type('larry', 'gate 1 move larry'));
  nodes.until(() => nodes.owner(1)?.name === 'larry');
  nodes.say({
    chapter,
    title: 'larry catches up: three cars in three spaces.',
    text: 'Raft kept the lot correct. The price: larry couldn’t serve anyone while it was cut off.',
    button: 'Compare the two rules',
  });
  return refusing;
}

function cutAndArrive(nodes) {
  nodes.succeed(nodes.type('larry', CUT));
  nodes.arrive('larry', BLUE);
  nodes.arrive('gary', PINK);
}
