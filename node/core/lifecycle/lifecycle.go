// Package lifecycle tracks a node from startup to shutdown, and records why it isn't ready. Start with [State], in
// state.go, which holds the rules. [Lifecycle] adds locking and lets goroutines wait for the node.
package lifecycle

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// A Lifecycle holds a node's current [State]. It is safe for concurrent use.
type Lifecycle struct {
	node  string
	ready chan struct{}
	ended chan struct{}
	err   error // set before ended is closed

	mu    sync.Mutex
	state State
	since [numPhases]time.Time
}

// New returns a Lifecycle in the [Starting] phase. The node's name is used in errors.
func New(node string) *Lifecycle {
	return &Lifecycle{node: node, ready: make(chan struct{}), ended: make(chan struct{})}
}

// State returns a snapshot of the current state.
func (l *Lifecycle) State() State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

// Since returns when p was first passed to [Lifecycle.Enter], or the zero time if it never was.
func (l *Lifecycle) Since(p Phase) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.since[p]
}

// Enter applies [State.Enter] and reports whether the state changed. It panics if [Ready] is entered twice.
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

// Solve clears a problem, if the node has it.
func (l *Lifecycle) Solve(problem Phase) { l.Enter(problem, "") }

// End records that the core has stopped with err. It must be called at most once.
func (l *Lifecycle) End(err error) {
	l.Enter(Ended, "")
	l.err = err
	close(l.ended)
}

// Ready returns a channel that is closed when the node finishes starting.
func (l *Lifecycle) Ready() <-chan struct{} { return l.ready }

// IsReady reports whether the node has finished starting. It stays true if the node has a problem, leaves or stops.
func (l *Lifecycle) IsReady() bool { return !l.Since(Ready).IsZero() }

// Done returns a channel that is closed by [Lifecycle.End]. The node's own Done also waits for its journal.
func (l *Lifecycle) Done() <-chan struct{} { return l.ended }

// Err returns the error passed to [Lifecycle.End], or nil if the node hasn't stopped.
func (l *Lifecycle) Err() error {
	select {
	case <-l.ended:
		return l.err
	default:
		return nil
	}
}

// Await blocks until the node has finished starting. It returns an error if the node stops or ctx is done first.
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
