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

// A Keeper runs the gates of one node. Each gate has its own supervisor, which restarts the gate after a crash.
// After several crashes the supervisor waits before each restart. A panic in a gate stops neither the other gates
// nor the node. A Keeper is safe for concurrent use.
type Keeper[R any] struct {
	// NewController fills these functions.
	book    Book[R]                  // Controller.recordPassage
	onCrash func(lot.GateID, string) // Config.OnCrash
	onRun   func(lot.GateID, bool)   // Config.OnRun

	mu     sync.Mutex
	gates  map[lot.GateID]*gate[R] // the gates that run on this node. Invariant: each has one supervisor
	closed bool                    // Start does nothing any more
}

// NewKeeper returns a keeper without gates. The keeper calls onRun when a gate starts or has stopped, and onCrash after
// a gate has crashed. Neither function may block.
func NewKeeper[R any](book Book[R], onCrash func(g lot.GateID, why string), onRun func(g lot.GateID, on bool)) *Keeper[R] {
	return &Keeper[R]{book: book, onCrash: onCrash, onRun: onRun, gates: make(map[lot.GateID]*gate[R])}
}

// Start starts a gate. It returns false if the gate already runs, or if the keeper is closed.
func (k *Keeper[R]) Start(id lot.GateID) bool {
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

// Stop stops a gate after its current request. It blocks until the gate has stopped, and returns false if the gate
// was not running.
func (k *Keeper[R]) Stop(id lot.GateID) bool {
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

// Close stops all gates for good.
func (k *Keeper[R]) Close() {
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	for _, id := range k.Running() {
		k.Stop(id)
	}
}

// Running returns the gates that run on this node, sorted.
func (k *Keeper[R]) Running() []lot.GateID {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Sorted(maps.Keys(k.gates))
}

// Runs reports whether a gate runs on this node.
func (k *Keeper[R]) Runs(id lot.GateID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.gates[id] != nil
}

// Pass sends a vehicle through a gate and returns the receipt of the keeper's Book. The error is ErrElsewhere if the
// gate does not run here, or stops before it handles the vehicle. It is ErrBusy if ctx ends before the gate begins to
// handle the vehicle. In both cases the gate will never handle the vehicle. The error is ErrCrashed if the gate crashes
// while it handles the vehicle.
func (k *Keeper[R]) Pass(ctx context.Context, id lot.GateID, p Passage) (R, error) {
	return k.send(ctx, id, request[R]{passage: p})
}

// Crash makes a gate panic, so that users can watch its supervisor restart it.
func (k *Keeper[R]) Crash(ctx context.Context, id lot.GateID) error {
	_, err := k.send(ctx, id, request[R]{crash: true})
	return err
}

// send sends a request to a gate and waits for the reply.
func (k *Keeper[R]) send(ctx context.Context, id lot.GateID, r request[R]) (none R, err error) {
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
