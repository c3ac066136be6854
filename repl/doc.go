// Package repl holds the commands of a node: their table, the parser, and the rendering of answers as text and JSON.
//
// A Shell reads the lines of one terminal. It runs commands that concern only the terminal and sends all others to
// the node through a Session. An Engine is the Session for terminals in the node's own process; package attach
// provides a Session over a unix socket. Therefore a prompt, a pipe, a script and an attached terminal behave alike.
//
// A file has the name of its command. These files hold several:
//
//	lot.go            track_entry, track_exit, spaces
//	gates.go          gate, gates, rebalance
//	members.go        members, status
//	processfaults.go  kill-node, restart, pause, resume, clock
//	partition.go      partition, isolate
//	faults.go         heal, faults
//	page.go           ui, and how live pages run commands
//	terminal.go       quit, clear, time, events, history
package repl
