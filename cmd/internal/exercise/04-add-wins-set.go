package exercise

import (
	"context"
	"slices"

	"parking/cmd/internal/session"
	"parking/node"
)

// addWinsSetRules grades lesson 4: two nodes must count vehicles at one gate, so that the bug inflates its counter.
func addWinsSetRules() rules {
	l := new(addWinsSet)
	return rules{
		bug:          "one-counter-for-all-nodes",
		ledger:       node.Ledger,
		beforeStep:   l.compareCounters,
		checkEnd:     checkHasFault,
		necessary:    needSharedGate,
		checkFailure: l.checkOvercount,
	}
}

type addWinsSet struct {
	hasSeenOvercount bool // a gate's counter exceeded its real traffic
}

// compareCounters sets l.hasSeenOvercount if s is a "gates" command that is about to show an inflated counter.
func (l *addWinsSet) compareCounters(ctx context.Context, r *run, s session.Step) {
	if s.Name != "gates" || r.now.paused[s.Node] {
		return
	}
	for _, gate := range r.query(ctx, s.Node, "gates").Get("gates").Array() {
		passed := make(map[string]int64) // by direction
		for _, earlier := range r.steps {
			if earlier.is("gate") && earlier.arg(0) == gate.Get("gate").String() {
				passed[earlier.arg(1)]++
			}
		}
		if gate.Get("in").Int() > passed["enter"] || gate.Get("out").Int() > passed["exit"] {
			l.hasSeenOvercount = true
		}
	}
}

// needSharedGate requires two uses of the same gate after a fault.
func needSharedGate(_ context.Context, r *run) error {
	steps := r.stepsSinceFault()
	for i, s := range steps {
		usesSameGate := func(t step) bool { return t.usesGate() && t.arg(0) == s.arg(0) }
		if s.usesGate() && slices.ContainsFunc(steps[:i], usesSameGate) {
			return nil
		}
	}
	return unsolved("the bug only appears if two nodes count vehicles at the same gate; cut the network, then use that gate on both sides")
}

// checkOvercount requires that the bug showed up as an overcount. An undercount isn't enough.
func (l *addWinsSet) checkOvercount(*run) error {
	if !l.hasSeenOvercount {
		return unsolved(`it fails with the bug, but "gates" never shows too many vehicles; ` +
			`send a vehicle through the gate before the partition, and check "gates" as soon as the nodes have converged again`)
	}
	return nil
}
