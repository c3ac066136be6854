package clustertest

import (
	"maps"
	"testing"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/node"
)

// startClass starts larry, gary and harry with disks, as if on separate machines, and rebalances the gates. Both gary
// and harry --join larry. The returned function restarts a node with the same address and flags.
func startClass(t *testing.T, l *lab) (d *disks, restart func(name string) *testNode) {
	l.configure = func(c *node.Config) { c.Directory = nil }
	d = l.addDisks(node.Ledger, 0)
	ports := map[string]int{"larry": 7001, "gary": 7002, "harry": 7003}
	restart = func(name string) *testNode {
		return l.await(l.launchAt(ports[name], name, func(c *node.Config) {
			if name != "larry" {
				c.Join = []string{"10.0.0.1:7001"}
			}
		}))
	}
	larry := restart("larry")
	restart("gary")
	restart("harry")
	l.settled(10 * time.Second)
	if _, err := larry.Rebalance(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.settled(10 * time.Second)
	return d, restart
}

func gateOwners(n *testNode) map[lot.GateID]lot.Host {
	return gates.Owners(n.Replica.Layout(), n.View.Live())
}

// The first node has no --join, so after a restart it is alone and takes every gate. Once the others find it, it must
// return the gates to their previous owners.
func TestFirstNodeReturnsGates(t *testing.T) {
	for name, stop := range map[string]func(*lab, *disks){
		"quit":          func(l *lab, _ *disks) { l.leave("larry") },
		"killed":        func(_ *lab, d *disks) { d.kill("larry") },
		"an owner dies": func(l *lab, d *disks) { l.leave("larry"); d.kill("harry") },
	} {
		t.Run(name, func(t *testing.T) {
			inLabs(t, 15, func(t *testing.T, l *lab) {
				d, restart := startClass(t, l)
				stop(l, d)
				l.settled(10 * time.Second)
				time.Sleep(time.Duration(l.rand.Int64N(int64(5 * time.Second))))
				before := gateOwners(l.get("gary"))
				larry := restart("larry")
				l.settled(10 * time.Second)
				if after := gateOwners(larry); !maps.Equal(after, before) {
					t.Errorf("the gates have moved from %v to %v", before, after)
				}
			})
		})
	}
}

// When the whole cluster restarts, the previous owners are gone, so the first node must keep all the gates.
func TestFirstNodeKeepsOrphanedGates(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		d, restart := startClass(t, l)
		d.endAll(d.kill, "larry", "gary", "harry")
		larry := restart("larry")
		changes := larry.Replica.OwnChanges()
		for _, name := range []string{"gary", "harry"} {
			restart(name)
			l.settled(10 * time.Second)
		}
		l.eventually(10*time.Second, "the end of larry's join", func() bool { return !larry.Joiner.IsJoining() })
		if len(larry.RunsHere()) != 4 || larry.Replica.OwnChanges() != changes {
			t.Errorf("larry runs %v after %d more changes", larry.RunsHere(), larry.Replica.OwnChanges()-changes)
		}
	})
}

// A first node that restarts empty must wait for its old members, but no longer than they need, and not forever.
func TestRestartedFirstNodeAwaitsRedial(t *testing.T) {
	for name, c := range map[string]struct {
		stop         func(*lab)
		wantVehicles int
		within       time.Duration
	}{
		"quit":          {func(l *lab) { l.leave("larry") }, 1, 3 * time.Second},
		"killed":        {func(l *lab) { l.crash("larry") }, 1, 2 * time.Second},
		"all have quit": {func(l *lab) { l.leave("gary"); l.leave("harry"); l.leave("larry") }, 0, 5100 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			onLaptops(t, func(*node.Config) {}, func(t *testing.T, l *lab, _, _, _ *testNode) {
				c.stop(l)
				time.Sleep(700 * time.Millisecond)
				l.beforeRun = func(n *testNode) { n.Joiner.ExpectRedial() }
				began := time.Now()

				larry := l.atLaptop(0, "larry", 0)

				wantVehicles(t, larry, c.wantVehicles)
				if took := time.Since(began); took > c.within {
					t.Errorf("restarting larry: took %v, want at most %v", took, c.within)
				}
			})
		})
	}
}
