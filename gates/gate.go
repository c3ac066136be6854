// Package gates places each gate on a node, and runs the gates that belong to this one.
//
// There is no coordinator. A node records a claim in the ledger before it runs a gate, and [Decide] is a pure function
// of the membership and those claims, so nodes with the same view agree without talking to each other. A [Controller]
// carries out the decision. Each gate is an actor under a supervisor that restarts it after a crash (Hewitt, Bishop and
// Steiger 1973; Armstrong 2003).
//
// Start with placement.go, then read plan.go and controller.go.
package gates

import (
	"context"
	"errors"
	"fmt"

	"parking/lot"
)

// ErrElsewhere is returned when the gate isn't running on this node, or stops before accepting the request. The request
// had no effect.
var ErrElsewhere = errors.New("gates: the gate does not run here")

// ErrBusy is returned when a request times out waiting for its turn at the gate. The request had no effect.
var ErrBusy = errors.New("gates: the gate is busy")

// ErrCrashed is returned when the gate panics while handling a request, which may or may not have taken effect.
var ErrCrashed = errors.New("gates: the gate crashed")

// A Passage is the entry or exit of a vehicle through a gate.
type Passage struct {
	Plate lot.Plate
	Out   bool   // true for an exit
	For   string // the node where the request originated
}

// A RecordFunc records a passage in the ledger. It returns a receipt, or a [*lot.Refusal] if the vehicle may not
// pass. Different gates may call it concurrently.
type RecordFunc[R any] func(lot.GateID, Passage) (receipt R, err error)

// A gate is an actor that handles one request at a time. Its mailbox is unbuffered, so no request is ever left in a
// queue: one whose sender gives up is never handled, and senders that are waiting when the gate crashes are served
// after it restarts.
type gate[R any] struct {
	id      lot.GateID
	record  RecordFunc[R]
	mailbox chan request[R]
	cancel  context.CancelFunc // stops the gate after its current request
	stopped chan struct{}      // closed when the supervisor exits
}

type request[R any] struct {
	passage Passage
	crash   bool            // panic instead of recording the passage
	reply   chan<- reply[R] // buffered, so that replying never blocks
}

type reply[R any] struct {
	receipt R
	err     error
}

// Serve handles requests until ctx is done. The supervisor calls it again after a panic.
func (g *gate[R]) Serve(ctx context.Context) error {
	for ctx.Err() == nil { // select alone might pick a request even though ctx is done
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
	out.receipt, out.err = g.record(g.id, r.passage)
}

// String identifies the gate to its supervisor.
func (g *gate[R]) String() string { return fmt.Sprintf("gate %d", g.id) }
