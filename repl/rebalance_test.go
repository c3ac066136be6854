package repl

import (
	"strings"
	"testing"

	"parking/lot"
	"parking/node"
)

// Without a majority, no gate runs. rebalance then says why, and not that the gates are spread.
func TestRebalanceWithoutMajority(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		useRaft := func(c *node.Config) { c.Ledger = node.RaftLedger }
		larry := l.start("larry", useRaft)
		wantRefusal := func(want string) {
			t.Helper()
			if out, _, err := larry.exec("rebalance"); lot.CodeOf(err) != lot.Unreachable || !strings.Contains(err.Error(), want) {
				t.Errorf("rebalance answers %q, %v; want %q", out, err, want)
			}
		}
		wantRefusal("once 2 nodes run")
		gary := l.start("gary", useRaft)
		larry.mustExec("await gates 1 nodes")
		checkEqual(t, "rebalance", larry.mustExec("rebalance"), "ok   2 gates moved\n")
		checkEqual(t, "rebalance", larry.mustExec("rebalance"), "ok   the gates are already balanced\n")
		gary.crash()
		larry.mustExec("await members 1")
		wantRefusal("2 of 2 voters must agree")
		for _, line := range []string{"gate 1 crash", "gate 4 crash"} {
			if _, _, err := larry.exec(line); err == nil || !strings.Contains(err.Error(), "2 of 2 voters must agree") {
				t.Errorf("%s answers %v", line, err)
			}
		}
	})
}
