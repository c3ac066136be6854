package replica

import (
	"slices"
	"strconv"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
)

// updateView refreshes r's view of which nodes are alive. The members are shuffled, since real nodes don't agree on
// their order.
func (w *simWorld) updateView(r *simReplica) {
	r.view = r.view[:0:0]
	for _, o := range w.replicas {
		alive := !o.down && !w.blocked[r.index][o.index] && !w.blocked[o.index][r.index]
		r.view = append(r.view, gates.Member{Host: o.self, Alive: alive, Silent: !alive})
	}
	w.rng.Shuffle(len(r.view), func(i, j int) { r.view[i], r.view[j] = r.view[j], r.view[i] })
}

// partition splits the replicas into random groups, sometimes blocking traffic in only one direction.
func (w *simWorld) partition(r *simReplica) {
	groups := 2 + w.rng.IntN(2)
	of := make([]int, len(w.replicas))
	for i := range of {
		of[i] = w.rng.IntN(groups)
	}
	oneWay := w.chance(250)
	for i := range w.replicas {
		for j := range w.replicas {
			w.blocked[i][j] = of[i] != of[j] && (!oneWay || of[i] < of[j])
		}
	}
	w.record(opCut, r, 0)
}

func (w *simWorld) heal() {
	for _, row := range w.blocked {
		clear(row)
	}
}

// crash stops r, unless it is the only live replica that has joined the cluster. Mutations that only r had are lost.
func (w *simWorld) crash(r *simReplica) {
	up := 0
	for _, o := range w.replicas {
		if !o.down && o.joined {
			up++
		}
	}
	if up < 2 && r.joined {
		return
	}
	r.down = true
	clear(r.runs)
	w.record(opCrash, r, 0)
}

// startAlone makes r bootstrap its own lot, like a node that finds no cluster to join.
func (w *simWorld) startAlone(r *simReplica) {
	if setting(r.doc, keyGates) == 0 {
		w.writeSetting(r, keyGates, 4, true)
		w.writeSetting(r, keySpaces, 20, true)
	}
	r.joined = true
}

// applyPlan carries out the plan that gates.Decide makes for r, and reports whether anything changed.
func (w *simWorld) applyPlan(r *simReplica) (changed bool) {
	if !r.joined {
		if !w.chance(100) {
			return false
		}
		w.startAlone(r)
	}
	w.checkPlacementOrder(r)
	plan := gates.Decide(gates.Situation{
		Self: r.self, Layout: readLayout(r.doc), Members: r.view, Running: func(g lot.GateID) bool { return r.runs[g] }, Moving: func(lot.GateID) bool { return false },
	})
	for _, c := range plan.Claims {
		w.addClaim(r, setClaim(r.doc, r.now(), c.Gate, c.Claim))
	}
	for g := range r.runs {
		if r.runs[g] != plan.Run[lot.GateID(g)] {
			r.runs[g], changed = !r.runs[g], true
		}
	}
	w.record(opPlan, r, int32(len(plan.Claims)))
	return changed || len(plan.Claims) > 0
}

// move tries to hand a random gate from r over to another replica, which first pulls all of r's changes.
func (w *simWorld) move(r, to *simReplica) {
	if to == r || to.down || !r.joined || !to.joined || w.blocked[r.index][to.index] || w.blocked[to.index][r.index] {
		return
	}
	g := lot.GateID(1 + w.rng.IntN(maxSimGates))
	if !r.runs[g] || int(g) > gatesOf(to.doc) {
		return
	}
	r.runs[g] = false
	if w.pullNow(to, r) {
		if !to.doc.Covers(r.doc.Version()) {
			w.fail("%v pulled from %v, but lacks some mutations", to.doc.Self(), r.doc.Self())
		}
		next := gates.Claim{Host: to.self, Epoch: lot.HighestEpoch(claims(to.doc, g)) + 1, Reason: "moved"}
		m := setClaim(to.doc, to.now(), g, next)
		to.runs[g] = true
		id := w.addClaim(to, m)
		if w.chance(800) { // usually, the old owner receives the new claim in the reply
			w.receive(r, id, opMove)
		}
	}
	w.record(opMove, r, int32(g))
	w.applyPlan(r)
}

// addClaim is like addMutation, but first checks that the claim is for r and has the next epoch.
func (w *simWorld) addClaim(r *simReplica, m crdt.Mutation) int32 {
	g, err := strconv.Atoi(m.Key[len(claimPrefix):])
	if err != nil {
		w.fail("a claim of %q", m.Key)
	}
	highest := lot.HighestEpoch(w.claims(r, lot.GateID(g)))
	c := w.decodeClaim(&m)
	if c.Epoch != highest+1 || c.Host != r.self {
		w.fail("%v claimed gate %d with %+v, after epoch %d", r.self, g, c, highest)
	}
	return w.addMutation(r, m)
}

func gatesOf(d *crdt.Document) int { return setting(d, keyGates) }

// checkPlacementOrder checks that gates.Place doesn't depend on the order of the hosts.
func (w *simWorld) checkPlacementOrder(r *simReplica) {
	total, alive := gatesOf(r.doc), gates.Live(r.view)
	held := gates.Owners(readLayout(r.doc), alive)
	place := gates.Place(total, alive, held)
	slices.Reverse(alive)
	again := gates.Place(total, alive, held)
	for g := lot.GateID(1); int(g) <= total; g++ {
		if place[g] != again[g] {
			w.fail("gate %d goes to %v or %v", g, place[g], again[g])
		}
	}
}
