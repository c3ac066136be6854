// Says how the same commands have ended under both ledgers. It uses only the answers and the figures of the two runs.
import { count, duration } from './page/words.js';

/**
 * Each run has commands, each with its reply unless none has come, and the values of its figures. Returns a sentence,
 * and the first command that has succeeded in only one run, if there is one.
 */
export function describeDifference(crdt, raft) {
  const pairs = crdt.commands.map(({ node, line, reply }, i) => ({ node, line, crdt: reply, raft: raft.commands[i].reply }));
  const onlyCRDT = pairs.filter(pair => pair.crdt?.ok && !pair.raft?.ok), onlyRaft = pairs.filter(pair => pair.raft?.ok && !pair.crdt?.ok);
  const clauses = [
    onlyCRDT.length && `Raft did not confirm ${count(onlyCRDT.length, 'command')} that the CRDT carried out`,
    onlyRaft.length && `Raft carried out ${count(onlyRaft.length, 'command')} that the CRDT did not confirm`,
  ].filter(Boolean);
  const outcome = clauses.join(', and ') || 'The same commands succeeded with both';
  const sentence = [outcome, compareExcess(crdt.values, raft.values) ?? (!clauses.length && compareWaits(crdt.values, raft.values))];
  return { sentence: sentence.filter(Boolean).join('; ') + '.', example: onlyCRDT[0] ?? onlyRaft[0] };
}

function compareExcess(crdt, raft) {
  if (crdt.over === raft.over) return null;
  const excess = ({ over }) => over ? `had ${count(over, 'vehicle')} too many` : 'never overfilled the lot';
  return `the CRDT ${excess(crdt)}, and Raft ${excess(raft)}`;
}

function compareWaits(crdt, raft) {
  const [ofCRDT, ofRaft] = [crdt, raft].map(({ p99_ms: wait }) => wait ? duration(wait) : 'no time');
  return ofCRDT !== ofRaft && `the slowest answers took ${ofCRDT} with the CRDT and ${ofRaft} with Raft`;
}
