package replica

import (
	"errors"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// If a node is frozen while another takes over its gate, it resumes with a stale epoch. Apply must refuse the vehicles
// that it then tries to admit.
func TestOldEpochChangesNothing(t *testing.T) {
	larry, gary := lot.Host{Node: "larry", Incarnation: 1}, lot.Host{Node: "gary", Incarnation: 2}
	l := New(gary, crdt.DefaultLog, time.Now, event.NewBus(gary))
	apply := func(by lot.Host, r lot.Request) error {
		_, err := l.Apply(by, time.Now(), r)
		return err
	}
	claim := func(by lot.Host, epoch uint64) lot.Request {
		return lot.Request{Claims: []lot.GateClaim{{Gate: 1, Claim: lot.Claim{Host: by, Epoch: epoch}}}}
	}
	enter := func(p lot.Plate, epoch uint64) lot.Request {
		return lot.Request{Movements: []lot.Movement{{Plate: p, Gate: 1}}, Gate: 1, Epoch: epoch}
	}
	open := lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 1}, {Name: "spaces", Value: 10}}}
	err := errors.Join(apply(larry, open), apply(larry, claim(larry, 1)), apply(larry, enter("ABC 1", 1)), apply(gary, claim(gary, 2)))
	if err != nil {
		t.Fatal(err)
	}
	if err := apply(larry, enter("ABC 2", 1)); lot.CodeOf(err) != lot.Unreachable {
		t.Errorf("a vehicle with an old epoch: %v", err)
	}
	if err := apply(gary, enter("ABC 3", 2)); err != nil {
		t.Errorf("a vehicle with the latest epoch: %v", err)
	}
	if taken := l.Spaces().Taken; taken != 2 {
		t.Errorf("%d vehicles are in the lot, want 2", taken)
	}
}
