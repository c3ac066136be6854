package exercise

import (
	"context"
	"slices"

	"parking/node"
)

// oneOwnerRules grades lesson 7: a gate's former owner must try to admit a vehicle.
func oneOwnerRules() rules {
	return rules{bug: "old-epoch-admits", ledger: node.RaftLedger, checkEnd: checkHasFault, necessary: needGateAfterFault}
}

func needGateAfterFault(_ context.Context, r *run) error {
	if slices.ContainsFunc(r.stepsSinceFault(), step.usesGate) {
		return nil
	}
	return unsolved("the bug only appears if a gate is used after the fault; send a vehicle through it from its former owner")
}
