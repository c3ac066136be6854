package nodetest

import (
	"slices"
	"strings"
	"time"

	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
)

// Partition cuts the links between nodes on different sides, as "partition --keep" does. The nodes that aren't listed
// form one more side. The cuts last until [Cluster.Heal], even if their nodes restart, but a node that is first started
// later reaches all sides.
//
// Like [Cluster.Crash], it first lets recent changes spread. The nodes then take a few seconds to notice the cut. Until
// they do, a Raft write on the minority's side fails with the code "unknown" rather than being refused. To wait, call
// [Cluster.AwaitMembers] or [Cluster.AwaitGates] with the names on one side.
func (c *Cluster) Partition(sides ...[]string) {
	c.t.Helper()
	time.Sleep(leadTime)
	listed := slices.Concat(sides...)
	rest := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return slices.Contains(listed, name) })
	sides = slices.DeleteFunc(slices.Concat(sides, [][]string{rest}), func(side []string) bool { return len(side) == 0 })
	var words []string
	for i, side := range sides {
		words = append(words, strings.Join(side, " "))
		for _, a := range side {
			for _, b := range slices.Concat(sides[:i]...) {
				c.cuts[[2]string{a, b}] = true
				c.cuts[[2]string{b, a}] = true
			}
		}
	}
	command := "partition " + strings.Join(words, " | ") + " " + fault.KeepOption
	if _, err := c.running()[0].Partition(fault.WithKeep(c.t.Context()), sides, command); err != nil {
		c.t.Fatalf("%s: %v", command, err)
	}
}

// Heal ends all partitions, and waits until the running nodes see each other. Their replicas may still differ; see
// [Cluster.AwaitConverged].
func (c *Cluster) Heal() {
	c.t.Helper()
	clear(c.cuts)
	if !c.isAnyRunning() {
		return
	}
	all := c.running()
	if _, _, _, err := all[0].Heal(c.t.Context(), node.Selection{All: true}); err != nil {
		c.t.Fatalf("heal: %v", err)
	}
	c.AwaitMembers(len(all))
}

// Verdict checks everything that has happened, on crashed nodes too, against the ledger's guarantees. It doesn't fail the
// test on a bad result, so look at the report, whose type is in [parking/node/lab/verdict]:
//
//	report := c.Verdict()
//	if report.Outcome != verdict.Kept {
//		t.Errorf("the ledger may have broken a promise: %+v", report)
//	}
//	for _, check := range report.Checks {
//		if check.Name == "lost" && check.Worst() == verdict.Allowed {
//			t.Log("lost a change, which the CRDT ledger allows")
//		}
//	}
func (c *Cluster) Verdict() verdict.Report {
	c.t.Helper()
	report, err := c.running()[0].Verdict(c.t.Context())
	if err != nil {
		c.t.Fatalf("verdict: %v", err)
	}
	return report
}
