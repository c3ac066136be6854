package clustertest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parking/node"
	"parking/node/core/cluster"
	"parking/node/testkit"
)

// In a large cluster, only three peers watch each node for crashes. A crashed node's gates must still fail over
// quickly, even if those three crash with it.
func TestOwnerCrashesInLargeCluster(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		size := 40
		if testkit.Race || !testkit.Long { // just large enough for only three watchers per node, even after the first crash
			size = cluster.MaxWatchAll + 2
		}
		l.start("node-01")
		for i := 2; i <= size; i++ {
			l.launch(fmt.Sprintf("node-%02d", i))
		}
		for _, n := range l.living() {
			l.await(n)
		}
		t.Logf("settled after %v", l.settled(30*time.Second))
		// SWIM would take seconds to notice the crash. Allow 500 ms, because gossip may lag after so many joins.
		l.whileWatchingGates(4, 500*time.Millisecond, 0, func() {
			l.crash("node-01")
			t.Logf("settled after %v", l.settled(3*time.Second))
		})
		// Crash the owner together with its three watchers.
		l.whileWatchingGates(4, 500*time.Millisecond, 50*time.Millisecond, func() {
			living, owner := l.living(), l.owner(1)
			at := slices.Index(living, owner) + len(living)
			for i := range 4 {
				l.crash(living[(at-i)%len(living)].Name())
			}
			t.Logf("settled after %v", l.settled(3*time.Second))
		})
	})
}

// Nodes that can still reach a member must ignore a false report of its death.
func TestWrongReportOfDeath(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		for _, n := range nodes {
			n.clearEvents()
		}
		if err := nodes[1].ReportDeath("larry"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, n := range nodes {
			if got := n.received(node.NodeFailed); len(got) > 0 {
				t.Errorf("%s announced %+v", n.Name(), got)
			}
		}
		l.settled(0)
	})
}

// Each node must be watched by all the others in a small cluster, and by exactly three in a large one.
func TestWatchedBy(t *testing.T) {
	for _, c := range []struct{ size, watchers int }{{1, 0}, {2, 1}, {cluster.MaxWatchAll, cluster.MaxWatchAll - 1}, {cluster.MaxWatchAll + 1, 3}, {500, 3}} {
		var all []string
		for i := range c.size {
			all = append(all, fmt.Sprintf("node-%03d", i))
		}
		watched := make(map[string]int)
		for i, self := range all {
			for _, name := range cluster.WatchedBy(self, slices.Delete(slices.Clone(all), i, i+1)) {
				if watched[name]++; name == self {
					t.Errorf("%s watches itself", self)
				}
			}
		}
		for _, name := range all {
			if watched[name] != c.watchers {
				t.Errorf("of %d nodes %d watch %s, want %d", c.size, watched[name], name, c.watchers)
			}
		}
	}
}
