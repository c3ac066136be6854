package gates

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"parking/lot"
)

// Each case gives larry's view of gate 1 and the plan that larry must make for it.
func TestDecide(t *testing.T) {
	larry, gary := host("larry"), host("gary")
	formerLarry := Host{Node: "larry", Incarnation: larry.Incarnation + 1}
	by := func(h Host, epoch uint64) Claim { return Claim{Host: h, Epoch: epoch, Reason: "some failure"} }
	alive := []Member{{Host: larry, Alive: true}, {Host: gary, Alive: true}}
	alone := []Member{{Host: larry, Alive: true}, {Host: gary}}
	left := []Member{{Host: larry, Alive: true}, {Host: gary, Left: true}}
	for name, c := range map[string]struct {
		members []Member
		claims  []Claim
		running bool // whether larry is already running the gate
		moving  bool
		waiting bool
		runs    bool   // whether larry should run it
		epoch   uint64 // the epoch that larry should claim, or 0 for no claim
		reason  string
		split   bool
	}{
		"first node":           {members: alone[:1], runs: true, epoch: 1, reason: "first node"},
		"owner lives":          {members: alive, claims: []Claim{by(gary, 2)}},
		"own gate":             {members: alive, claims: []Claim{by(larry, 2)}, running: true, runs: true},
		"own gate has stopped": {members: alive, claims: []Claim{by(larry, 2)}, runs: true},
		"owner failed":         {members: alone, claims: []Claim{by(gary, 2)}, runs: true, epoch: 3, reason: "gary failed"},
		"owner left":           {members: left, claims: []Claim{by(gary, 2)}, runs: true, epoch: 3, reason: "gary left"},
		"owner is unknown":     {members: alone[:1], claims: []Claim{by(gary, 2)}, runs: true, epoch: 3, reason: "gary is gone"},
		"owner restarted":      {members: alone[:1], claims: []Claim{by(formerLarry, 2)}, runs: true, epoch: 3, reason: "larry restarted"},
		"grace period":         {members: alone, claims: []Claim{by(gary, 2)}, waiting: true},
		"grace period, runs":   {members: alone, claims: []Claim{by(gary, 2)}, waiting: true, running: true, runs: true},
		"is being handed over": {members: alone, claims: []Claim{by(larry, 2)}, moving: true},
		"split, higher claim":  {members: alive, claims: []Claim{by(larry, 3), by(gary, 2)}, running: true, runs: true, epoch: 4, reason: ReasonSplit, split: true},
		"split, lower claim":   {members: alive, claims: []Claim{by(larry, 2), by(gary, 3)}, running: true},
		"split, only theirs":   {members: alive, claims: []Claim{by(gary, 3)}, running: true, split: true},
		"started together":     {members: alive, claims: []Claim{by(larry, 1), by(gary, 1)}, running: true, runs: true, epoch: 2, reason: ReasonTogether},
	} {
		t.Run(name, func(t *testing.T) {
			got := Decide(Situation{
				Self: larry, Members: c.members, Layout: lot.Layout{Gates: 1, Claims: map[lot.GateID][]Claim{1: c.claims}},
				Running: func(lot.GateID) bool { return c.running },
				Moving:  func(lot.GateID) bool { return c.moving },
				Waiting: map[lot.GateID]bool{1: c.waiting},
			})
			want := Plan{Run: map[lot.GateID]bool{}}
			if c.runs {
				want.Run[1] = true
			}
			if c.epoch > 0 {
				want.Claims = []lot.GateClaim{{Gate: 1, Claim: Claim{Host: larry, Epoch: c.epoch, Reason: c.reason}}}
			}
			if c.split {
				want.Split = []lot.GateID{1}
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("got  %+v\nwant %+v", got, want)
			}
		})
	}
}

// Nodes that agree on members and claims must independently arrive at plans that run each gate exactly once. Once the
// planned claims are recorded, no node may make further claims.
func TestPlansRunEachGateOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, alive, _ := drawOwners(t)
		layout := lot.Layout{Gates: n, Claims: make(map[lot.GateID][]Claim)}
		for g := lot.GateID(1); int(g) <= n; g++ {
			for range rapid.IntRange(0, 3).Draw(t, "claims") {
				h := rapid.SampledFrom(append(slices.Clone(alive), host("dead"))).Draw(t, "claimant")
				layout.Claims[g] = append(layout.Claims[g], Claim{Host: h, Epoch: rapid.Uint64Range(1, 3).Draw(t, "epoch")})
			}
		}
		var members []Member
		for _, h := range alive {
			members = append(members, Member{Host: h, Alive: true})
		}
		not := func(lot.GateID) bool { return false }
		for round := range 2 {
			runs, claims := make(map[lot.GateID]int), 0
			next := lot.Layout{Gates: n, Claims: maps.Clone(layout.Claims)}
			for _, h := range alive {
				p := Decide(Situation{Self: h, Layout: layout, Members: members, Running: not, Moving: not})
				for g := range p.Run {
					runs[g]++
				}
				for _, c := range p.Claims {
					next.Claims[c.Gate] = []Claim{c.Claim} // a new claim supersedes all claims that its node has seen
				}
				claims += len(p.Claims)
			}
			for g := lot.GateID(1); int(g) <= n; g++ {
				if runs[g] != 1 {
					t.Fatalf("round %d: %d nodes run gate %d; claims %v", round, runs[g], g, layout.Claims[g])
				}
			}
			if round == 1 && claims > 0 {
				t.Fatalf("the nodes claim %d gates again", claims)
			}
			layout = next
		}
	})
}
