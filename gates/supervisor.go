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

// A Keeper supervises the gates that run on one node. Each gate has its own supervisor, which restarts it after a panic
// and backs off if it keeps crashing, so one gate can't take down the others or the node. A Keeper is safe for
// concurrent use.
type Supervisor[R any] struct {
	// See NewController for how these are wired up.
	book    RecordFunc[R]
	onCrash func(lot.GateID, string)
	onRun   func(lot.GateID, bool)

	mu     sync.Mutex
	gates  map[lot.GateID]*gate[R] // running gates, each with its own supervisor
	closed bool                    // no more gates may start
}

// NewKeeper returns a Keeper with no gates. It calls onRun when a gate starts or stops, and onCrash when one panics.
// Neither callback may block.
func NewSupervisor[R any](book RecordFunc[R], onCrash func(g lot.GateID, why string), onRun func(g lot.GateID, on bool)) *Supervisor[R] {
	return &Supervisor[R]{book: book, onCrash: onCrash, onRun: onRun, gates: make(map[lot.GateID]*gate[R])}
}

// Start starts a gate under a new supervisor. It returns false if the gate is already running or the Keeper is closed.
func (k *Supervisor[R]) Start(id lot.GateID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed || k.gates[id] != nil {
		return false
	}
	ctx, cancel := context.WithCancel(context.Background())
	g := &gate[R]{id: id, book: k.book, mailbox: make(chan request[R]), cancel: cancel, stopped: make(chan struct{})}
	supervisor := suture.New(g.String(), suture.Spec{
		EventHook: func(e suture.Event) {
			if p, ok := e.(suture.EventServicePanic); ok {
				k.onCrash(id, p.PanicMsg)
			}
		},
		// Restart immediately unless the gate is in a crash loop. The crash count halves every FailureDecay seconds.
		FailureThreshold: 5,
		FailureDecay:     10,
		FailureBackoff:   time.Second,
	})
	supervisor.Add(g)
	k.onRun(id, true)
	go func() {
		defer close(g.stopped)
		_ = supervisor.Serve(ctx)
	}()
	k.gates[id] = g
	return true
}

// Stop lets a gate finish its current request, and waits for it to exit. It reports whether the gate was running.
func (k *Supervisor[R]) Stop(id lot.GateID) bool {
	k.mu.Lock()
	g := k.gates[id]
	delete(k.gates, id)
	k.mu.Unlock()
	if g == nil {
		return false
	}
	g.cancel()
	<-g.stopped
	k.onRun(id, false)
	return true
}

// Close stops every gate and prevents new ones from starting.
func (k *Supervisor[R]) Close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	for _, id := range k.Running() {
		k.Stop(id)
	}
}

// Running returns the IDs of the local gates in ascending order.
func (k *Supervisor[R]) Running() []lot.GateID {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.gates))
}

// Runs reports whether a gate runs on this node.
func (k *Supervisor[R]) Runs(id lot.GateID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.gates[id] != nil
}

// Pass sends a vehicle through a local gate and returns the result of the [Book] function. Once the gate has accepted
// the request, Pass waits for it regardless of ctx.
//
// [ErrElsewhere] means that the gate wasn't running or stopped first, and [ErrBusy] that ctx was done first. In both
// cases the request will never be handled. After [ErrCrashed], the outcome is unknown.
func (k *Supervisor[R]) Pass(ctx context.Context, id lot.GateID, p Passage) (R, error) {
	return k.send(ctx, id, request[R]{passage: p})
}

// Crash makes a gate panic, so that users can watch its supervisor restart it.
func (k *Supervisor[R]) Crash(ctx context.Context, id lot.GateID) error {
	_, err := k.send(ctx, id, request[R]{crash: true})
	return err
}

func (k *Supervisor[R]) send(ctx context.Context, id lot.GateID, r request[R]) (none R, err error) {
	k.mu.Lock()
	g := k.gates[id]
	k.mu.Unlock()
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
