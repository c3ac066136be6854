// Runs the cluster outside the thread of the page, and decides how fast its time passes. The speed changes nothing in
// the run: it only decides when the page learns what happens.

// These imports are dynamic because Firefox reports no error when a worker's static import fails.
const imports = Promise.all([import('./download.js'), import('./run.js'), import('./wasm_exec.js')]);
imports.catch(reportError);

const FRAME = 16; // milliseconds between two reports to the page
const SLOWEST = 1 / 1000;
const REST = 20e6; // microseconds without an event, after which time stands still, so that the run stays short to repeat
const DULL = 2e6; // microseconds without an event, after which a run that the viewer only watches hurries to its next command
const LONGEST_STEP = 5e6; // microseconds
const INTO_FLIGHT = 1000; // microseconds for which a step goes on, so that a new message is visible between its nodes

const stopping = new AbortController();
let module, run, lastFrame;
let latest; // the number of the run that the page shows
let speed = 1; // 0 is a pause; 'messages' is slow motion only while a message with news is on its way
let skipsGossip = false; // that slow motion ignores UDP packets, because the viewer is watching Raft
let isResting = false; // time stands still until the next input

const requests = {
  /** Runs a scenario to its end as fast as possible. It also waits for the setup, and for the figures of a comparison. */
  async open({ scenario, number, program }) {
    run = null;
    latest = number;
    const [{ download }, { Run }] = await imports;
    const reportShare = share => postMessage({ task: 'Downloading the nodes', share, isDownloading: share < 1 });
    module ??= program ?? download(reportShare, stopping.signal);
    const next = await Run.start(await module, scenario), { until = 0, inputs } = scenario;
    const awaited = inputs.at(-1)?.kind === 'measure' ? inputs.length : 0;
    while (!next.failure && (next.now < until || !next.replies.has(awaited))) {
      report(next, number, until ? { task: 'Repeating the run', share: next.now / until } : { task: 'Starting the nodes' });
      await new Promise(done => setTimeout(done));
      if (number !== latest) return;
      const end = performance.now() + 100, isLate = () => performance.now() > end;
      if (next.now < until) next.advance(until, isLate);
      else next.advance(Infinity, () => isLate() || next.replies.has(awaited));
    }
    run = next;
    isResting = until > 0;
    report(run, number, { isOpen: true, program: await module, replies: run.replies });
  },

  speed(request) {
    ({ speed, skipsGossip } = request);
    if (request.wakes) wake();
  },

  input({ input }) {
    wake();
    return { added: run.add(input) };
  },

  /** Runs a scenario on nodes of its own, and returns the reply to its last input. It never yields, so the page's run waits. */
  async story({ scenario }) {
    const [, { Run }] = await imports;
    const copy = await Run.start(await module, scenario), last = scenario.inputs.length;
    while (!copy.failure && !copy.replies.has(last)) {
      postMessage({ task: 'Saving the session', share: copy.now / (scenario.until + 1) });
      const end = performance.now() + 100;
      copy.advance(Infinity, () => performance.now() > end || copy.replies.has(last));
      copy.events.length = 0;
    }
    return { story: copy.replies.get(last) ?? { ok: false, answer: copy.failure } };
  },

  /** Goes to the next moment at which a message leaves or arrives. */
  step() {
    const { moves } = run;
    run.advance(run.now + LONGEST_STEP, () => run.moves > moves);
    run.advance(run.now + INTO_FLIGHT);
  },

  /** Takes the place of Worker.terminate, which can crash Chromium's tab while the program is compiling. */
  async stop() {
    stopping.abort();
    await Promise.allSettled([module]);
    close();
  },
};

function wake() {
  isResting = false;
  if (run) run.activeAt = run.now;
}

/** Sends the page the new events, and the present state of the run. */
function report({ events, messages, inputs, handled, coming, now, time, digest, failure }, number, more) {
  postMessage({
    events: events.splice(0), messages: [...messages.values()], inputs: inputs.slice(0, handled),
    number, coming, now, time, digest, failure, isResting, ...more,
  });
}

const hasNews = () => [...run.messages.values()].some(({ state, routine, tcp }) => state === 'sent' && !routine && (tcp || !skipsGossip));

setInterval(() => {
  const began = performance.now(), passed = Math.min(began - lastFrame, 3 * FRAME) || 0; // a slow computer does not hurry later
  lastFrame = began;
  if (!run || run.failure || isResting || !speed) return;
  const isFast = speed === 'messages' && !hasNews(), rate = speed === 'messages' ? isFast ? 1 : SLOWEST : speed;
  const isDull = run.coming?.kind === 'command' && run.now - run.activeAt > DULL; // before a slide, the viewer needs the time to read
  const until = Math.max(run.now + Math.round(passed * rate * 1000), isDull ? Math.min(run.now + DULL / 10, run.coming.at) : 0);
  run.advance(until, () => performance.now() > began + 3 * FRAME || isFast && hasNews());
  const isAwaited = run.inputs.some(({ kind }, i) => kind === 'command' && !run.replies.has(i + 1));
  isResting = !isAwaited && !run.coming && run.now - run.activeAt > REST * Math.max(1, rate);
  report(run, latest);
}, FRAME);

onmessage = async ({ data }) => {
  try {
    const more = await requests[data.kind](data);
    if (run) report(run, latest, more);
  } catch (error) {
    if (data.kind === 'open') postMessage({ error: (await imports)[0].describeFailure(error) });
    else postMessage({ failure: `The nodes cannot run: ${error.message}. Reload the page.` });
  }
};
