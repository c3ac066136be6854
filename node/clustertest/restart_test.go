package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node"
)

// A crashed node must be able to rejoin under its name and recover the cluster's state, however soon it restarts and on
// whichever port.
func TestRestartUnderTheSameName(t *testing.T) {
	for _, port := range []string{"same port", "new port"} {
		for _, after := range []time.Duration{0, 100 * time.Millisecond, time.Second, 10 * time.Second} {
			t.Run(port+" after "+after.String(), func(t *testing.T) {
				inLabs(t, 4, func(t *testing.T, l *lab) {
					nodes := l.cluster("larry", "gary", "harry")
					if err := nodes[0].Enter(t.Context(), 1, "BEFORE"); err != nil {
						t.Fatal(err)
					}
					l.eventually(time.Second, "equal digests", l.converged)
					l.crash("larry")
					time.Sleep(after)
					var back *testNode
					if port == "same port" {
						back = l.launchAt(7001, "larry")
					} else {
						back = l.launch("larry")
					}
					l.await(back)
					t.Logf("settled after %v", l.settled(5*time.Second))
					if !back.has("BEFORE") {
						t.Error("the new life lacks what the old one recorded")
					}
					if _, err := back.TrackEntry(t.Context(), "AFTER", 1); err != nil {
						t.Error(err)
					}
					l.eventually(2*time.Second, "the new life's entry everywhere", l.converged)
					epochs := l.gateEpochs()
					time.Sleep(15 * time.Second)
					l.settled(0)
					if now := l.gateEpochs(); now != epochs {
						t.Errorf("gates moved on after they had settled: epochs %s, then %s", epochs, now)
					}
				})
			})
		}
	}
}

// Even if a node restarts too quickly for its peers to notice the outage, they must announce a failure and then a join.
func TestEventsOfFastRestart(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		nodes[1].clearEvents()
		l.crash("larry")
		l.await(l.launchAt(7001, "larry"))
		l.settled(5 * time.Second)
		time.Sleep(15 * time.Second)
		got := nodes[1].received(node.NodeFailed, node.NodeJoined, node.NodeLeft)
		switch {
		case len(got) != 2:
			t.Errorf("after larry's restart, gary announced %+v, want two events: a failure, then a join", got)
		case got[0].Kind != node.NodeFailed || got[1].Kind != node.NodeJoined:
			t.Errorf("after larry's restart, gary announced %+v, want a failure, then a join", got)
		case got[0].Count != 2:
			t.Errorf("gary announced larry's failure with %d live nodes, want 2", got[0].Count)
		case got[1].Count != 3:
			t.Errorf("gary announced larry's return with %d live nodes, want 3", got[1].Count)
		}
	})
}

// If a node restarts on its old port with no way to find its peers, they must notice the new process and bring it in.
// It must adopt the cluster's settings, and must not reclaim gates that have already failed over.
func TestRestartWithoutSearch(t *testing.T) {
	for when, share := range map[string]int{"at once": 2, "after the failover": 0, "much later": 0} {
		t.Run(when, func(t *testing.T) {
			inLabs(t, 4, func(t *testing.T, l *lab) {
				l.cluster("larry", "gary", "harry")
				time.Sleep(time.Duration(l.rand.Int64N(int64(time.Second))))
				failedOver := func() bool {
					return !slices.ContainsFunc(l.get("gary").GateStates(), func(g node.GateState) bool {
						return g.Epoch < 2 || len(g.Owners) != 1
					})
				}
				l.crash("larry")
				if when != "at once" {
					l.eventually(100*time.Millisecond, "the gates to fail over", failedOver)
				}
				if when == "much later" {
					time.Sleep(5 * time.Second)
				}
				back := l.launchAt(7001, "larry", func(c *node.Config) {
					c.Directory = nil
					c.Spaces = node.Setting{Value: 7, Given: true}
					c.Now = func() time.Time { return time.Now().Add(-time.Hour) }
				})
				l.eventually(100*time.Millisecond, "the gates to fail over", failedOver)
				l.await(back)
				t.Logf("settled after %v", l.settled(5*time.Second))
				if back.Spaces().Total != 100 || len(back.RunsHere()) > share {
					t.Errorf("the new life brought %d spaces and runs gates %v", back.Spaces().Total, back.RunsHere())
				}
			})
		})
	}
}

// A second node with a live member's name must be refused with an explanation, and must not disturb the cluster.
func TestSecondNodeWithSameName(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		before := l.gateEpochs()
		for _, at := range nodes { // try joining through each member, including the real larry
			nodes[1].clearEvents()
			err := l.awaitRefusal(l.launch("larry", func(c *node.Config) {
				c.Directory = nil
				c.Join = []string{at.Addr()}
			}))
			if err == nil || !strings.Contains(err.Error(), "larry") || !strings.Contains(err.Error(), "--sname") {
				t.Errorf("the second larry, at %s, was refused with %q", at.Name(), err)
			}
			time.Sleep(3 * time.Second)
			l.settled(0)
			if after := l.gateEpochs(); after != before {
				t.Errorf("the gates moved: epochs %s, then %s", before, after)
			}
			if got := nodes[1].received(); len(got) > 0 {
				t.Errorf("gary announced %+v", got)
			}
		}
	})
}

func TestNameReusedAfterLeave(t *testing.T) {
	inLabs(t, 4, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary", "harry")
		l.leave("larry")
		time.Sleep(time.Duration(l.rand.Int64N(int64(3 * time.Second))))
		if l.rand.IntN(2) == 0 {
			l.await(l.launchAt(7001, "larry"))
		} else {
			l.start("larry")
		}
		t.Logf("settled after %v", l.settled(3*time.Second))
		if got, _ := l.gatesPerNode(); got["larry"] != 0 {
			t.Errorf("gates run on %v: a joiner takes none", got)
		}
	})
}

// A node that leaves and restarts on a slow, lossy network must end up listed as alive everywhere, even though Serf
// emits no event when a member returns while still marked as leaving.
func TestNameReusedOnBadNetwork(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary", "harry")
		for range 5 {
			l.leave("harry")
			time.Sleep(time.Duration(l.rand.Int64N(int64(3 * time.Second))))
			if l.rand.IntN(2) == 0 { // sometimes restart larry, so that it has never seen harry alive
				l.crash("larry")
				l.launchAt(7001, "larry")
				time.Sleep(time.Duration(l.rand.Int64N(int64(300 * time.Millisecond))))
			}
			l.Net.SetLoss(0.5)
			l.Net.SetDelay(time.Duration(l.rand.Int64N(int64(80 * time.Millisecond))))
			l.launchAt(7003, "harry")
			time.Sleep(2 * time.Second)
			l.Net.SetLoss(0)
			l.Net.SetDelay(time.Millisecond)
			t.Logf("settled after %v", l.settled(5*time.Second))
		}
	})
}
