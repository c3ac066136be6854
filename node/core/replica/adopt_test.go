package replica

import (
	"reflect"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// A node that started alone must adopt the cluster's settings and gate claims when it joins, even if its clock is
// ahead. It must keep any setting that its user changed, and its claims to gates that nobody else runs.
func TestNodeAdoptsCluster(t *testing.T) {
	for _, ahead := range []time.Duration{-time.Hour, 0, time.Hour} {
		now := func() time.Time { return time.Now().Add(ahead) }
		self := lot.Host{Node: "larry", Incarnation: 1}
		larry := New(self, crdt.DefaultLog, now, new(event.Bus))
		gary, _ := newTestLedger("gary")
		record := func(l *Store, r lot.Request) {
			t.Helper()
			if _, err := l.Record(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		claim := func(h lot.Host, epoch uint64, gates ...lot.GateID) (r lot.Request) {
			for _, g := range gates {
				r.Claims = append(r.Claims, lot.GateClaim{Gate: g, Claim: lot.Claim{Host: h, Epoch: epoch, Reason: "test"}})
			}
			return r
		}
		other := lot.Host{Node: "moe", Incarnation: 3}
		for range 2 { // bootstrapping a second time must change nothing
			bootstrap(larry, 256, 7)
			bootstrap(gary, 12, 50)
		}
		if larry.OwnChanges() != 2 || larry.AdoptCluster() {
			t.Errorf("alone, larry has made %d changes", larry.OwnChanges())
		}
		record(larry, claim(self, 1, 1, 10, 12, 256))
		record(gary, claim(gary.self, 1, 1, 2))
		record(gary, claim(other, 5, 10, 12))
		record(larry, lot.Request{Settings: []lot.Setting{{Name: "spaces", Value: 8}}}) // not Initial, so it counts as the user's
		var theirs []crdt.Mutation
		gary.View(func(d *crdt.Document) { theirs, _ = d.Since(crdt.Version{}) })
		if err := larry.Merge(theirs, Delivery{Via: event.Pull}); err != nil {
			t.Fatal(err)
		}
		for round := range 2 {
			if changed := larry.AdoptCluster(); changed != (round == 0) {
				t.Errorf("clock ahead by %v, call %d: AdoptCluster reports %v", ahead, round, changed)
			}
			s := larry.Layout()
			one := func(h lot.Host, epoch uint64) []lot.Claim {
				return []lot.Claim{{Host: h, Epoch: epoch, Reason: "test"}}
			}
			want := lot.Layout{Gates: 12, Spaces: 8, Claims: map[lot.GateID][]lot.Claim{
				1: one(gary.self, 1), 2: one(gary.self, 1), 10: one(other, 5), 12: one(other, 5), 256: one(self, 1),
			}}
			if !reflect.DeepEqual(s, want) {
				t.Errorf("clock ahead by %v, call %d: the settings and claims are\n%+v, want\n%+v", ahead, round, s, want)
			}
			for name, byUser := range map[string]bool{"gates": false, "spaces": true} {
				if _, got := larry.Setting(name); got != byUser {
					t.Errorf("a user has set %s: %v, want %v", name, got, byUser)
				}
			}
		}
	}
}

// A gate claim must be ignored unless its epoch is higher than the current claim's. An initial setting must not
// overwrite an existing value.
func TestOldClaimsAreIgnored(t *testing.T) {
	l, _ := newTestLedger("larry")
	for i, c := range []struct {
		r       lot.Request
		changes uint64
	}{
		{lot.Request{Claims: []lot.GateClaim{{Gate: 12, Claim: lot.Claim{Host: l.self, Epoch: 2}}}}, 1},
		{lot.Request{Claims: []lot.GateClaim{{Gate: 12, Claim: lot.Claim{Host: lot.Host{Node: "moe"}, Epoch: 2}}}}, 0},
		{lot.Request{Claims: []lot.GateClaim{{Gate: 12, Claim: lot.Claim{Host: lot.Host{Node: "moe"}, Epoch: 1}}}}, 0},
		{lot.Request{Claims: []lot.GateClaim{{Gate: 12, Claim: lot.Claim{Host: lot.Host{Node: "moe"}, Epoch: 3}}, {Gate: 1, Claim: lot.Claim{Host: l.self, Epoch: 1}}}}, 2},
		{lot.Request{Settings: []lot.Setting{{Name: "spaces", Value: 5, Initial: true}}}, 1},
		{lot.Request{Settings: []lot.Setting{{Name: "spaces", Value: 6, Initial: true}}}, 0},
		{lot.Request{Settings: []lot.Setting{{Name: "spaces", Value: 7}}}, 1},
		{lot.Request{Settings: []lot.Setting{{Name: "spaces", Value: 8, Initial: true}}}, 0},
	} {
		before := l.OwnChanges()
		receipt, err := l.Record(t.Context(), c.r)
		if err != nil || l.OwnChanges()-before != c.changes || (receipt.First > 0) != (c.changes > 0) {
			t.Errorf("request %d has made %d changes, want %d; %+v, %v", i, l.OwnChanges()-before, c.changes, receipt, err)
		}
	}
	if s := l.Layout(); s.Spaces != 7 || s.Claims[12][0].Host.Node != "moe" {
		t.Errorf("the settings and claims are %+v", s)
	}
}
