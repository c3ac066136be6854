package inspect

import (
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/member"
)

// Arrivals are run-length encoded in a ring buffer. One node's consecutive changes that arrive the same way must share
// a run, even when interleaved with another node's. A change must remain findable until its run is overwritten.
func TestArrivalsKeepLatest(t *testing.T) {
	var a arrivals
	hosts := []lot.Host{{Node: "larry", Incarnation: 1}, {Node: "gary", Incarnation: 2}}
	apply := func(via event.Mechanism, h lot.Host, seq uint64) {
		id := lot.ChangeID{Host: h, Seq: seq}
		a.addApplied(event.Applied{Via: via, From: "moe", Changes: []lot.Change{{ChangeID: id, Overtaken: seq == 1}}})
	}
	const count = 10 * maxRuns
	for seq := uint64(1); seq <= count; seq++ {
		for _, h := range hosts {
			apply(event.Gossip, h, seq)
		}
	}
	if len(a.runs) != 4 {
		t.Errorf("%d runs, want 4", len(a.runs))
	}
	for _, h := range hosts {
		for _, seq := range []uint64{1, 2, count} {
			want := origin{host: h, via: event.Gossip, from: "moe", overtaken: seq == 1}
			if found, copies, hasWrapped := a.find(lot.ChangeID{Host: h, Seq: seq}); found != want || copies > 0 || hasWrapped {
				t.Errorf("%v, change %d: %+v, %d copies, full %v", h, seq, found, copies, hasWrapped)
			}
		}
	}
	for seq := uint64(1); seq <= maxRuns; seq++ { // gaps make each change a separate run
		apply(event.Pull, lot.Host{Node: "joe"}, 2*seq)
	}
	if found, _, hasWrapped := a.find(lot.ChangeID{Host: hosts[0], Seq: 2}); found.via != "" || !hasWrapped {
		t.Errorf("an overwritten change: %+v, full %v", found, hasWrapped)
	}
	if found, _, _ := a.find(lot.ChangeID{Host: lot.Host{Node: "joe"}, Seq: 2 * maxRuns}); found.via != event.Pull {
		t.Errorf("the latest change: %+v", found)
	}
}

// A change's route must report how its first copy arrived, and how many copies were pushed or gossiped.
func TestRoutes(t *testing.T) {
	moe, bus := newTestLedger("moe")
	i := newTestInspector(moe, bus)
	larry := crdt.New(crdt.NewReplica("larry", 1), crdt.DefaultLog)
	enter := func() []crdt.Mutation { return []crdt.Mutation{larry.Enter(time.Now(), "A", 1)} }
	receive := func(via event.Mechanism, from string, ms []crdt.Mutation) {
		if err := moe.Merge(ms, replica.Delivery{Via: via, From: from}); err != nil {
			t.Fatal(err)
		}
	}
	check := func(what string, ms []crdt.Mutation, want Route) {
		t.Helper()
		if got := i.route(ms[0].Dot); got != want {
			t.Errorf("%s: the route is %+v, want %+v", what, got, want)
		}
	}
	pushed, pulled, gossiped := enter(), enter(), enter()
	check("a change that has not arrived", pushed, Route{Via: NotReceived})
	receive(event.Fanout, "gary", pushed)
	check("pushed", pushed, Route{Pushed, 1, "gary", 1})
	receive(event.Fanout, "larry", pushed)
	check("pushed twice", pushed, Route{Pushed, 1, "gary", 2})
	receive(event.Pull, "gary", pulled)
	check("pulled", pulled, Route{Via: event.Pull})
	i.cfg.GossipRoute = func(isWanted func([]byte) bool) (r member.Route, ok bool) {
		if isWanted(nil) || isWanted([]byte{2}) || !isWanted(crdt.Encode(pulled, gossiped)) {
			return r, false
		}
		return member.Route{Hops: 3, From: "joe", Copies: 4}, true
	}
	check("pulled, and then gossiped", pulled, Route{Via: event.Pull, Copies: 4})
	receive(event.Gossip, "larry", gossiped)
	check("gossiped", gossiped, Route{Pushed, 3, "joe", 4})
}
