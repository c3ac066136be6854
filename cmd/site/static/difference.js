// Says how the same commands have ended under both ledgers. It uses only the answers and the figures of the two runs.
import { count } from './page/words.js';

/**
 * Each run has commands, each with its reply unless none has come, and its figures. Returns a sentence, and the first
 * command that has succeeded in only one run, if there is one. Like the table, the sentence counts only entries and exits.
 */
export function describeDifference(crdt, raft) {
  const pairs = crdt.commands.map(({ node, line, reply }, i) => ({ node, line, crdt: reply, raft: raft.commands[i].reply }));
  const differing = pairs.filter(pair => !pair.crdt?.ok !== !pair.raft?.ok);
  const [onlyCRDT, onlyRaft] = ['crdt', 'raft'].map(ledger => differing.filter(pair => pair[ledger]?.ok && pair[ledger].isRequest));
  const clauses = [
    onlyCRDT.length && `Raft did not confirm ${requests(onlyCRDT)} that the CRDT carried out`,
    onlyRaft.length && `Raft carried out ${requests(onlyRaft)} that the CRDT did not confirm`,
  ].filter(Boolean);
  const outcome = clauses.join(', and ') || `The same ${differing.length ? 'entries and exits' : 'commands'} succeeded with both`;
  const costs = [compareLosses(crdt.values, raft.values), compareExcess(crdt.values, raft.values)].filter(Boolean);
  const sentence = [outcome, ...costs, !clauses.length && !costs.length && compareWaits(crdt, raft)];
  return { sentence: sentence.filter(Boolean).join('; ') + '.', example: onlyCRDT[0] ?? onlyRaft[0] ?? differing[0] };
}

const requests = ({ length }) => length === 1 ? '1 entry or exit' : `${length} entries or exits`;

function compareLosses(crdt, raft) {
  const changes = lost => lost ? count(lost, 'confirmed change') : 'nothing';
  if (crdt.lost === raft.lost) return crdt.lost && `each lost ${changes(crdt.lost)}`;
  return `the CRDT lost ${changes(crdt.lost)}, and Raft lost ${changes(raft.lost)}`;
}

function compareExcess(crdt, raft) {
  if (crdt.over === raft.over) return null;
  const excess = ({ over }) => over ? `had ${count(over, 'vehicle')} too many` : 'never overfilled the lot';
  return `the CRDT ${excess(crdt)}, and Raft ${excess(raft)}`;
}

/** Quotes the last row of the table, which is the 99th percentile. */
function compareWaits(crdt, raft) {
  const [ofCRDT, ofRaft] = [crdt, raft].map(({ figures }) => figures.at(-1)[1]);
  return crdt.values.accepted > 0 && ofCRDT !== ofRaft && `the slowest answers took ${ofCRDT} with the CRDT and ${ofRaft} with Raft`;
}
