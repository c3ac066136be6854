package replica

import "slices"

// endEpisode heals the network, then checks that the replicas converge and that gates stop moving between them.
func (w *simWorld) endEpisode() {
	for _, r := range w.replicas {
		if !r.down {
			w.checkReplica(r)
		}
	}
	w.heal()
	for _, r := range w.replicas {
		if r.down && w.chance(500) {
			w.restart(r)
		}
	}
	for len(w.packets) > 0 {
		w.deliver()
	}
	for len(w.transfers) > 0 {
		w.continueTransfer(w.rng.IntN(len(w.transfers)), w.chance(w.config.breaks))
	}
	up := slices.DeleteFunc(slices.Clone(w.replicas), func(r *simReplica) bool { return r.down })
	if !slices.ContainsFunc(up, func(r *simReplica) bool { return r.joined }) {
		w.startAlone(up[0])
	}
	for _, r := range up {
		w.updateView(r)
	}
	w.pullUntilEqual(up)
	for round := 0; ; round++ {
		changed := false
		for _, r := range up {
			changed = w.applyPlan(r) || changed
		}
		w.packets = w.packets[:0]
		if !changed {
			break
		}
		if round == 6 {
			w.fail("gates still move")
		}
		w.pullUntilEqual(up)
	}
	for _, r := range up {
		w.checkReplica(r)
	}
	if w.chance(250) {
		w.checkJoinOrder(up[0])
	}
	w.checkGates(up)
}

func (w *simWorld) pullUntilEqual(up []*simReplica) {
	for round := 0; ; round++ {
		same := true
		for _, r := range up[1:] {
			same = same && r.doc.Digest() == up[0].doc.Digest()
		}
		if same {
			break
		}
		if round == 100 {
			w.fail("the replicas do not become equal")
		}
		for _, r := range up {
			if hub := up[0]; round == 0 {
				w.pullNow(r, up[w.rng.IntN(len(up))])
			} else if round%2 == 1 {
				w.pullNow(hub, r)
			} else {
				w.pullNow(r, hub)
			}
		}
	}
	for _, r := range up {
		if !r.seen.equal(up[0].seen) {
			w.fail("%v and %v have the same digest, but different mutations", r.doc.Self(), up[0].doc.Self())
		}
		r.joined = true
	}
}
