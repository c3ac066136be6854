package clustertest

import (
	"fmt"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// When nodes on separate computers leave and restart one at a time with the same flags, each must be back within
// seconds and no vehicle may be lost. That includes the first node, which has no --join.
func TestNodesReturnAfterLeave(t *testing.T) {
	names := []string{"larry", "gary", "harry"}
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		for _, hasDisks := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s disks=%v", ledger, hasDisks), func(t *testing.T) {
				inLabs(t, 6, func(t *testing.T, l *lab) {
					l.configure = func(c *node.Config) { c.Ledger, c.Directory = ledger, nil }
					if hasDisks {
						l.addDisks(ledger, 0)
					}
					start := func(i int) *testNode {
						return l.await(l.launchAt(7001+i, names[i], func(c *node.Config) {
							if i > 0 {
								c.Join = []string{"10.0.0.1:7001"}
							}
						}))
					}
					for i := range names {
						start(i)
					}
					l.settled(10 * time.Second)
					for round, i := range l.rand.Perm(len(names)) {
						l.eventually(10*time.Second, "ready nodes", func() bool { return l.areReady(names...) })
						mustEnter(t, l.get(names[i]), lot.Plate(names[i]))
						l.leave(names[i])
						time.Sleep(time.Duration(l.rand.Int64N(int64(5 * time.Second))))
						back := start(i)
						l.settled(6 * time.Second)
						wantVehicles(t, back, round+1)
					}
				})
			})
		}
	}
}

// A Raft voter that restarts without --join refuses requests until its peers reconnect. As soon as its member list
// shows a peer, requests must succeed.
func TestVoterAnswersAsSoonAsItListsOthers(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger, c.Directory = node.RaftLedger, nil }
		l.addDisks(node.RaftLedger, 0)
		l.await(l.launchAt(7001, "larry"))
		for i, name := range []string{"gary", "harry"} {
			l.await(l.launchAt(7002+i, name, func(c *node.Config) { c.Join = []string{"10.0.0.1:7001"} }))
		}
		l.settled(10 * time.Second)
		mustEnter(t, l.get("larry"), "CAR")
		l.leave("larry")

		larry := l.launchAt(7001, "larry")
		l.cut([]string{"larry"}, []string{"gary", "harry"})
		if err := l.await(larry).CatchUp(t.Context()); err == nil {
			t.Fatal("larry has answered without a majority")
		}
		l.heal([]string{"larry"}, []string{"gary", "harry"})
		for deadline := time.Now().Add(time.Minute); len(larry.Members()) < 2; time.Sleep(100 * time.Microsecond) {
			if time.Now().After(deadline) {
				t.Fatal("nobody has called larry")
			}
		}
		wantVehicles(t, larry, 1)
	})
}

// With no --join, a restarted larry reports ready with an empty lot. If the user trusts that and stops gary
// immediately, gary must find larry and hand over the lot before it leaves.
func TestLastNodeFindsRestartedOneBeforeItLeaves(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Directory = nil }
		larry := l.await(l.launchAt(7001, "larry"))
		l.await(l.launchAt(7002, "gary", func(c *node.Config) { c.Join = []string{larry.Addr()} }))
		mustEnter(t, larry, "CAR")
		l.settled(10 * time.Second)
		l.leave("larry")
		larry = l.await(l.launchAt(7001, "larry"))
		time.Sleep(time.Duration(l.rand.Int64N(int64(time.Second))))
		l.leave("gary")
		wantVehicles(t, larry, 1)
	})
}

// Serf forgets failed members after an hour. Nodes must still reconnect after a longer partition, even with no --join
// address to fall back on.
func TestSidesMeetAfterHours(t *testing.T) {
	skipUnderRace(t, "simulates more than an hour")
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { useLAN(c); c.Directory = nil }
		larry := l.start("larry")
		join := func(c *node.Config) { c.Join = []string{larry.Addr()} }
		gary, harry := l.start("gary", join), l.start("harry", join)
		l.settled(10 * time.Second)
		l.leave("larry") // the others' only --join address is now dead
		l.cut([]string{"gary"}, []string{"harry"})
		mustEnter(t, gary, "CAR")
		time.Sleep(65 * time.Minute)
		if listed := len(gary.Members()) + len(harry.Members()); listed != 2 {
			t.Fatalf("the nodes still list %d members", listed)
		}
		l.heal([]string{"gary"}, []string{"harry"})
		l.settled(time.Minute)
		wantVehicles(t, harry, 1)
	})
}
