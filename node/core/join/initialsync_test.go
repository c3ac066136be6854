package join

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
)

// crowd starts a cluster of the given size and ledger kind, plus a newcomer that hasn't joined yet.
func (l *lab) crowd(size int, kind string) (members []*node, newcomer *node) {
	l.t.Helper()
	start := func(i int) *node {
		return l.start(fmt.Sprintf("node-%02d", i), uint64(i+1), func(c *Config) { c.Kind, c.Join = kind, []string{addr(1)} })
	}
	for i := range size {
		members = append(members, start(i))
		if err := members[i].join(); err != nil {
			l.t.Fatal(err)
		}
	}
	return members, start(size)
}

// countPulls makes n join, and returns the number of catch-up pulls that follow its initial full pull.
func (l *lab) countPulls(n *node) int {
	l.t.Helper()
	if err := n.join(); err != nil {
		l.t.Fatal(err)
	}
	return strings.Count(n.takeLog(), "catch up")
}

// Even in a large cluster, a newcomer must pull changes from exactly those members whose digests differ from its own.
// It must exchange member lists with them first.
func TestPullsOnlyFromOtherStates(t *testing.T) {
	inLab(t, func(l *lab) {
		members, newcomer := l.crowd(cluster.MaxWatchAll+2, "crdt")
		l.set(func() {
			for _, n := range members {
				n.isInSync = n.Self.Node != "node-03"
			}
		})
		if err := newcomer.join(); err != nil {
			t.Fatal(err)
		}
		l.want("the newcomer", newcomer.takeLog(),
			"first pull node-00, open, adopt, join 127.0.0.1:7000, join 127.0.0.4:7000, catch up node-03, open")
	})
}

// The reply timeout must grow with the cluster, so that a newcomer doesn't skip a slow member.
func TestSlowMembersOfLargeCluster(t *testing.T) {
	inLab(t, func(l *lab) {
		members, newcomer := l.crowd(14, "crdt")
		l.set(func() { members[5].lag = replyTimeout + 100*time.Millisecond })
		if pulls := l.countPulls(newcomer); pulls != len(members) {
			t.Errorf("the newcomer is ready after pulls from %d of %d members", pulls, len(members))
		}
	})
}

// Under Raft, equal digests don't prove that a newcomer is up to date, so it must pull from the three members it watches for
// crashes. If one of them doesn't list the newcomer, or none responds, it must pull from all the others too.
func TestJoinWithSharedLog(t *testing.T) {
	const size = cluster.MaxWatchAll + 2
	for _, c := range []struct {
		what  string
		harm  func(watched []*node)
		pulls int
	}{
		{"all is well", func([]*node) {}, 3},
		{"one does not list the newcomer", func(w []*node) { w[1].isDeaf = true }, size},
		{"two are silent", func(w []*node) { w[1].lag, w[2].lag = time.Second, time.Second }, 1},
		{"all three are silent", func(w []*node) { w[0].lag, w[1].lag, w[2].lag = time.Second, time.Second, time.Second }, size - 3},
	} {
		inLab(t, func(l *lab) {
			members, newcomer := l.crowd(size, "raft")
			l.set(func() {
				for _, n := range members {
					n.isInSync = true
				}
				c.harm(members[:3])
			})
			if pulls := l.countPulls(newcomer); pulls != c.pulls {
				t.Errorf("%s: the newcomer has caught up with %d members, want %d", c.what, pulls, c.pulls)
			}
		})
	}
}

// When clusters merge, a node can learn of a gate claim before it learns of the claimant. Here zed must list larry as a
// member before it finishes joining, or it would think that larry's gate had no owner.
func TestClaimArrivesBeforeItsNode(t *testing.T) {
	inLab(t, func(l *lab) {
		larry, zed := l.bootstrap("larry", 1), l.bootstrap("zed", 3)
		carl := l.start("carl", 2, func(c *Config) { c.Join = []string{addr(1)} })
		if err := carl.join(); err != nil {
			t.Fatal(err)
		}
		claim := lot.GateClaim{Gate: 1, Claim: lot.Claim{Host: larry.Self, Epoch: 1}}
		settings := []lot.Setting{{Name: "gates", Value: 1, Initial: true}}
		if _, err := zed.Replica.Record(zed.ctx, lot.Request{Settings: settings, Claims: []lot.GateClaim{claim}}); err != nil {
			t.Fatal(err)
		}
		l.set(func() { zed.list(carl.members["carl"]) })
		for zed.View.AwaitRefresh(zed.ctx); zed.IsJoining(); {
			l.sleep(time.Millisecond)
		}
		l.want("zed's members", zed.sees(), "carl.2 alive, larry.1 alive, zed.3 alive")
	})
}

// A claim to a gate can outlive the node that made it. When clusters merge, looking for that node must cost only one
// exchange of member lists, or none if the gate no longer exists.
func TestMergeWithStaleClaim(t *testing.T) {
	for gates, want := range map[int]int{1: 0, 2: 1} {
		inLab(t, func(l *lab) {
			members, _ := l.crowd(5, "crdt")
			zed := l.bootstrap("zed", 9)
			for _, r := range []lot.Request{
				{Settings: []lot.Setting{{Name: "gates", Value: 2, Initial: true}}},
				{Claims: []lot.GateClaim{{Gate: 2, Claim: lot.Claim{Host: lot.Host{Node: "ghost", Incarnation: 10}, Epoch: 1}}}},
				{Settings: []lot.Setting{{Name: "gates", Value: gates}}},
			} {
				if _, err := zed.Replica.Record(zed.ctx, r); err != nil {
					t.Fatal(err)
				}
			}
			l.set(func() { zed.list(slices.Collect(maps.Values(members[0].members))...) })
			for zed.View.AwaitRefresh(zed.ctx); zed.IsJoining(); {
				l.sleep(time.Millisecond)
			}
			if got := strings.Count(zed.takeLog(), "join "); got != want {
				t.Errorf("with %d gates, zed exchanged member lists %d times, want %d", gates, got, want)
			}
		})
	}
}
