// Turns the events and the messages of the nodes into a picture, the plain object that drawing.js draws.

const NAMES = ['larry', 'gary', 'harry'];
const CABLES = [['larry', 'gary'], ['larry', 'harry'], ['gary', 'harry']];

// The gists of messages come from cmd/internal/tab. The picture leaves out all messages that are not about a car.
const BRINGS_CARS = ['cars', 'proposal'];
const SIGNS = { proposal: 'question', confirmation: 'yes' };

const newNode = name => ({
  name,
  spaces: 0,
  entries: new Map(), // by plate
  gates: new Map(), // by number: whether the node runs the gate. A gate that stops and starts within a step keeps its lane.
  openGate: undefined,
  arrival: undefined, // the car in front of the node
  askedAt: undefined, // when that car asked to enter
  note: undefined, // what the node has done in the present step
  isDead: false,
  leader: '',
  proposed: undefined, // the plate of an entry that is in Raft's log, but not committed
});

export class Scene {
  nodes = Object.fromEntries(NAMES.map(name => [name, newNode(name)]));
  cuts = []; // such as "larry>gary"
  travelling = []; // the messages about cars that are on their way
  losses = []; // the messages that the present cut has stopped

  /** cars has the plate and the colour of each car that may come. */
  constructor(cars) { this.cars = new Map(cars.map(car => [car.plate, car])); }

  hear(event) {
    const node = this.nodes[event.node];
    switch (event.kind) {
      case 'change':
      case 'merge':
        node.spaces = event.spaces;
        for (const change of event.made ?? []) if (change.what === 'entry') this.park(node, change, event.at);
        break;
      case 'gate':
        for (const gate of event.gates) this.switchGate(node, gate, event.on);
        break;
      case 'refused':
        if (node.arrival?.plate !== event.plate || event.why === 'unknown') break;
        node.arrival = { ...node.arrival, isRefused: true };
        node.note = { text: 'turned away', tone: 'bad' };
        break;
      case 'life':
        node.isDead = event.turn === 'died';
        break;
      case 'group':
        node.leader = event.group.leader;
        node.proposed = event.group.log.flatMap(entry => entry.wants ?? []).find(change => change.what === 'entry')?.plate;
        break;
      case 'fault':
        this.cuts = event.on ? event.cut : [];
        this.losses = [];
        break;
      case 'lost': {
        const entry = [...node.entries.values()].find(({ dot }) => event.dots?.includes(dot));
        if (entry) this.losses.push({ from: node.name, to: event.to, colour: this.cars.get(entry.plate).colour, isLost: true });
      }
    }
  }

  /** Takes the messages that are on their way at a time. */
  see(messages, time) {
    this.travelling = messages.flatMap(message => {
      const { from, to, sent, latency } = message, contents = this.read(message);
      return contents ? { from, to, ...contents, share: (time - sent) / latency } : [];
    });
    for (const { from, sign } of this.travelling) if (sign === 'yes') this.nodes[from].note ??= { text: 'agrees', tone: 'good' };
  }

  switchGate(node, gate, isOn) {
    node.gates.set(gate, Boolean(isOn));
    // A dead node reports nothing, so its gates stay in the picture until another node starts them.
    const dead = Object.values(this.nodes).find(other => other.isDead && other.gates.get(gate));
    if (!isOn || !dead) return;
    dead.gates.delete(gate);
    node.note = { text: `takes gate ${gate}`, tone: 'good' };
  }

  /** Puts a car in front of a node, or takes it away. The nodes know nothing of a car until it asks to enter. */
  place(name, car) {
    Object.assign(this.nodes[name], { arrival: car, note: undefined });
  }

  /** Notes that the car in front of a node has asked to enter. */
  ask(name, time) {
    Object.assign(this.nodes[name], { askedAt: time, note: { text: 'car waiting' } });
  }

  park(node, entry, time) {
    node.entries.set(entry.plate, entry);
    if (node.arrival?.plate !== entry.plate) return;
    node.arrival = undefined;
    node.openGate = entry.gate;
    const waited = Math.round(time - node.askedAt);
    node.note = { text: waited ? `in after ${waited} ms` : 'in at once', tone: 'good' };
  }

  /** Forgets what belongs to the last step. A note stays while its car is outside. */
  beginStep() {
    for (const node of Object.values(this.nodes)) {
      node.gates = new Map([...node.gates].filter(([, isOn]) => isOn));
      node.openGate = undefined;
      if (!node.arrival) node.note = undefined;
    }
  }

  picture() {
    // Gossip sends each change several times. One envelope stands for all copies.
    const isFirst = (message, i, all) => i === all.findIndex(({ from, to }) => from === message.from && to === message.to);
    return {
      lots: Object.values(this.nodes).map(node => this.lot(node)),
      cables: CABLES.map(([from, to]) => ({ from, to, isCut: this.cuts.includes(`${from}>${to}`) })),
      messages: [...this.travelling, ...this.losses].filter(isFirst),
    };
  }

  lot({ name, spaces, entries, gates, openGate, arrival, isDead, note }) {
    // The nodes do not assign spaces. Cars park in the order of their entries, so equal copies look the same.
    const parked = [...entries.values()].sort((a, b) => a.at - b.at || a.plate.localeCompare(b.plate));
    return {
      name,
      spaces,
      cars: parked.map(entry => this.cars.get(entry.plate)),
      gates: [...gates.keys()].filter(number => gates.get(number)).map(number => ({ number, isOpen: number === openGate })),
      arrival,
      isDead,
      note,
    };
  }

  /** Returns the colour of the car that a message is about, and its sign. Returns nothing for other messages. */
  read({ from, to, gist }) {
    const sender = this.nodes[from], receiver = this.nodes[to];
    const news = [...sender.entries.keys()].find(plate => !receiver.entries.has(plate));
    if (news && BRINGS_CARS.includes(gist)) return { colour: this.cars.get(news).colour };
    if (sender.proposed && SIGNS[gist]) return { colour: this.cars.get(sender.proposed).colour, sign: SIGNS[gist] };
  }
}
