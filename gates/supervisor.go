package gates

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/thejerf/suture/v4"

	"parking/lot"
)

// A Supervisor runs one node's gates. It restarts a gate after a panic and backs off if it keeps crashing. Each gate has
// its own [suture.Supervisor], so one gate can't take down the others or the node. A Supervisor is safe for concurrent
// use.
type Supervisor[R any] struct {
	// See NewController for how these are wired up.
	record  RecordFunc[R]
	onCrash func(lot.GateID, string)
	onRun   func(lot.GateID, bool)

	mu     sync.Mutex
	gates  map[lot.GateID]*gate[R] // running gates
	closed bool                    // no more gates may start
}

// NewSupervisor returns a Supervisor with no gates. It calls onRun when a gate starts or stops, and onCrash when one
// panics. Neither callback may block.
func NewSupervisor[R any](record RecordFunc[R], onCrash func(g lot.GateID, why string), onRun func(g lot.GateID, on bool)) *Supervisor[R] {
	return &Supervisor[R]{record: record, onCrash: onCrash, onRun: onRun, gates: make(map[lot.GateID]*gate[R])}
}

// Start starts a gate. It returns false if the gate is already running or the Supervisor is closed.
func (s *Supervisor[R]) Start(id lot.GateID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.gates[id] != nil {
		return false
	}
	ctx, cancel := context.WithCancel(context.Background())
	g := &gate[R]{id: id, record: s.record, mailbox: make(chan request[R]), cancel: cancel, stopped: make(chan struct{})}
	tree := suture.New(g.String(), suture.Spec{
		EventHook: func(e suture.Event) {
			if p, ok := e.(suture.EventServicePanic); ok {
				s.onCrash(id, p.PanicMsg)
			}
		},
		// Restart immediately unless the gate is in a crash loop. The crash count halves every FailureDecay seconds.
		FailureThreshold: 5,
		FailureDecay:     10,
		FailureBackoff:   time.Second,
	})
	tree.Add(g)
	s.onRun(id, true)
	go func() {
		defer close(g.stopped)
		_ = tree.Serve(ctx)
	}()
	s.gates[id] = g
	return true
}

// Stop lets a gate finish its current request, and waits for it to exit. It reports whether the gate was running.
func (s *Supervisor[R]) Stop(id lot.GateID) bool {
	s.mu.Lock()
	g := s.gates[id]
	delete(s.gates, id)
	s.mu.Unlock()
	if g == nil {
		return false
	}
	g.cancel()
	<-g.stopped
	s.onRun(id, false)
	return true
}

// Close stops every gate and prevents new ones from starting.
func (s *Supervisor[R]) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	for _, id := range s.Running() {
		s.Stop(id)
	}
}

// Running returns the IDs of the local gates in ascending order.
func (s *Supervisor[R]) Running() []lot.GateID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.gates))
}

// Runs reports whether a gate runs on this node.
func (s *Supervisor[R]) Runs(id lot.GateID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.gates[id] != nil
}

// Pass sends a vehicle through a local gate and returns the result of the [RecordFunc]. Once the gate has accepted the
// request, Pass waits for it regardless of ctx.
//
// [ErrElsewhere] means that the gate wasn't running or stopped first, and [ErrBusy] that ctx was done first. In both
// cases the request will never be handled. After [ErrCrashed], the outcome is unknown.
func (s *Supervisor[R]) Pass(ctx context.Context, id lot.GateID, p Passage) (R, error) {
	return s.send(ctx, id, request[R]{passage: p})
}

// Crash makes a gate panic, so that users can watch its supervisor restart it.
func (s *Supervisor[R]) Crash(ctx context.Context, id lot.GateID) error {
	_, err := s.send(ctx, id, request[R]{crash: true})
	return err
}

func (s *Supervisor[R]) send(ctx context.Context, id lot.GateID, r request[R]) (none R, err error) {
	s.mu.Lock()
	g := s.gates[id]
	s.mu.Unlock()
	if g == nil {
		return none, fmt.Errorf("%w: gate %d", ErrElsewhere, id)
	}
	replies := make(chan reply[R], 1)
	r.reply = replies
	select {
	case g.mailbox <- r:
		a := <-replies
		return a.receipt, a.err
	case <-g.stopped:
		return none, fmt.Errorf("%w: gate %d", ErrElsewhere, id)
	case <-ctx.Done():
		return none, fmt.Errorf("%w: gate %d", ErrBusy, id)
	}
}
