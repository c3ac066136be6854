package node

import (
	"context"

	"parking/node/event"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
)

// Partition cuts every link between nodes on different sides. Each group lists the names on one side, and the members
// that aren't listed form another. command describes the fault to users, as in "partition larry | gary". unreached lists
// the nodes that didn't respond; they apply the cut once they are reachable.
//
// The links are cut when Partition returns, but the nodes take a few seconds to see each other as failed. A node's cuts
// end when it leaves or restarts.
//
// Before the node is ready, Partition waits, and fails if ctx ends first. If ctx ends later, the fault is still created
// and spreads in the background. A node that has stopped may still cut the links, but won't retry, so use a running one.
func (n *Node) Partition(ctx context.Context, groups [][]string, command string) (unreached []string, err error) {
	return n.faults.Partition(ctx, groups, command)
}

// A Selection tells [Node.Heal] what to heal: Selection{All: true}, or the links of the Nodes that it names.
type Selection = fault.Selection

// Heal removes all faults from the selected links across the cluster, then waits up to three seconds for the endpoints
// to see each other alive. It returns:
//
//   - healed: the links that had faults
//   - unreached: their endpoints that didn't respond, which will catch up later
//   - apart: the healed links whose From still doesn't see To
//
// If Heal finds two processes with the same name, it still heals but also returns an error.
//
// The replicas may still differ when Heal returns.
//
// Before the node is ready, Heal waits, and fails if ctx ends first. If ctx ends later, the heal still spreads in the
// background. A node that has stopped may still heal the links, but won't retry, so use a running one.
func (n *Node) Heal(ctx context.Context, which Selection) (healed []fault.Link, unreached []string, apart []fault.Link, err error) {
	return n.faults.HealLinks(ctx, which)
}

// Verdict collects every node's state and history, and checks the session so far against the ledger's guarantees.
// It needs [Config.History] on every node, and is otherwise inconclusive. Unless a fault is in force, it first waits up
// to six seconds for the cluster to converge. A violation is not an error; look at the report's Outcome. An anomaly that
// the ledger allows, such as a CRDT lot that was overfilled during a partition, appears only in its Checks.
//
// Before Ready, Verdict waits. It returns an error if ctx ends first, or while it collects. Call it before stopping the
// node, because after Done the result is unreliable.
func (n *Node) Verdict(ctx context.Context) (verdict.Report, error) {
	r, err := n.auditor.Verdict(ctx)
	if err == nil {
		event.On[verdict.Report](n.core.Bus).Emit(r)
	}
	return r, err
}
