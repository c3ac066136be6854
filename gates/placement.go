package gates

import (
	"cmp"
	"hash/fnv"
	"slices"

	"parking/lot"
)

// A Host is one incarnation of a node. Restarting a node creates a new Host.
type Host = lot.Host

// A Claim is a host's record that it runs a gate.
type Claim = lot.Claim

// Winner returns the highest of a gate's claims whose host is alive. That host owns the gate. Concurrent claims can
// have the same epoch, in which case the hosts' names break the tie. Winner returns false if the gate is orphaned,
// meaning that no live host claims it.
func Winner(claims []Claim, alive []Host) (Claim, bool) {
	var best Claim
	found := false
	for _, c := range claims {
		if !slices.Contains(alive, c.Host) {
			continue
		}
		if !found || c.Compare(best) > 0 {
			best, found = c, true
		}
	}
	return best, found
}

// Place assigns the gates 1 to n to live hosts. A gate stays with its owner if the owner is alive. Each
// other gate goes to the host with the fewest gates, and rendezvous hashing breaks ties (Thaler and
// Ravishankar 1998). The result is empty if no host is alive.
func Place(n int, alive []Host, owners map[lot.GateID]Host) map[lot.GateID]Host {
	if len(alive) == 0 {
		return nil
	}
	load := make(map[Host]int, len(alive))
	out := make(map[lot.GateID]Host, n)
	for g := lot.GateID(1); int(g) <= n; g++ {
		if h, ok := owners[g]; ok && slices.Contains(alive, h) {
			out[g] = h
			load[h]++
		}
	}
	for g := lot.GateID(1); int(g) <= n; g++ {
		if _, placed := out[g]; placed {
			continue
		}
		h := slices.MinFunc(alive, func(a, b Host) int {
			return cmp.Or(cmp.Compare(load[a], load[b]), -cmp.Compare(weight(g, a), weight(g, b)), a.Compare(b))
		})
		out[g] = h
		load[h]++
	}
	return out
}

// A Move is a planned handover of a gate from one host to another.
type Move struct {
	Gate     lot.GateID
	From, To Host
}

// Spread returns the fewest moves that rebalance the gates, so that the hosts' gate counts differ by at most one.
func Spread(n int, alive []Host, owners map[lot.GateID]Host) []Move {
	at := Place(n, alive, owners)
	load := make(map[Host][]lot.GateID, len(alive))
	for g := lot.GateID(1); int(g) <= n; g++ {
		load[at[g]] = append(load[at[g]], g)
	}
	var moves []Move
	byLoad := func(a, b Host) int {
		return cmp.Or(cmp.Compare(len(load[a]), len(load[b])), a.Compare(b))
	}
	for len(alive) > 1 {
		least := slices.MinFunc(alive, byLoad)
		most := slices.MaxFunc(alive, byLoad)
		if len(load[most])-len(load[least]) < 2 {
			break
		}
		last := len(load[most]) - 1
		g := load[most][last]
		load[most] = load[most][:last]
		load[least] = append(load[least], g)
		moves = append(moves, Move{g, most, least})
	}
	return moves
}

// weight returns the rendezvous hash of a gate and a host. Among equally loaded hosts, the highest weight wins. It must
// be the same on every node, and it ignores the incarnation so that a restart doesn't change it.
func weight(g lot.GateID, h Host) uint64 {
	f := fnv.New64a()
	_, _ = f.Write([]byte(h.Node))
	_, _ = f.Write([]byte{0, byte(g), byte(g >> 8)})
	x := f.Sum64() // the high bits of FNV vary little for short strings, so mix them as MurmurHash3 does
	x = (x ^ x>>33) * 0xff51afd7ed558ccd
	x = (x ^ x>>33) * 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}
