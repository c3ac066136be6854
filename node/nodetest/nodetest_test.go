package nodetest_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"parking/lot"
	"parking/node"
	"parking/node/lab/verdict"
	"parking/node/member"
	"parking/node/nodetest"
	"parking/node/testkit"
)

// A setup is a ledger, with or without disks.
type setup struct {
	ledger  string
	hasDisk bool
}

func (s setup) apply(cfg *node.Config) {
	cfg.Ledger = s.ledger
	if s.hasDisk {
		nodetest.WithDisk(cfg)
	}
}

func (s setup) isRaft() bool { return s.ledger == node.RaftLedger }

func inEachSetup(t *testing.T, f func(*testing.T, *nodetest.Cluster, setup)) {
	for _, s := range []setup{{node.Ledger, false}, {node.Ledger, true}, {node.RaftLedger, false}, {node.RaftLedger, true}} {
		t.Run(fmt.Sprintf("%s,disk=%t", s.ledger, s.hasDisk), func(t *testing.T) {
			t.Parallel()
			nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) { f(t, c, s) })
		})
	}
}

func startThree(c *nodetest.Cluster, s setup) (larry, gary, harry *node.Node) {
	return c.Start("larry", s.apply), c.Start("gary", s.apply), c.Start("harry", s.apply)
}

func enter(t *testing.T, n *node.Node, p lot.Plate) {
	t.Helper()
	if _, err := n.TrackEntry(t.Context(), p, 1); err != nil {
		t.Fatalf("TrackEntry(%q) on %s: got %v, want nil", p, n.Name(), err)
	}
}

func wantParked(t *testing.T, n *node.Node, p lot.Plate, want bool) {
	t.Helper()
	if _, got := n.Vehicle(p); got != want {
		t.Errorf("Vehicle(%q) on %s: got %t, want %t", p, n.Name(), got, want)
	}
}

func statusOf(n *node.Node, name string) member.Status {
	all := n.Members()
	return all[slices.IndexFunc(all, func(m node.Member) bool { return m.Name == name })].Status
}

// A test that breaks the cluster right after Start must not find Raft with fewer voters than it has started.
func TestStartWaitsUntilNodesHaveJoined(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		nodes := []*node.Node{c.Start("larry", s.apply)}
		for _, name := range []string{"gary", "harry", "moe"} {
			nodes = append(nodes, c.Start(name, s.apply))
			for _, n := range nodes {
				if ready, why := n.Readiness(); !ready || len(n.Members()) != len(nodes) {
					t.Errorf("after Start(%q), %s has %d members and waits for %q, want %d members and no wait",
						name, n.Name(), len(n.Members()), why, len(nodes))
				}
			}
		}
	})
}

func TestMajorityWorksThroughPartition(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		larry, gary, _ := startThree(c, s)

		c.Partition([]string{"larry"})
		c.AwaitGates("gary", "harry")
		if err := gary.Enter(t.Context(), 1, "ABC 123"); err != nil {
			t.Fatalf("Enter on the majority's side: got %v, want nil", err)
		}
		c.AwaitConverged("gary", "harry")
		wantParked(t, larry, "ABC 123", false)

		c.Heal()
		if got := statusOf(larry, "gary"); got != member.Alive {
			t.Errorf("after Heal, larry sees gary as %s, want alive", got)
		}
		c.AwaitConverged()
		wantParked(t, larry, "ABC 123", true)
	})
}

func TestCrashLosesOnlyUnsharedMemory(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		larry, _, _ := startThree(c, s)
		c.Partition([]string{"larry"})
		if _, err := larry.TrackEntry(t.Context(), "ABC 123", 1); (err != nil) != s.isRaft() {
			t.Fatalf("TrackEntry on a cut-off node: got %v, want an error only under Raft", err)
		}

		c.Crash("larry")
		c.Heal()
		larry = c.Restart("larry")
		c.AwaitConverged()

		wantParked(t, larry, "ABC 123", !s.isRaft() && s.hasDisk)
		want := verdict.Kept
		if !s.isRaft() && !s.hasDisk {
			want = verdict.Allowed
		}
		report := c.Verdict()
		lost := report.Checks[slices.IndexFunc(report.Checks, func(c verdict.Check) bool { return c.Name == "lost" })]
		if report.Outcome != verdict.Kept || lost.Worst() != want {
			t.Errorf("verdict: got outcome %s and lost %s, want kept and %s:\n%+v", report.Outcome, lost.Worst(), want, report)
		}
		if want == verdict.Allowed && !strings.Contains(lost.Text, "larry died") {
			t.Errorf("verdict on the lost entry: got %q, want it to say that larry died", lost.Text)
		}
	})
}

// Otherwise a test's result would depend on whether the push or the fault wins the race.
func TestRecentChangesSpreadBeforeFault(t *testing.T) {
	for name, fault := range map[string]func(*nodetest.Cluster){
		"crash":     func(c *nodetest.Cluster) { c.Crash("larry") },
		"partition": func(c *nodetest.Cluster) { c.Partition([]string{"larry"}) },
	} {
		t.Run(name, func(t *testing.T) {
			nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
				larry, gary, _ := startThree(c, setup{ledger: node.Ledger})
				for i := range 50 {
					enter(t, larry, lot.Plate(fmt.Sprint(i)))
					synctest.Wait()
				}

				fault(c)

				if got := gary.Spaces().Taken; got != 50 {
					t.Errorf("gary has %d of the vehicles that entered just before, want all 50", got)
				}
			})
		})
	}
}

func TestOnlyDisksSurviveCrashOfAllNodes(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		larry, _, _ := startThree(c, s)
		enter(t, larry, "ABC 123")
		c.AwaitConverged()

		for _, name := range []string{"larry", "gary", "harry"} {
			c.Crash(name)
		}
		c.Restart("harry")
		gary := c.Restart("gary")
		c.AwaitConverged()

		wantParked(t, gary, "ABC 123", s.hasDisk)
	})
}

func TestStopLeavesAndCrashFails(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		larry, gary, harry := startThree(c, s)
		c.Start("moe", s.apply)
		enter(t, larry, "ABC 123")

		c.Stop("larry")
		c.AwaitGates()
		wantParked(t, gary, "ABC 123", true)
		c.Crash("harry")
		if _, err := harry.TrackEntry(t.Context(), "LATE", 1); err == nil {
			t.Error("TrackEntry on a crashed node succeeded, want an error")
		}
		c.AwaitMembers(2)

		for name, want := range map[string]member.Status{"larry": member.Left, "harry": member.Failed} {
			if got := statusOf(gary, name); got != want {
				t.Errorf("gary sees %s as %s, want %s", name, got, want)
			}
		}
	})
}

// Right after a crash, the survivors still agree that the dead node owns the gates. That must not satisfy the wait.
func TestAwaitGatesWaitsForFailover(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		larry, _, _ := startThree(c, s)
		c.AwaitGates()
		owner := larry.GateStates()[0].Owners[0]
		witness := c.Start("moe", s.apply)

		c.Crash(owner)
		c.AwaitGates()

		if got := witness.GateStates()[0].Owners; len(got) != 1 || got[0] == owner {
			t.Errorf("after %s crashed, gate 1 is on %v, want one other node", owner, got)
		}
	})
}

func TestPartitionWhileNodeIsStopped(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		startThree(c, s)
		c.Stop("harry")

		c.Partition([]string{"larry"}, []string{"gary"})
		c.AwaitMembers(1)
		c.Heal()
		harry := c.Restart("harry")

		if got := statusOf(harry, "larry"); got != member.Alive {
			t.Errorf("after Heal and Restart, harry sees larry as %s, want alive", got)
		}
	})
}

func TestFirstNodeSetsTheSize(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		c.Start("larry", s.apply, func(cfg *node.Config) { cfg.Spaces.Value = 1 })
		gary := c.Start("gary", s.apply)
		c.AwaitConverged()

		if got := gary.Spaces().Total; got != 1 {
			t.Errorf("the first node was configured with 1 space, but the lot has %d", got)
		}
	})
}

func TestPartitionOutlastsRestart(t *testing.T) {
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		larry, gary, _ := startThree(c, s)
		addr := larry.Addr()
		c.Partition([]string{"larry"})
		c.AwaitGates("gary", "harry")
		enter(t, gary, "ABC 123")

		larry = c.Restart("larry")
		c.AwaitMembers(2, "gary", "harry")

		wantParked(t, larry, "ABC 123", false)
		if larry.Addr() != addr {
			t.Errorf("larry restarted at %s, want %s", larry.Addr(), addr)
		}
		c.Heal()
		c.AwaitConverged()
		wantParked(t, larry, "ABC 123", true)
	})
}

// No sensible sequence of calls may fail the test by itself, whatever state the nodes are in. The gates must recover, and
// the verdict must be able to judge the run.
func TestRandomCalls(t *testing.T) {
	seed := testkit.Seed(t)
	inEachSetup(t, func(t *testing.T, c *nodetest.Cluster, s setup) {
		r := rand.New(rand.NewPCG(seed, 0))
		names := []string{"ann", "ben", "cay", "dan", "eve"}[:3+r.IntN(3)]
		nodes := make(map[string]*node.Node)
		for _, name := range names {
			nodes[name] = c.Start(name, s.apply)
		}

		for round := range 4 {
			victim := names[r.IntN(len(names))]
			for _, step := range r.Perm(3) {
				switch {
				case step == 0:
					_, err := nodes[names[r.IntN(len(names))]].TrackEntry(t.Context(), lot.Plate(fmt.Sprint(round)), 1)
					t.Logf("entry: %v", err)
				case step == 1 && r.IntN(2) == 0:
					t.Logf("partition %s", victim)
					c.Partition([]string{victim})
				case step == 2 && r.IntN(2) == 0:
					t.Logf("crash %s", victim)
					c.Crash(victim)
				}
			}
			if r.IntN(2) == 0 {
				t.Log("heal")
				c.Heal()
			}
			t.Logf("restart %s, heal", victim)
			nodes[victim] = c.Restart(victim)
			c.Heal()
			c.AwaitGates()
			c.AwaitConverged()
		}

		if report := c.Verdict(); report.Outcome != verdict.Kept {
			t.Errorf("verdict: got %s, want kept:\n%+v", report.Outcome, report)
		}
	})
}
