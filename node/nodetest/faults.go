package nodetest

import (
	"slices"
	"strings"
	"time"

	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
	"parking/node/member"
)

// Partition cuts the links between nodes on different sides, as "partition --keep" does. The nodes that aren't listed
// form one more side. The cuts last until [Cluster.Heal], even if their nodes restart. A node that is first started later
// reaches all sides, and one that has already left the cluster can't restart until Heal.
//
// Like [Cluster.Crash], it first lets recent changes spread. The nodes then take a few seconds to notice the cut; to wait
// for that, call [Cluster.AwaitMembers] with the names on one side. Until then, a Raft write on the minority's side fails
// with the code "unknown" rather than being refused.
func (c *Cluster) Partition(sides ...[]string) {
	c.t.Helper()
	time.Sleep(leadTime)
	first := c.running()[0]
	listed := slices.Concat(sides...)
	rest := slices.DeleteFunc(slices.Clone(c.names), func(name string) bool { return slices.Contains(listed, name) })
	var groups [][]string
	var words []string
	for _, side := range slices.Concat(sides, [][]string{rest}) {
		var group []string
		for _, name := range side {
			if p := c.lookUp(name); !first.hasMember(name) { // only members can be cut off
				p.hasMissedCut = true
				continue
			}
			group = append(group, name)
			for _, other := range slices.Concat(groups...) {
				c.cuts[[2]string{name, other}] = true
				c.cuts[[2]string{other, name}] = true
			}
		}
		if group != nil {
			groups = append(groups, group)
			words = append(words, strings.Join(group, " "))
		}
	}
	command := "partition " + strings.Join(words, " | ") + " " + fault.KeepOption
	if _, err := first.Partition(fault.WithKeep(c.t.Context()), groups, command); err != nil {
		c.t.Fatalf("%s: %v", command, err)
	}
}

// hasMember reports whether p knows the named node and hasn't seen it leave.
func (p *process) hasMember(name string) bool {
	return slices.ContainsFunc(p.Members(), func(m node.Member) bool { return m.Name == name && m.Status != member.Left })
}

// Heal ends all partitions, and waits until the running nodes see each other. Their replicas may still differ; see
// [Cluster.AwaitConverged].
func (c *Cluster) Heal() {
	c.t.Helper()
	clear(c.cuts)
	for _, p := range c.latest {
		p.hasMissedCut = false
	}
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
//
// If all nodes have been down at once without disks, the earlier lot is gone and the verdict can't see it. Verdict then
// fails the test instead of reporting that nothing was lost.
func (c *Cluster) Verdict() verdict.Report {
	c.t.Helper()
	all := c.running()
	report, err := all[0].Verdict(c.t.Context())
	if err != nil {
		c.t.Fatalf("verdict: %v", err)
	}
	if exited := c.starts - len(all); report.Outcome == verdict.Kept && len(report.Dead) < exited {
		c.t.Fatalf("the verdict covers only %d of the %d stopped processes, because the others had a lot that no running node has seen; "+
			"check the vehicles with Node.Vehicle instead", len(report.Dead), exited)
	}
	return report
}
