// Package session plays scripted sessions: text files that start real nodes, type commands at their
// prompts, and fail when an answer is not as expected. Therefore a script is a demonstration, a test
// and a document. docs/scripting.md explains the language. These rules complete it:
//
//   - A word that begins with # begins a comment, except in prose and in double quotes.
//   - In start and restart, the first word that begins with - and all words after it are flags. The
//     words before it are names. Quotes have no meaning there.
//   - With "quit", the node of the prompt leaves. With "kill-node NODE", that node dies. With "kill-node"
//     alone, the node of the prompt dies. If a node ends for another reason, the script fails.
//   - A node refuses a command only by answering with an error. A node that ends, or that does not
//     answer in time, has not refused.
//   - A command at a node that "pause NODE" has paused ends the pause. The command races with the
//     messages that the node has missed, and almost always wins.
//   - The punctuation . , ; : ( ) and quotes around a word do not count in comparisons. A word in
//     quotes is not a range.
//   - The answer is everything that the prompt shows for the command: output, warnings and errors.
//
// Each run has its own directory with a new cookie, so its nodes find only each other. At the end of
// the run, the nodes and the directory are gone. If the process is killed, its nodes leave, because
// their input ends, but the directory remains.
//
// Non-goals: conditions, loops and variables; comparing values that differ from run to run, such as
// times and digests; nodes on other hosts.
package session
