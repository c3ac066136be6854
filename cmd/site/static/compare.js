// Repeats the run with both ledgers. Each of the two pictures is this page again, in a frame, with a worker of its own.
import { $, make } from './page/dom.js';

const SETTLING = 3e6; // microseconds after the end of the run, in which commands that wait for a majority get their answers

export async function compare({ past, program }) {
  const until = past.until + SETTLING, table = $('#comparison tbody');
  table.replaceChildren();
  const replies = await Promise.all(['crdt', 'raft'].map(ledger => new Promise(measured => {
    const inputs = past.inputs.filter(input => ledger === 'crdt' || input.kind === 'command'); // raft sends other messages
    const scenario = { ...past, setup: { ...past.setup, ledger }, inputs: [...inputs, { kind: 'measure', at: until }], until };
    $(`#comparison .${ledger}`).replaceChildren(Object.assign(make('iframe'), {
      src: location.pathname, title: `The run with --ledger ${ledger}`, run: { scenario, program }, measured,
    }));
  })));
  const [crdt, raft] = replies, failed = replies.find(reply => !reply.ok);
  for (const cells of failed ? [[failed.answer]] : crdt.figures.map((row, i) => [...row, raft.figures[i][1]])) {
    const row = make('tr', cells[1] === cells[2] ? '' : 'differs', table);
    for (const text of cells) make('td', '', row).textContent = text;
  }
}
