package inspect

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/member"
)

func newTestLedger(name string) (*replica.Store, *event.Bus) {
	host := lot.Host{Node: name, Incarnation: 1}
	bus := event.NewBus(host)
	return replica.New(host, crdt.DefaultLog, time.Now, bus), bus
}

func newTestInspector(l *replica.Store, bus *event.Bus) *Inspector {
	return New(Config{
		Self: l.Self().Node(), Replica: l, Bus: bus, Ready: func(context.Context) error { return nil },
		GossipRoute: func(func([]byte) bool) (r member.Route, ok bool) { return r, false },
	})
}

// deliveries lists the ways in which a remote change can arrive, and how the "why" command labels each one.
var deliveries = []struct{ via, why event.Mechanism }{
	{event.Gossip, Pushed}, {event.Fanout, Pushed}, {event.Pull, event.Pull}, {event.Answer, event.Answer},
}

// For each of a plate's entries and exits, Inspector.Why must report how it reached this node and what became of it
// (live, superseded and so on).
func TestAccountOfPlate(t *testing.T) {
	larry, bus := newTestLedger("larry")
	inspector := newTestInspector(larry, bus)
	_, _ = larry.Record(t.Context(), lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 12, Initial: true}, {Name: "spaces", Value: 9, Initial: true}}})
	if a, err := inspector.Why(t.Context(), "A"); lot.CodeOf(err) != lot.Absent || a.In || !a.IsComplete {
		t.Errorf("an unknown plate: %+v, %v", a, err)
	}
	var mechanisms []event.Mechanism
	var fates []Fate
	check := func(isIn bool) {
		t.Helper()
		a, err := inspector.Why(t.Context(), "A")
		if err != nil || a.In != isIn || a.Plate != "A" || !a.IsComplete {
			t.Errorf("the account is %+v, %v", a, err)
		}
		var gotMechanisms []event.Mechanism
		var gotFates []Fate
		for _, c := range a.Changes {
			gotMechanisms = append(gotMechanisms, c.Via)
			gotFates = append(gotFates, c.Fate)
			if route := inspector.route(c.Dot); route.Via != c.Via {
				t.Errorf("route reports Via = %q, but Why reports %q", route.Via, c.Via)
			}
		}
		if !slices.Equal(gotMechanisms, mechanisms) || !slices.Equal(gotFates, fates) {
			t.Errorf("the account has %v and %v, want %v and %v", gotMechanisms, gotFates, mechanisms, fates)
		}
	}
	now := time.Now().Add(-time.Hour)
	tick := func() time.Time { now = now.Add(time.Second); return now }
	for range 2 {
		for _, user := range []string{"", "gary"} {
			via := map[string]event.Mechanism{"": event.Own, "gary": event.Served}[user]
			for _, out := range []bool{false, true} {
				if _, err := larry.Record(t.Context(), lot.Request{For: user, Movements: []lot.Movement{{Plate: "A", Gate: 11, Out: out}}}); err != nil {
					t.Fatal(err)
				}
				mechanisms, fates = append(mechanisms, via), append(fates, Live)
				if out {
					fates[len(fates)-2], fates[len(fates)-1] = Superseded, Done
				}
				check(!out)
			}
		}
		var entries []crdt.Mutation
		for i, c := range deliveries { // concurrent entries from different nodes
			d := crdt.New(crdt.NewReplica(fmt.Sprint("node", len(mechanisms), i), 1), 10)
			entries = append(entries, d.Enter(tick().Add(2*time.Hour), "A", 12))
			if err := larry.Merge(entries[i:], replica.Delivery{Via: c.via}); err != nil {
				t.Fatal(err)
			}
			mechanisms, fates = append(mechanisms, c.why), append(fates, Live)
			if i > 0 {
				fates[len(fates)-2] = Conflict
			}
			check(true)
		}
		if _, err := larry.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: "A", Out: true}}}); err != nil {
			t.Fatal(err)
		}
		for i := range deliveries {
			fates[len(fates)-1-i] = Superseded
		}
		mechanisms, fates = append(mechanisms, event.Own), append(fates, Done)
		check(false)
	}

	// If an exit overtakes its entry, the late entry must not bring the vehicle back.
	gary := crdt.New(crdt.NewReplica("gary", 1), 10)
	entry, exit := gary.Enter(now, "B", 1), gary.Exit(now, "B", 1)
	for i, m := range []crdt.Mutation{exit, entry} {
		if err := larry.Merge([]crdt.Mutation{m}, replica.Delivery{Via: event.Pull}); err != nil {
			t.Fatal(err)
		}
		a, err := inspector.Why(t.Context(), "B")
		want := []event.Mechanism{NotReceived, event.Pull}
		if i == 1 {
			want[0] = event.Pull
		}
		call := "Why(B) after " + []string{"only the exit arrived", "the entry arrived late"}[i]
		if err != nil {
			t.Errorf("%s failed: %v", call, err)
			continue
		}
		if a.In {
			t.Errorf("%s: In = true, want false", call)
		}
		if len(a.Changes) != 2 {
			t.Errorf("%s: got %d changes, want the entry and the exit: %+v", call, len(a.Changes), a.Changes)
			continue
		}
		if got := a.Changes[0].Via; got != want[0] {
			t.Errorf("%s: the entry has Via = %q, want %q", call, got, want[0])
		}
		if got := a.Changes[1].Via; got != want[1] {
			t.Errorf("%s: the exit has Via = %q, want %q", call, got, want[1])
		}
		if got, want := a.Changes[0].Overtaken, i == 1; got != want {
			t.Errorf("%s: the entry has Overtaken = %v, want %v", call, got, want)
		}
		if a.Changes[1].Overtaken {
			t.Errorf("%s: the exit has Overtaken = true, want false", call)
		}
	}
	// An entry that arrives in a full state transfer must be labelled as such.
	gary.Enter(now, "C", 1)
	if err := larry.MergeState(gary.State(), replica.Delivery{}); err != nil {
		t.Fatal(err)
	}
	if a, err := inspector.Why(t.Context(), "C"); err != nil || len(a.Changes) != 1 || a.Changes[0].Via != event.State {
		t.Errorf("a vehicle in a full state: %+v, %v", a, err)
	}
}
