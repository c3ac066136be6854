package replica

import (
	"reflect"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/event"
)

// When a setting is written concurrently, a user's value must beat an initial one. If both come from users, the later
// must win. If both are initial values, the earlier must win.
func TestEffectiveSetting(t *testing.T) {
	type write struct {
		value     int
		isInitial bool // from the first node's configuration, not from a user
	}
	for _, c := range []struct {
		name           string
		earlier, later write
		value          int
		byUser         bool
	}{
		{"two configurations", write{5, true}, write{9, true}, 5, false},
		{"two users", write{5, false}, write{9, false}, 9, true},
		{"a user, then a configuration", write{5, false}, write{9, true}, 5, true},
		{"a configuration, then a user", write{5, true}, write{9, false}, 9, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			start := time.Now()
			larry := crdt.New(crdt.NewReplica("larry", 1), 100)
			gary := crdt.New(crdt.NewReplica("gary", 1), 100)
			key := keySpaces
			earlier := setSetting(larry, start, key, c.earlier.value, c.earlier.isInitial)
			later := setSetting(gary, start.Add(time.Second), key, c.later.value, c.later.isInitial)
			larry.Join(later)
			gary.Join(earlier)
			for _, d := range []*crdt.Document{larry, gary} {
				if value, byUser := settingAndSource(d, key); value != c.value || byUser != c.byUser {
					t.Errorf("%v reads %d, set by a user: %v; want %d, %v", d.Self(), value, byUser, c.value, c.byUser)
				}
			}
		})
	}
}

// After a partition, a gate's count must include the vehicles that passed on either side, without counting earlier ones
// twice.
func TestGateCountsOfBothSidesAddUp(t *testing.T) {
	larry := New(lot.Host{Node: "larry", Incarnation: 1}, 100, time.Now, new(event.Bus))
	gary := New(lot.Host{Node: "gary", Incarnation: 2}, 100, time.Now, new(event.Bus))
	pass := func(l *Store) []crdt.Mutation {
		return l.Update(func(d *crdt.Document) []crdt.Mutation {
			return []crdt.Mutation{countPassage(d, time.Now(), 1, false)}
		})
	}
	merge := func(l *Store, ms []crdt.Mutation) {
		if err := l.Merge(ms, Delivery{}); err != nil {
			t.Fatal(err)
		}
	}
	merge(gary, pass(larry))
	onLarry, onGary := pass(larry), pass(gary)
	merge(gary, onLarry)
	merge(larry, onGary)
	for _, l := range []*Store{larry, gary} {
		if in := l.Passed()[1].In; in != 3 {
			t.Errorf("%s has counted %d vehicles at gate 1, want 3", l.self.Node, in)
		}
	}
}

// Another version of parking may write register values that this one doesn't understand. A replica must ignore them and
// keep using the valid values that were written concurrently.
func TestUnknownValuesAreLeftOut(t *testing.T) {
	larry, _ := newTestLedger("larry")
	if _, err := larry.Record(t.Context(), lot.Request{
		Settings: []lot.Setting{{Name: "gates", Value: lot.MaxGates}, {Name: "spaces", Value: lot.MaxSpaces}},
		Claims:   []lot.GateClaim{{Gate: 12, Claim: lot.Claim{Host: larry.self, Epoch: 1}}},
	}); err != nil {
		t.Fatal(err)
	}
	before := larry.Layout()
	for i, value := range [][]byte{
		[]byte("nonsense"), {}, marshal(&wire.Claim{Node: "", Epoch: 9}), marshal(&wire.Claim{Node: "NOT VALID", Epoch: 9}),
		marshal(&wire.Setting{Value: lot.MaxSpaces + 1}), marshal(&wire.Setting{Value: -1}),
	} {
		for _, key := range []string{claimKey(12), keySpaces, keyGates, "new/12", countPrefix + "x/1"} {
			other := crdt.New(crdt.NewReplica("gary", uint64(i+1)), 1) // a fresh replica, so its write doesn't supersede larry's
			if err := larry.Merge([]crdt.Mutation{other.Set(time.Now(), key, value)}, Delivery{Via: event.Pull}); err != nil {
				t.Fatal(err)
			}
			if got := larry.Layout(); !reflect.DeepEqual(got, before) {
				t.Errorf("after %q has the value %q, the settings and claims are %+v, want %+v", key, value, got, before)
			}
			if got := larry.Passed(); len(got) > 0 {
				t.Errorf("after %q has the value %q, the gates have counted %v", key, value, got)
			}
		}
	}
}
