package exercise

import (
	"context"
	"slices"
)

// A browser cannot plant a bug, so Check tests one condition per exercise without which the bug cannot show. The
// conditions are loose on purpose, because they must not reject an answer that Judge accepts. Refused commands count
// too: they may succeed with the bug.

// needMissedChange is the condition for lesson 3. A takeover counts because its claims spread like any other change.
func needMissedChange(ctx context.Context, r *run) error {
	err := needChangeDuringFault(ctx, r)
	if err == nil {
		return nil
	}
	for _, name := range r.now.running {
		hasTakeover := r.query(ctx, name, "gates").Get("gates.#(epoch>1)").Exists()
		if hasTakeover {
			return nil
		}
	}
	return err
}

// needSharedGate is the condition for lesson 4.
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

// needExitAfterTwoEntries is the condition for lesson 5. A loaded file may contain any plate.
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

// needGateAfterFault is the condition for lesson 7.
func needGateAfterFault(_ context.Context, r *run) error {
	if slices.ContainsFunc(r.stepsSinceFault(), step.usesGate) {
		return nil
	}
	return unsolved("the bug only appears if a gate is used after the fault; send a vehicle through it from its former owner")
}

// needChangeDuringFault is the condition for lesson 10. A node that has been down may be behind even after its restart.
func needChangeDuringFault(_ context.Context, r *run) error {
	for i, s := range r.steps {
		hasFault := len(s.before.links) > 0 || len(s.before.paused) > 0 || slices.ContainsFunc(r.steps[:i], step.stopsNode)
		if hasFault && slices.Contains(changeCommands, s.Name) {
			return nil
		}
	}
	return unsolved("the bug only appears if a node tries to change the lot during a fault; record a vehicle while the fault is active")
}
