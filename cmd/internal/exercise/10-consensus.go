package exercise

import (
	"slices"

	"parking/lot"
	"parking/node"
)

// consensusRules grades lesson 10: a node must propose a change that never commits.
func consensusRules() rules {
	return rules{
		bug:        "lost-proposal-answered",
		ledger:     node.RaftLedger,
		checkEnd:   checkHasFault,
		necessary:  needChangeDuringFault,
		mayHideBug: lastChangeIsUnconfirmed,
	}
}

// lastChangeIsUnconfirmed reports whether the session's last change went unconfirmed. With the bug, that only happens at a
// node that has no leader to send it to. On a busy machine, a node can lose its leader before the first command after a fault.
func lastChangeIsUnconfirmed(r *run) bool {
	i := r.lastStep(func(s step) bool { return slices.Contains(changeCommands, s.Name) })
	return i >= 0 && (r.steps[i].refusal == lot.Unknown || r.steps[i].refusal == lot.Unreachable)
}
