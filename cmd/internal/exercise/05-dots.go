package exercise

import (
	"context"

	"parking/node"
)

// dotsRules grades lesson 5: one exit must remove two concurrent entries of a vehicle.
func dotsRules() rules {
	return rules{bug: "exit-removes-one-sibling", ledger: node.Ledger, checkEnd: checkHasFault, necessary: needExitAfterTwoEntries}
}

// needExitAfterTwoEntries requires a vehicle to enter twice and then leave. It also accepts any "load", since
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
