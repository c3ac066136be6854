package exercise

import (
	"context"
	"slices"
)

// The rules in this file are shared by the lessons that plant a bug.

// changeCommands are the commands that can change the lot.
var changeCommands = []string{"track_entry", "track_exit", "gate", "set", "rebalance", "load"}

// checkHasFault requires a fault, since none of the planted bugs shows up reliably in a healthy cluster.
func checkHasFault(_ context.Context, r *run) error {
	if len(r.stepsSinceFault()) == 0 {
		return r.missingStep(step.triesFault, "it never causes a fault, and the bug "+r.exercise.Bug+" only appears after one", "")
	}
	return nil
}

// needChangeDuringFault treats a node's exit as a lasting fault, since it may still lag after a restart.
func needChangeDuringFault(_ context.Context, r *run) error {
	for i, s := range r.steps {
		hasFault := len(s.before.links) > 0 || len(s.before.paused) > 0 || slices.ContainsFunc(r.steps[:i], step.stopsNode)
		if hasFault && slices.Contains(changeCommands, s.Name) {
			return nil
		}
	}
	return unsolved("the bug only appears if a node tries to change the lot during a fault; record a vehicle while the fault is active")
}
