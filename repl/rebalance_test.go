package repl

import (
	"strings"
	"testing"

	"parking/lot"
	"parking/node"
)

// Under Raft, no gate runs without a majority. "rebalance" must say so rather than report that the gates are balanced.
//
// The test runs real nodes on an in-memory network, in virtual time. The helpers are in cluster_test.go.
func TestRebalanceWithoutMajority(t *testing.T) {
	withCluster(t, func(t *testing.T, cluster *testCluster) {
		useRaft := func(c *node.Config) { c.Ledger = node.RaftLedger }
		larry := cluster.start("larry", useRaft) // a terminal on the new node

		checkRebalanceRefused := func(reason string) {
			t.Helper()
			out, _, err := larry.exec("rebalance")
			if lot.CodeOf(err) != lot.Unreachable || !strings.Contains(err.Error(), reason) {
				t.Errorf("rebalance answers %q, %v; want %q", out, err, reason)
			}
		}

		// A Raft lot doesn't open until a second node joins.
		checkRebalanceRefused("once 2 nodes run")

		// When gary joins, all four gates start on one node. Use "await", not a sleep, to let the cluster settle.
		gary := cluster.start("gary", useRaft)
		larry.mustExec("await gates 1 nodes")

		// The first rebalance moves half of the gates, which leaves nothing for the second to do.
		checkEqual(t, "rebalance", larry.mustExec("rebalance"), "ok   2 gates moved\n")
		checkEqual(t, "rebalance", larry.mustExec("rebalance"), "ok   the gates are already balanced\n")

		// Without gary, larry is only one of two voters.
		const noMajority = "2 of 2 voters must agree"
		gary.crash()
		larry.mustExec("await members 1")
		checkRebalanceRefused(noMajority)

		// Commands for a single gate give the same reason.
		for _, line := range []string{"gate 1 crash", "gate 4 crash"} {
			_, _, err := larry.exec(line)
			if err == nil || !strings.Contains(err.Error(), noMajority) {
				t.Errorf("%s answers %v", line, err)
			}
		}
	})
}
