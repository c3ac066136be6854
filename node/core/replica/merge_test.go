package replica

import (
	"context"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// A full state can hold new changes yet leave the vehicles as they were, here because one entered and left again.
// Merging that state must still emit an event and wake anyone waiting for those changes.
func TestMergeStateWithoutVehicles(t *testing.T) {
	gary := crdt.New(crdt.NewReplica("gary", 1), 100)
	gary.Enter(time.Now(), "ABC 1", 1)
	gary.Exit(time.Now(), "ABC 1", 1)

	bus := new(event.Bus)
	larry := New(lot.Host{Node: "larry", Incarnation: 1}, 100, time.Now, bus)
	var applied []event.Applied
	bus.Applied.Attach(func(a event.Applied) { applied = append(applied, a) })
	changed := larry.changed.Next()
	for range 2 { // the second merge adds nothing, so it must not emit an event
		if err := larry.MergeState(gary.State(), Delivery{From: "gary"}); err != nil {
			t.Fatal(err)
		}
	}
	if len(applied) != 1 || applied[0].Digest != gary.Digest() || !applied[0].IsFullState {
		t.Errorf("the ledger announced %+v, want one step with gary's digest", applied)
	}
	select {
	case <-changed:
	default:
		t.Error("the ledger woke nobody who waits for changes")
	}
	if !larry.WaitUntil(context.Background(), func(d *crdt.Document) bool { return d.Covers(gary.Version()) }) {
		t.Error("larry lacks changes of gary")
	}
}

// The event for a claim must include the gate, because the live page shows it.
func TestStepNamesClaimedGate(t *testing.T) {
	bus := new(event.Bus)
	larry := New(lot.Host{Node: "larry", Incarnation: 1}, 100, time.Now, bus)
	var changes []lot.Change
	bus.Applied.Attach(func(a event.Applied) { changes = append(changes, a.Changes...) })
	claim := lot.GateClaim{Gate: 3, Claim: lot.Claim{Host: lot.Host{Node: "larry", Incarnation: 1}, Epoch: 1}}
	if _, err := larry.Record(t.Context(), lot.Request{Claims: []lot.GateClaim{claim}}); err != nil {
		t.Fatal(err)
	}
	if len(changes) != 1 || changes[0].Kind != lot.Claimed || changes[0].Gate != 3 {
		t.Errorf("the ledger announced %+v, want a claim to gate 3", changes)
	}
}
