package exercise

import (
	"context"
	"slices"
)

// Bugs can't be planted in the browser, so Check instead tests a necessary condition for triggering each one. The
// conditions are deliberately loose, since they must never reject an answer that Judge accepts. They count refused
// commands too, which might succeed with the bug. Judge uses them only to explain why a session passes with the bug.

// needMissedChange (lesson 3) requires a change during a fault. A takeover counts, since claims replicate like any change.
func needMissedChange(ctx context.Context, r *run) error {
	err := needChangeDuringFault(ctx, r)
	if err == nil {
		return nil
	}
	for _, name := range r.now.awake() {
		hasTakeover := r.query(ctx, name, "gates").Get("gates.#(epoch>1)").Exists()
		if hasTakeover {
			return nil
		}
	}
	return err
}

// needSharedGate (lesson 4) requires two uses of the same gate after a fault.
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

// needExitAfterTwoEntries (lesson 5) requires a vehicle to enter twice and then leave. It also accepts any "load", since
// the file could contain any plate.
func needExitAfterTwoEntries(_ context.Context, r *run) error {
	entries := make(map[string]int)
	for _, s := range r.steps {
		if s.is("load") {
			return nil
		}
		if plate := s.leaving(); plate != "" && entries[plate] >= 2 {
			return nil
		}
		entries[s.entering()]++
	}
	return unsolved("the bug only appears if a vehicle enters twice and then leaves")
}

// needGateAfterFault is lesson 7's condition.
func needGateAfterFault(_ context.Context, r *run) error {
	if slices.ContainsFunc(r.stepsSinceFault(), step.usesGate) {
		return nil
	}
	return unsolved("the bug only appears if a gate is used after the fault; send a vehicle through it from its former owner")
}

// needChangeDuringFault (lesson 10) treats a node's exit as a lasting fault, since it may still lag after a restart.
func needChangeDuringFault(_ context.Context, r *run) error {
	for i, s := range r.steps {
		hasFault := len(s.before.links) > 0 || len(s.before.paused) > 0 || slices.ContainsFunc(r.steps[:i], step.stopsNode)
		if hasFault && slices.Contains(changeCommands, s.Name) {
			return nil
		}
	}
	return unsolved("the bug only appears if a node tries to change the lot during a fault; record a vehicle while the fault is active")
}
