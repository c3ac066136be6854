// Package repl parses and runs the commands typed at a node's prompt, and renders their answers as text or JSON. Start
// with command.go, which defines [Command], then read shell.go and engine.go.
//
// # From the prompt to a command
//
// Each terminal has a [Shell] and each node has an [Engine]. They may be in different processes, so they talk through the
// [Session] interface. A line takes the same path whether it comes from a prompt, a pipe or a script:
//
//  1. Package console passes the line to [Shell.Exec].
//  2. [Parse] strips any node prefix, splits the rest into words and looks up the command.
//  3. [CommandLine.Route] picks the node, as described below.
//  4. If the command needs the terminal's state or files, the Shell calls its runAtTerminal function. Otherwise it
//     hands the line to its Session: either the Engine itself, or an attach.Client that relays it over a Unix socket.
//  5. [Engine.Exec] waits until the node is ready and calls the command's run function, which operates on the [Node].
//
// Both kinds of function are invoked by call.execute, which checks the arguments and writes the answer. Some commands have
// both: "load" reads a file in the terminal, then sends the contents to the node.
//
// # Node prefixes
//
// In "gary> read", the prefix selects the node. Route only decides on a name. How that name is resolved depends on where
// the line was entered:
//
//   - At a prompt or in a script, the Shell gets a Session from its [Connector] and swaps it in for one command or, after a
//     bare "gary>", until "quit" (visit.go). The usual Connector is host.ConnectHere, which finds gary in this
//     machine's runtime directory, dials its socket and checks that it belongs to the same lot.
//   - On a node's live page, [ExecFromPage] passes the name to node.Node.ExecOn, which looks gary up in the member list
//     and sends it the line over the network. There, [ExecForPage] hands it straight to the Engine.
//
// # Finding a command
//
// Most commands are in a file of the same name. The rest are grouped as follows:
//
//	lot.go            track_entry, track_exit, spaces
//	gates.go          gate, gates, rebalance
//	members.go        members, status
//	processfaults.go  kill-node, restart, pause, resume, clock
//	partition.go      partition, isolate
//	faults.go         heal, faults
//	page.go           ui
//	terminal.go       quit, clear, time, events, history
package repl
