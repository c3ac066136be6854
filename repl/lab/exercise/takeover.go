package exercise

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parking/repl/lab/session"
)

// findOwnersBeforeCut records the gates' owners just before a healthy network is cut. Afterwards, a takeover may already
// have happened.
func findOwnersBeforeCut(ctx context.Context, r *run, s session.Step) {
	if !r.current.triesFault() || len(r.now.links) > 0 {
		return
	}
	r.ownersAtCut = make(map[string]string)
	for _, gate := range r.query(ctx, s.Node, "gates").Get("gates").Array() {
		r.ownersAtCut[gate.Get("gate").String()] = gate.Get("owners.0").String()
	}
}

// checkWaitsForTakeover enforces lesson 8's rule that a node waits before it uses a gate from the other side of the
// partition. Each side takes over on its own schedule, so without the wait, the current step would only work by luck.
func checkWaitsForTakeover(r *run) *Unsolved {
	s := r.current
	owner := r.ownersAtCut[s.arg(0)]
	if !s.usesGate() || !isPartitioned(s.before) || owner == "" || owner == s.Node {
		return nil
	}
	ownsAll := !slices.Contains(slices.Collect(maps.Values(r.ownersAtCut)), s.Node)
	givesTime := func(t step) bool {
		switch {
		case t.is("gate") && t.arg(1) == "move":
			return t.Node == s.Node
		case t.Name != "await":
			return false
		case t.refusal != "": // it waited until its timeout
			return true
		case awaitsGates(t) && ownsAll: // "await gates 1 node" already holds
			return false
		}
		return t.Node == s.Node
	}
	cut := r.lastStep(func(t step) bool { return len(t.before.links) == 0 })
	if slices.ContainsFunc(r.steps[cut:], givesTime) {
		return nil
	}
	return unsolved("line %d uses one of %s's gates without waiting for the takeover; %s", s.Line, owner, adviseWaiting(s.Node))
}

func adviseWaiting(node string) string {
	return fmt.Sprintf(`put "%s> await members 1" and then "%[1]s> await gates 1 node" before it`, node)
}
