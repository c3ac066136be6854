package session

import (
	"context"

	"parking/node"
	"parking/repl"
)

// Nodes are the nodes of one session: processes of this computer, or nodes in a browser tab. Only one goroutine at a
// time calls Start and End.
type Nodes interface {
	// Start starts nodes at the same moment, and blocks until all are ready.
	Start(ctx context.Context, names, flags []string) error
	// End blocks until a node has ended in the given way.
	End(ctx context.Context, name string, how Ending) error
	// Shell returns the shell at the prompt of a node that was started.
	Shell(name string) *repl.Shell
	// Running returns the names of the nodes that run, in the order of their start.
	Running() []string
	// Check returns an error if a node has ended unexpectedly since the last call.
	Check() error
}

// pausable is implemented by Nodes that answer no command while they are paused.
type pausable interface {
	firstAwake(context.Context) (name string) // see FirstAwake
}

// An Ending says how a node ends.
type Ending int

// The values of Ending.
const (
	Leave      Ending = iota + 1 // End makes the node leave the cluster, and fails unless the node does so in good order
	Kill                         // End kills the node
	ByCommand                    // a command of the session ends the node
	Unexpected                   // the node has stopped answering; Check reports why it has ended
)

// startNodes starts nodes at the same moment and blocks until all are ready.
func (p *player) startNodes(ctx context.Context, names, flags []string) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "startup", p.cfg.Start)
	defer cancel()
	return p.nodes.Start(ctx, names, flags)
}

// awaitVotes gives new Raft nodes time to become voters. They answer commands before that, and if the next step killed
// a voter too early, the group would lose its quorum for good.
func (p *player) awaitVotes(ctx context.Context, names []string) {
	if p.ledger != node.RaftLedger {
		return
	}
	var sessions []repl.Session
	for _, name := range names {
		sessions = append(sessions, p.nodes.Shell(name).Session)
	}
	repl.AwaitVotes(ctx, sessions...)
}

// stopNode ends a node, and blocks until the node has ended.
func (p *player) stopNode(ctx context.Context, name string, how Ending) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "the step", p.cfg.Step)
	defer cancel()
	return p.nodes.End(ctx, name, how)
}
