package session

import (
	"context"

	"parking/node"
	"parking/repl"
)

// Nodes is the cluster that a session runs on: local processes, or nodes inside a browser tab. Start and End are never
// called concurrently.
type Nodes interface {
	// Start starts the nodes concurrently and waits until all are ready.
	Start(ctx context.Context, names, flags []string) error
	// End stops a node if the Ending calls for that, and waits for it to exit.
	End(ctx context.Context, name string, how Ending) error
	// Shell returns a node's shell. The node must have been started.
	Shell(name string) *repl.Shell
	// Running lists the running nodes in start order.
	Running() []string
	// Check returns an error for an unexpected exit that it hasn't reported yet.
	Check() error
}

// pausable is implemented by Nodes that can't respond to commands while paused.
type pausable interface {
	firstAwake(context.Context) (name string) // see FirstAwake
}

// An Ending tells [Nodes.End] how a node is to exit.
type Ending int

// The ways a node can exit.
const (
	Leave      Ending = iota + 1 // shut it down gracefully; an unclean exit is an error
	Kill                         // kill it without warning
	ByCommand                    // just wait, because a command has told it to exit
	Unexpected                   // its connection broke; wait, so that Check can report why
)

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

func (p *player) stopNode(ctx context.Context, name string, how Ending) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "the step", p.cfg.Step)
	defer cancel()
	return p.nodes.End(ctx, name, how)
}
