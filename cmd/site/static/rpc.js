// Translates the messages of go.etcd.io/raft into the RPCs of figure 2 in the Raft paper.
import { entryRange } from './page/words.js';

/** @typedef {{name: string, fields: Record<string, string | number | boolean>, meaning: string}} RPC */

const PRE_VOTE = 'This trial run isn’t in figure 2. It starts no term and uses up no vote.';

/** @type {(part: Record<string, any>) => RPC | undefined} Takes a tab.part with its sender and receiver. */
export function describeRPC({ type, from, to, term = 0, index = 0, logTerm = 0, entries = 0, commit = 0, reject, rejectHint = 0 }) {
  const candidate = { term, candidateId: from, lastLogIndex: index, lastLogTerm: logTerm }, vote = { term, voteGranted: !reject };
  const voting = 'A node votes once per term, and only for a log that is at least as up to date as its own.';
  /** @type {(success: boolean, meaning: string) => RPC} */
  const reply = (success, meaning) => ({ name: 'AppendEntries reply', fields: { term, success }, meaning });
  switch (type) {
    case 'MsgApp': {
      const range = entries ? entryRange(index + 1, index + entries).split(' ')[1] : '';
      return {
        name: 'AppendEntries',
        fields: { term, leaderId: from, prevLogIndex: index, prevLogTerm: logTerm, entries: `[${range}]`, leaderCommit: commit },
        meaning: `${to} accepts it only if its own log has entry ${index} from term ${logTerm}.`,
      };
    }
    case 'MsgAppResp':
      if (reject) return reply(false, `${from} has no matching entry ${index}, and suggests retrying after entry ${rejectHint}.`);
      // The library answers a deposed leader with nothing but the new term.
      return index ? reply(true, `${from}’s log matches up to entry ${index}.`) : reply(false, `${to}’s term is over.`);
    case 'MsgHeartbeat':
      return {
        name: 'AppendEntries (heartbeat)',
        fields: { term, leaderId: from, entries: '[]', leaderCommit: commit },
        meaning: 'Unlike those in the paper, these heartbeats don’t compare the logs.',
      };
    case 'MsgHeartbeatResp': return { name: 'AppendEntries reply (heartbeat)', fields: { term }, meaning: `${from} still follows ${to}.` };
    case 'MsgVote': return { name: 'RequestVote', fields: candidate, meaning: voting };
    case 'MsgVoteResp': return { name: 'RequestVote reply', fields: vote, meaning: voting };
    case 'MsgPreVote': return { name: 'RequestVote (pre-vote)', fields: candidate, meaning: PRE_VOTE };
    case 'MsgPreVoteResp': return { name: 'RequestVote reply (pre-vote)', fields: vote, meaning: PRE_VOTE };
  }
}

/** @type {(part: Record<string, any>) => string | undefined} Returns the name and the fields as text that wraps only between fields. */
export function formatRPC(part) {
  const rpc = describeRPC(part);
  return rpc && `${rpc.name}\n` + Object.entries(rpc.fields).map(([name, value]) => `${name}=${value}`).join('  ');
}
