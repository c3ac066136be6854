package gates

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"parking/lot"
)

func host(name string) Host { return Host{Node: name, Incarnation: 1} }

// drawOwners generates a gate count, a set of live hosts and the gates' owners. A gate may have a dead owner or none.
func drawOwners(t *rapid.T) (n int, alive []Host, owners map[lot.GateID]Host) {
	n = rapid.IntRange(1, 40).Draw(t, "gates")
	var all []Host
	for i := range rapid.IntRange(1, 8).Draw(t, "hosts") {
		all = append(all, Host{Node: fmt.Sprintf("node-%d", i), Incarnation: rapid.Uint64Range(1, 3).Draw(t, "incarnation")})
	}
	alive = all[:rapid.IntRange(1, len(all)).Draw(t, "alive")]
	owners = make(map[lot.GateID]Host)
	for g := lot.GateID(1); int(g) <= n; g++ {
		if i := rapid.IntRange(-1, len(all)-1).Draw(t, "owner"); i >= 0 {
			owners[g] = all[i]
		}
	}
	return n, alive, owners
}

func gatesPerHost(placed map[lot.GateID]Host) map[Host]int {
	load := make(map[Host]int)
	for _, h := range placed {
		load[h]++
	}
	return load
}

// Place must leave a gate where it is if its owner is alive, and otherwise give it to the least loaded live host. The
// order of the hosts must not matter.
func TestPlace(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, alive, owners := drawOwners(t)
		got := Place(n, alive, owners)
		if len(got) != n {
			t.Fatalf("%d gates are placed, want %d", len(got), n)
		}
		kept := make(map[Host]int)
		for g, h := range got {
			if !slices.Contains(alive, h) {
				t.Fatalf("gate %d is placed on %v, which is not alive", g, h)
			}
			if was, ok := owners[g]; ok && slices.Contains(alive, was) {
				kept[was]++
				if was != h {
					t.Fatalf("gate %d moved from %v to %v though its owner was alive", g, was, h)
				}
			}
		}
		if other := Place(n, rapid.Permutation(alive).Draw(t, "order"), maps.Clone(owners)); !maps.Equal(got, other) {
			t.Fatalf("placed %v, and in another order %v", got, other)
		}
		load := gatesPerHost(got)
		for _, took := range alive {
			for _, other := range alive {
				if load[took] > kept[took] && load[took]-1 > load[other] {
					t.Fatalf("%v took an orphan and has %d gates now, %v has %d", took, load[took], other, load[other])
				}
			}
		}
	})
}

func TestPlaceWithoutHosts(t *testing.T) {
	if got := Place(4, nil, nil); len(got) != 0 {
		t.Errorf("placed %v with nobody alive", got)
	}
}

// A dead host's four gates must be split evenly between two survivors, whatever the hosts are called.
func TestOrphansSpreadEvenly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z0-9-]{1,32}`), 3, 3, rapid.ID[string]).Draw(t, "names")
		owners := make(map[lot.GateID]Host)
		for g := lot.GateID(1); g <= 4; g++ {
			owners[g] = host(names[0])
		}
		load := gatesPerHost(Place(4, []Host{host(names[1]), host(names[2])}, owners))
		if load[host(names[1])] != 2 || load[host(names[2])] != 2 {
			t.Fatalf("the survivors run %v", load)
		}
	})
}

// Gates must not move when a node joins. A restarted node counts as a new host, so its old gates must be redistributed.
func TestPlaceAfterJoinAndRestart(t *testing.T) {
	larry, again := Host{Node: "larry", Incarnation: 1}, Host{Node: "larry", Incarnation: 2}
	owners := map[lot.GateID]Host{1: larry, 2: larry, 3: larry, 4: larry}
	if load := gatesPerHost(Place(4, []Host{larry, host("gary")}, owners)); load[larry] != 4 {
		t.Errorf("after a join the gates run on %v", load)
	}
	if load := gatesPerHost(Place(4, []Host{again, host("gary")}, owners)); load[again] != 2 {
		t.Errorf("after larry's restart larry and gary run %v, want two each", load)
	}
}

// Ties between equally loaded hosts must be broken fairly, or one host would win them all.
func TestTiesAreFair(t *testing.T) {
	alive := []Host{host("gary"), host("harry"), host("barry")}
	first := make(map[Host]int)
	for g := lot.GateID(1); g <= 90; g++ {
		owners := make(map[lot.GateID]Host)
		for o := lot.GateID(1); o < g; o++ {
			owners[o] = alive[int(o)%3]
		}
		if g%3 == 1 { // the lower-numbered gates are evenly spread, so all hosts tie for g
			first[Place(int(g), alive, owners)[g]]++
		}
	}
	for _, h := range alive {
		if first[h] < 4 || first[h] > 16 {
			t.Errorf("of 30 ties %v won %d", h, first[h])
		}
	}
}

// Spread must balance the hosts to within one gate using the fewest possible moves, and leave a balanced placement alone.
func TestSpread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, alive, owners := drawOwners(t)
		at := Place(n, alive, owners)
		load := gatesPerHost(at)
		need, over := 0, len(at)%len(alive)
		sizes := make([]int, 0, len(alive))
		for _, h := range alive {
			sizes = append(sizes, load[h])
		}
		slices.Sort(sizes)
		slices.Reverse(sizes)
		for i, size := range sizes { // if the gates don't divide evenly, the busiest hosts keep one extra
			keep := n / len(alive)
			if i < over {
				keep++
			}
			need += max(0, size-keep)
		}
		moves := Spread(n, alive, owners)
		for _, m := range moves {
			if at[m.Gate] != m.From || m.From == m.To {
				t.Fatalf("the move %+v is not from where the gate is, %v", m, at[m.Gate])
			}
			at[m.Gate] = m.To
		}
		load = gatesPerHost(at)
		for _, a := range alive {
			for _, b := range alive {
				if load[a]-load[b] > 1 {
					t.Fatalf("uneven after a spread: %v", load)
				}
			}
		}
		if len(moves) != need {
			t.Fatalf("%d moves where %d are needed", len(moves), need)
		}
		if again := Spread(n, rapid.Permutation(alive).Draw(t, "order"), at); len(again) > 0 {
			t.Fatalf("an even spread was spread again: %v", again)
		}
	})
}

// The winner must be the live claim with the highest epoch, with ties going to the host that sorts last, regardless of
// the order of the claims.
func TestWinner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		_, alive, _ := drawOwners(t)
		all := append(slices.Clone(alive), host("dead"))
		var claims []Claim
		for range rapid.IntRange(0, 6).Draw(t, "claims") {
			claims = append(claims, Claim{Host: rapid.SampledFrom(all).Draw(t, "host"), Epoch: rapid.Uint64Range(1, 4).Draw(t, "epoch")})
		}
		got, ok := Winner(claims, alive)
		for _, c := range claims {
			if !slices.Contains(alive, c.Host) {
				continue
			}
			if !ok || c.Epoch > got.Epoch || c.Epoch == got.Epoch && c.Host.Compare(got.Host) > 0 {
				t.Fatalf("%v won, %v is higher", got, c)
			}
		}
		if ok && !slices.Contains(alive, got.Host) {
			t.Fatalf("the winner %v is dead", got)
		}
		if len(claims) > 0 {
			if other, also := Winner(rapid.Permutation(claims).Draw(t, "order"), alive); ok != also || got != other {
				t.Fatalf("%v won, and in another order %v", got, other)
			}
		}
	})
}
