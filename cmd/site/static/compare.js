// Repeats the run with both ledgers. Each of the two pictures is this page again, in a frame, with a worker of its own.
import { underLedger } from './scenario.js';
import { describeDifference } from './difference.js';
import { $, isolatePlates, make, setText } from './page/dom.js';

export async function compare({ past, program }) {
  $('#comparison tbody').replaceChildren();
  $('#comparison dl').replaceChildren();
  setText($('#difference'), 'Replaying your commands under both ledgers…');
  const [crdt, raft] = await Promise.all(['crdt', 'raft'].map(ledger => repeat(past, program, ledger)));
  const failed = [crdt, raft].find(run => !run.ok);
  if (failed) return setText($('#difference'), `The page cannot compare the runs: ${failed.answer}.`);
  const { sentence, example } = describeDifference(crdt, raft);
  setText($('#difference'), sentence + (raft.hasDisks && !crdt.hasDisks ? ' Only the Raft run has disks.' : ''));
  if (example) renderExample(example);
  crdt.figures.forEach(([meaning, value], i) => {
    const other = raft.figures[i][1], row = make('tr', value === other ? '' : 'differs', $('#comparison tbody'));
    for (const text of [meaning, value, other]) make('td', '', row).textContent = text;
  });
}

/** Repeats a run in the frame of a ledger. Returns the reply to measure, the commands with their replies, and hasDisks. */
async function repeat(past, program, ledger) {
  const isOwn = ledger === (past.setup.ledger || 'crdt');
  const inputs = past.inputs.filter(input => isOwn || input.kind === 'command'); // the other ledger sends other messages
  const setup = isOwn ? past.setup : underLedger(past.setup, ledger);
  const scenario = { ...past, setup, inputs: [...inputs, { kind: 'measure', at: past.until }] };
  const replies = await new Promise(finish => $(`#comparison .${ledger}`).replaceChildren(Object.assign(make('iframe'), {
    src: location.pathname, title: `The run with --ledger ${ledger}`, run: { scenario, program }, finish,
  })));
  const commands = inputs.map((input, i) => ({ ...input, reply: replies.get(i + 1) })).filter(input => input.kind === 'command');
  return { ...replies.get(scenario.inputs.length), commands, hasDisks: setup.hasDisks };
}

/** Shows a command with its answers in both runs. */
function renderExample(example) {
  const list = $('#comparison dl');
  make('dt', '', list).textContent = `${example.node}> ${isolatePlates(example.line)}`;
  for (const ledger of ['crdt', 'raft']) {
    make('dd', '', list).textContent = `${ledger}: ${example[ledger]?.answer.trim().split('\n')[0] ?? 'no answer yet'}`;
  }
}
