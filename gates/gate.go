// Package gates decides which node runs which gate, and runs the gates of one node.
//
// A node that runs a gate records a claim to it. Decide is a pure function of the members and these claims. So nodes
// that know the same members and claims reach the same decision without asking each other. A Controller carries out the
// decision. A gate is an actor with a mailbox, and a supervisor restarts the gate after a crash (Hewitt, Bishop and
// Steiger 1973; Armstrong 2003).
package gates

import (
	"context"
	"errors"
	"fmt"

	"parking/lot"
)

// ErrElsewhere says that a gate does not run on this node, or stopped before it handled the request.
// Nothing was changed.
var ErrElsewhere = errors.New("gates: the gate does not run here")

// ErrBusy says that a gate did not handle a request in time. Nothing was changed.
var ErrBusy = errors.New("gates: the gate is busy")

// ErrCrashed says that a gate crashed during a request. The outcome of the request is unknown.
var ErrCrashed = errors.New("gates: the gate crashed")

// A Passage is the entry or exit of a vehicle through a gate.
type Passage struct {
	Plate lot.Plate
	Out   bool   // the vehicle leaves the parking lot; otherwise it enters
	For   string // the node whose user sent the vehicle
}

// A Book records a passage and returns a receipt, or refuses the passage with a *lot.Refusal. Several gates may
// call the function at the same time.
type Book[R any] func(lot.GateID, Passage) (receipt R, err error)

// A gate is an actor: it takes the requests from its mailbox one after the other. The mailbox has no buffer, so a
// request stays with its sender until the gate takes it. If the sender gives up before that, the gate never handles the
// request. If the gate crashes, the waiting senders reach it after its restart.
type gate[R any] struct {
	id      lot.GateID
	book    Book[R] // Keeper.Start copies it from the Keeper
	mailbox chan request[R]
	cancel  context.CancelFunc // stops the gate after its current request
	stopped chan struct{}      // closes when the gate has stopped for good
}

type request[R any] struct {
	passage Passage
	crash   bool            // make the gate panic instead of recording a passage
	reply   chan<- reply[R] // has room for one reply, so that the gate does not wait for the sender
}

type reply[R any] struct {
	receipt R
	err     error
}

// Serve handles requests until ctx ends. After a panic the supervisor calls Serve again.
func (g *gate[R]) Serve(ctx context.Context) error {
	for ctx.Err() == nil { // select alone could choose a request after ctx has ended
		select {
		case <-ctx.Done():
		case r := <-g.mailbox:
			g.handle(r)
		}
	}
	return ctx.Err()
}

func (g *gate[R]) handle(r request[R]) {
	out := reply[R]{err: ErrCrashed}
	defer func() { r.reply <- out }()
	if r.crash {
		out.err = nil
		panic("told to crash")
	}
	out.receipt, out.err = g.book(g.id, r.passage)
}

// String returns the gate's name for messages of its supervisor.
func (g *gate[R]) String() string { return fmt.Sprintf("gate %d", g.id) }
