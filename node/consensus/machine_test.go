package consensus

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/replica"
	"parking/node/event"
)

var (
	larry = lot.Host{Node: "larry", Incarnation: 1}
	gary  = lot.Host{Node: "gary", Incarnation: 2}
)

func newMachine(h lot.Host) stateMachine {
	return stateMachine{replica.New(h, crdt.DefaultLog, time.Now, new(event.Bus))}
}

func TestEncodingOfRequest(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_123)
	want := lot.Request{
		Movements: []lot.Movement{{Plate: "ABC 1", Gate: 2}, {Plate: "ABC 2", Gate: 3, Out: true}},
		Claims:    []lot.GateClaim{{Gate: 4, Claim: lot.Claim{Host: gary, Epoch: 5, Reason: "larry failed"}}},
		Settings:  []lot.Setting{{Name: "spaces", Value: 6, Initial: true}, {Name: "gates", Value: 7}},
		Gate:      2, Epoch: 8, For: "harry",
	}
	by, at, got, err := decodeRequest(encodeRequest(larry, now, want))
	if err != nil || by != larry || !at.Equal(now) || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v of %v at %v, %v, want %+v", got, by, at, err, want)
	}
}

// A node can receive one of its own changes in a snapshot without ever having applied it. The node must accept that
// change rather than reject it as forged.
func TestSnapshotWithOwnChange(t *testing.T) {
	a, b := newMachine(larry), newMachine(gary)
	a.Apply(0, encodeRequest(gary, time.Now(), lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 2}}}))
	if err := b.Restore(a.Snapshot()()); err != nil || b.replica.Digest() != a.replica.Digest() {
		t.Errorf("gary has %d gates, and another digest than larry: %v", b.replica.Gates(), err)
	}
}

func TestDecodeRefusesInvalidRequest(t *testing.T) {
	for name, r := range map[string]lot.Request{
		"plate":   {Movements: []lot.Movement{{Plate: "a plate with too many letters"}}},
		"spaces":  {Settings: []lot.Setting{{Name: "spaces", Value: -1}}},
		"setting": {Settings: []lot.Setting{{Name: "colour", Value: 1}}},
	} {
		if _, _, _, err := decodeRequest(encodeRequest(larry, time.Now(), r)); err == nil {
			t.Errorf("decodeRequest accepts an invalid %s", name)
		}
	}
}

// A Raft group can be dissolved as long as no user has changed its lot, so IsFromUser must spot a user's change
// anywhere in a request. Initial settings and automatic gate claims must not count.
func TestIsFromUser(t *testing.T) {
	claim := func(reason string) lot.GateClaim {
		return lot.GateClaim{Gate: 1, Claim: lot.Claim{Host: larry, Epoch: 1, Reason: reason}}
	}
	byNode := lot.Request{
		Settings: []lot.Setting{{Name: "spaces", Value: 6, Initial: true}, {Name: "gates", Value: 7, Initial: true}},
		Claims:   []lot.GateClaim{claim(gates.ReasonFirst), claim("gary failed"), claim("")},
	}
	for name, c := range map[string]struct {
		change func(r *lot.Request)
		want   bool
	}{
		"nothing":          {func(r *lot.Request) { *r = lot.Request{} }, false},
		"an opening":       {func(*lot.Request) {}, false},
		"a movement":       {func(r *lot.Request) { r.Movements = []lot.Movement{{Plate: "A"}} }, true},
		"a setting":        {func(r *lot.Request) { r.Settings = append(r.Settings, lot.Setting{Name: "spaces", Value: 6}) }, true},
		"a moved gate":     {func(r *lot.Request) { r.Claims = append(r.Claims, claim(gates.ReasonMoved+"moe")) }, true},
		"an unknown value": {func(r *lot.Request) { r.Settings = append(r.Settings, lot.Setting{Name: "colour", Initial: true}) }, true},
	} {
		r := byNode
		c.change(&r)
		if got := (stateMachine{}).IsFromUser(encodeRequest(larry, time.Now(), r)); got != c.want {
			t.Errorf("%s comes from a user: %v", name, got)
		}
	}
}

// A replica restored from a snapshot must behave exactly like the original. A snapshot must hold the state from when it
// was taken, even if it is encoded later. Restoring a malformed snapshot must change nothing.
func TestSnapshotsKeepFullState(t *testing.T) {
	clock := time.UnixMilli(1_800_000_000_000)
	a, b := newMachine(larry), newMachine(gary)
	apply := func(m stateMachine, r lot.Request) {
		t.Helper()
		if got := m.Apply(0, encodeRequest(larry, clock, r)).(requestResult); got.err != nil {
			t.Fatal(got.err)
		}
	}
	opening := lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 12}, {Name: "spaces", Value: 100}}}
	apply(a, opening)
	for round := range 5 {
		for i := range 12 {
			apply(a, lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint(i)), Gate: lot.GateID(i + 1), Out: round%2 == 1}}})
		}
		want, encode := a.replica.Digest(), a.Snapshot()
		next := lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint("X", round)), Gate: 1}}}
		apply(a, next)
		snapshot := encode()
		for _, broken := range [][]byte{[]byte("\xff"), marshal(&wire.LogState{Chunks: []*wire.StateChunk{{Live: []byte("\xff")}}})} {
			before := b.replica.Digest()
			if err := b.Restore(broken); err == nil || b.replica.Digest() != before {
				t.Errorf("the replica restores a malformed snapshot: %v", err)
			}
		}
		if err := b.Restore(snapshot); err != nil || b.replica.Digest() != want {
			t.Errorf("round %d: the restored replica differs: %v", round, err)
		}
		if apply(b, next); b.replica.Digest() != a.replica.Digest() || !reflect.DeepEqual(b.replica.Passed(), a.replica.Passed()) {
			t.Errorf("round %d: after the next request, the replicas differ", round)
		}
	}
	if err := b.Restore(nil); err != nil || b.replica.Gates() != 0 || b.replica.Spaces() != (lot.Spaces{}) {
		t.Errorf("without a snapshot, the replica has %+v, %v", b.replica.Spaces(), err)
	}
	if got := a.Apply(0, []byte("\xff")).(requestResult); got.err == nil {
		t.Error("the machine carries out a malformed request")
	}
}

// BenchmarkApply measures encoding a request and applying it, on the proposer and on another replica.
func BenchmarkApply(b *testing.B) {
	for _, self := range []lot.Host{larry, gary} {
		b.Run("request of larry at "+self.Node, func(b *testing.B) {
			m := stateMachine{replica.New(self, crdt.DefaultLog, time.Now, new(event.Bus))}
			apply := func(r lot.Request) {
				if a := m.Apply(0, encodeRequest(larry, time.Now(), r)).(requestResult); a.err != nil {
					b.Fatal(a.err)
				}
			}
			apply(lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 4}, {Name: "spaces", Value: 100}}})
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				apply(lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint("P ", i/2%50)), Gate: 1, Out: i%2 == 1}}})
			}
		})
	}
}

// BenchmarkSnapshot measures the three stages of copying a large lot. Snapshot and Restore block the group, but
// encoding doesn't.
func BenchmarkSnapshot(b *testing.B) {
	for _, size := range []int{240_000, 1_000_000} {
		m := stateMachine{replica.New(larry, crdt.DefaultLog, time.Now, new(event.Bus))}
		apply := func(r lot.Request) {
			if a := m.Apply(0, encodeRequest(larry, time.Now(), r)).(requestResult); a.err != nil {
				b.Fatal(a.err)
			}
		}
		apply(lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 4}, {Name: "spaces", Value: size}}})
		for i := range size {
			apply(lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprintf("%016X", uint64(i)*0x9e3779b97f4a7c15)), Gate: 1}}})
		}
		encode := m.Snapshot()
		snapshot := encode()
		b.Run(fmt.Sprint(size, " vehicles/Snapshot"), func(b *testing.B) {
			for b.Loop() {
				m.Snapshot()
			}
		})
		b.Run(fmt.Sprint(size, " vehicles/encode"), func(b *testing.B) {
			for b.Loop() {
				encode()
			}
			b.ReportMetric(float64(len(snapshot)), "bytes")
		})
		b.Run(fmt.Sprint(size, " vehicles/Restore"), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				m := stateMachine{replica.New(gary, crdt.DefaultLog, time.Now, new(event.Bus))}
				b.StartTimer()
				if err := m.Restore(snapshot); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
