package node_test

import (
	"fmt"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// Three nodes run on three computers, and the first one has no --join. They leave and start again one after the other,
// in a random order and with the same flags. Each node is back in the cluster within seconds, and no vehicle is lost.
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
