// Package session plays scripted sessions: text files that start real nodes, type commands at their prompts and check
// the answers. One script serves as demo, test and documentation.
//
// [Parse] turns a file or Markdown page into a [Script]. [Play] runs its steps against some [Nodes], and hands each
// comment, command and answer to the caller as a [Scene], which a [Screen] can print and record. Start reading at
// script.go, then run.go and command.go.
//
// docs/scripting.md describes the language. Some finer points:
//
//   - A word that starts with # begins a comment, except in prose or inside double quotes.
//   - In start and restart, the flags begin at the first word that starts with -. Quotes don't group words there.
//   - Besides the kill, stop and restart steps, "quit" and "kill-node" may stop a node. Any other exit fails the session.
//   - Only an error response counts as a refusal; a crash or timeout doesn't.
//   - A command for a paused node resumes it. The command races with the node's backlog of messages, and almost always
//     wins.
//   - Under Raft, start and restart wait a few seconds for the node to become a voter.
//   - Matching ignores quotes and the punctuation . , ; : ( ) around a word. A quoted word is never a range.
//   - An answer is everything the prompt prints for a command: output, warnings and errors.
//
// [Run] isolates its nodes with a temporary directory and a fresh cookie, and cleans up afterwards. If the process is
// killed, the nodes see EOF on stdin and leave, but the directory stays behind.
//
// Non-goals: conditionals, loops and variables; checking nondeterministic values such as times and digests; nodes on
// other hosts.
package session
