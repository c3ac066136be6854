// Package lifecycle knows whether a node is starting, joining, ready or ending, and why it is not ready.
package lifecycle

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A Lifecycle keeps the [State] of one node from its start to its end. It is safe for concurrent use.
type Lifecycle struct {
	node  string
	ready chan struct{}
	ended chan struct{}
	err   error // set before ended is closed

	mu    sync.Mutex
	state State
	since [numPhases]time.Time // when the node first entered each phase
}

// New returns the lifecycle of a node in the phase Starting.
func New(node string) *Lifecycle {
	return &Lifecycle{node: node, ready: make(chan struct{}), ended: make(chan struct{})}
}

// State returns the current phase of the node, and the reason for it.
func (l *Lifecycle) State() State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

// Since returns when the node first entered a phase, or the zero time if it never did.
func (l *Lifecycle) Since(p Phase) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.since[p]
}

// Enter records that the node has entered a phase or got a problem; see [State.Enter]. It reports whether this has
// changed the state.
func (l *Lifecycle) Enter(p Phase, reason string) (changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.state
	l.state = before.Enter(p, reason)
	if l.since[p].IsZero() {
		l.since[p] = time.Now()
	}
	if p == Ready {
		close(l.ready)
	}
	return l.state != before
}

// Solve records that a problem of the node is over.
func (l *Lifecycle) Solve(problem Phase) { l.Enter(problem, "") }

// End records that the node has ended. err is the error that the node's Run returns.
func (l *Lifecycle) End(err error) {
	l.Enter(Ended, "")
	l.err = err
	close(l.ended)
}

// Ready returns a channel that closes when the node is Ready for the first time.
func (l *Lifecycle) Ready() <-chan struct{} { return l.ready }

// IsReady reports whether the node has entered the phase Ready. It returns true even if the node has a problem or
// leaves.
func (l *Lifecycle) IsReady() bool { return !l.Since(Ready).IsZero() }

// Done returns a channel that closes when the node has ended.
func (l *Lifecycle) Done() <-chan struct{} { return l.ended }

// Err returns the error that ended the node, or nil.
func (l *Lifecycle) Err() error {
	select {
	case <-l.ended:
		return l.err
	default:
		return nil
	}
}

// Await blocks until the node is Ready for the first time. It returns an error if the node or ctx ends first.
func (l *Lifecycle) Await(ctx context.Context) error {
	if l.IsReady() {
		return nil
	}
	select {
	case <-l.ready:
		return nil
	case <-l.ended:
		if l.err != nil {
			return fmt.Errorf("%s did not start: %w", l.node, l.err)
		}
		return fmt.Errorf("%s was stopped before it was ready", l.node)
	case <-ctx.Done():
		return fmt.Errorf("not ready: %w", ctx.Err())
	}
}
