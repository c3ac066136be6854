package exercise

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parking/repl/lab/session"
)

// findOwnersBeforeCut records the gates' owners just before larry and gary are cut apart. Afterwards, a takeover may
// already have happened. It asks each node, because they can disagree after an earlier fault.
func findOwnersBeforeCut(ctx context.Context, r *run, _ session.Step) {
	if !r.current.triesFault() || hasCut(r.now) {
		return
	}
	r.forgetEndedPauses(ctx)
	r.current.owners = make(map[string]map[string]string)
	for _, node := range r.now.awake() {
		owners := make(map[string]string)
		for _, gate := range r.query(ctx, node, "gates").Get("gates").Array() {
			owners[gate.Get("gate").String()] = gate.Get("owners.0").String()
		}
		r.current.owners[node] = owners
	}
}

// ownersKnownTo returns the gates' owners as node saw them before step i, or before its pause if it was paused then.
func ownersKnownTo(r *run, node string, i int) map[string]string {
	for _, s := range slices.Backward(r.steps[:i+1]) {
		if owners, ok := s.owners[node]; ok {
			return owners
		}
	}
	return nil
}

// checkWaitsForTakeover enforces lesson 8's rule that a node waits before it uses a gate from the other side of the
// partition. Each side takes over on its own schedule, so without the wait, s would only work by luck.
func checkWaitsForTakeover(r *run, s step) *Unsolved {
	if !s.usesGate() || !isPartitioned(s.before) {
		return nil
	}
	// The first step starts without a cut, so there is always a match.
	cut := r.lastStep(func(t step) bool { return t.Line < s.Line && !hasCut(t.before) })
	owners := ownersKnownTo(r, s.Node, cut)
	owner := owners[s.arg(0)]
	if owner == "" || owner == s.Node {
		return nil
	}
	ownsAll := !slices.Contains(slices.Collect(maps.Values(owners)), s.Node)
	givesTime := func(t step) bool {
		switch {
		case t.is("restart"), t.Name == "await" && t.refusal != "": // a failed wait lasts until its timeout
			return true
		case t.Node != s.Node:
			return false
		case t.is("gate"):
			return t.arg(1) == "move"
		case awaitsGates(t):
			return !ownsAll // otherwise "await gates 1 node" already holds
		}
		return t.is("await") && (t.arg(0) == "converged" || t.arg(0) == "members" && t.arg(1) == "1")
	}
	if r.lastStep(func(t step) bool { return t.Line < s.Line && givesTime(t) }) > cut {
		return nil
	}
	return unsolved("line %d uses one of %s's gates without waiting for the takeover; %s", s.Line, owner, adviseWaiting(s.Node))
}

func adviseWaiting(node string) string {
	return fmt.Sprintf(`put "%s> await members 1" and then "%[1]s> await gates 1 node" before it`, node)
}
