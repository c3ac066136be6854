package replica

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
)

func (w *simWorld) decodeClaim(m *crdt.Mutation) gates.Claim {
	var c wire.Claim
	if err := proto.Unmarshal(m.Value, &c); err != nil {
		w.fail("a claim: %v", err)
	}
	return gates.Claim{Host: gates.Host{Node: c.GetNode(), Incarnation: c.GetIncarnation()}, Epoch: c.GetEpoch()}
}

// claims returns the claims to g that r should have, according to the model.
func (w *simWorld) claims(r *simReplica, g lot.GateID) (out []gates.Claim) {
	for _, id := range w.model.live(r.seen, w.model.keyNumber(modelKey{true, claimKey(g)}), nil) {
		out = append(out, w.decodeClaim(&w.model.mutations[id].Mutation))
	}
	return out
}

// winner returns the claim that should win gate g at r: the highest one whose host is alive in r's view.
func (w *simWorld) winner(r *simReplica, g lot.GateID) (best gates.Claim, ok bool) {
	for _, c := range w.claims(r, g) {
		alive := slices.ContainsFunc(r.view, func(m gates.Member) bool { return m.Alive && m.Host == c.Host })
		higher := c.Epoch > best.Epoch || c.Epoch == best.Epoch &&
			(c.Host.Node > best.Host.Node || c.Host.Node == best.Host.Node && c.Host.Incarnation > best.Host.Incarnation)
		if alive && (!ok || higher) {
			best, ok = c, true
		}
	}
	return best, ok
}

// checkGates checks that each gate runs on exactly one node and that all nodes agree on its owner. They must also agree
// on where the gates would go if a random node died.
func (w *simWorld) checkGates(up []*simReplica) {
	total := gatesOf(up[0].doc)
	for g := lot.GateID(1); g <= maxSimGates; g++ {
		var owner gates.Host
		owners := 0
		for _, r := range up {
			if r.runs[g] {
				owner = r.self
				owners++
			}
		}
		if int(g) > total {
			if owners > 0 {
				w.fail("gate %d of %d runs on %v", g, total, owner)
			}
			continue
		}
		if owners != 1 {
			w.fail("gate %d runs on %d nodes", g, owners)
		}
		for _, c := range w.claims(up[0], g) {
			if c.Host != owner && slices.ContainsFunc(up, func(r *simReplica) bool { return r.self == c.Host }) {
				w.fail("gate %d runs on %v, but %v still claims it", g, owner, c.Host)
			}
		}
		for _, r := range up {
			if c, ok := w.winner(r, g); !ok || c.Host != owner {
				w.fail("gate %d runs on %v, but on %v the winning claim is %+v, %v", g, owner, r.self, c, ok)
			}
			if h := gates.Owners(readLayout(r.doc), gates.Live(r.view))[g]; h != owner {
				w.fail("gate %d runs on %v, but %v lists %v as its owner", g, owner, r.self, h)
			}
		}
	}
	gone := w.rng.IntN(len(up))
	var first map[lot.GateID]gates.Host
	for _, r := range up {
		alive := slices.DeleteFunc(gates.Live(r.view), func(h gates.Host) bool { return h == up[gone].self })
		place := w.checkPlacement(r, total, alive)
		if first == nil {
			first = place
		}
		for g := range place {
			if place[g] != first[g] {
				w.fail("gate %d would go to %v or to %v", g, place[g], first[g])
			}
		}
	}
}

// checkPlacement returns where r would place the gates if only the given hosts were up. It checks that each gate
// without an owner goes to a host with the fewest gates, and that Spread would balance the hosts to within one gate.
func (w *simWorld) checkPlacement(r *simReplica, total int, alive []gates.Host) map[lot.GateID]gates.Host {
	held := gates.Owners(readLayout(r.doc), gates.Live(r.view))
	place := gates.Place(total, alive, held)
	if len(alive) == 0 {
		return place
	}
	load := make(map[gates.Host]int)
	for g, h := range held {
		if !slices.Contains(alive, h) {
			delete(held, g)
			continue
		}
		load[h]++
	}
	least := func() int {
		n := total
		for _, h := range alive {
			n = min(n, load[h])
		}
		return n
	}
	for g := lot.GateID(1); int(g) <= total; g++ {
		h, standing := held[g]
		switch to := place[g]; {
		case standing && to != h:
			w.fail("gate %d goes from %v to %v", g, h, to)
		case !slices.Contains(alive, to):
			w.fail("gate %d goes to %v, which is dead", g, to)
		case !standing && load[to] != least():
			w.fail("gate %d goes to %v, which has %d gates", g, to, load[to])
		case !standing:
			load[to]++
		}
	}
	for _, m := range gates.Spread(total, alive, held) {
		load[m.From]--
		load[m.To]++
	}
	for _, h := range alive {
		if load[h]-least() > 1 {
			w.fail("after rebalancing %v has %d gates, and another host %d", h, load[h], least())
		}
	}
	return place
}
