package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node"
	"parking/node/core/replicate"
	"parking/node/testkit"
)

// Both sides of a long partition must run every gate and admit vehicles. After the heal, the cluster must converge on
// the vehicles of both sides, with one owner per gate.
func TestNetworkSplitAndHeal(t *testing.T) {
	for _, c := range []struct{ a, b []string }{
		{[]string{"larry"}, []string{"gary", "harry"}},
		{[]string{"node-1", "node-2"}, []string{"node-3", "node-4", "node-5"}},
		{[]string{"node-1", "node-4"}, []string{"node-2", "node-3", "node-5"}},
	} {
		t.Run(fmt.Sprint(c.a, c.b), func(t *testing.T) {
			inLabs(t, 5, func(t *testing.T, l *lab) {
				all := append(slices.Clone(c.a), c.b...)
				l.cluster(all...)
				if _, err := l.get(all[0]).Rebalance(t.Context()); err != nil {
					t.Fatal(err)
				}
				l.settled(3 * time.Second)
				var sides [2][]*testNode
				for i, s := range [][]string{c.a, c.b} {
					for _, name := range s {
						sides[i] = append(sides[i], l.get(name))
					}
				}
				l.cut(c.a, c.b)
				took := l.eventually(15*time.Second, "each side to run all gates", func() bool {
					_, left := gatesOn(sides[0]...)
					_, right := gatesOn(sides[1]...)
					return left && right
				})
				t.Logf("both sides run all gates %v after the cut", took)
				var admitted []lot.Plate
				for i := range 40 {
					n := sides[i%2][l.rand.IntN(len(sides[i%2]))]
					p := plate(i / 2) // so that both sides admit each plate
					if err := n.Enter(t.Context(), lot.GateID(i%4+1), p); err != nil {
						t.Fatal(err)
					}
					admitted = append(admitted, p)
					time.Sleep(time.Duration(l.rand.Int64N(int64(6 * time.Second))))
				}
				for _, n := range l.living() {
					n.clearEvents()
				}
				l.heal(c.a, c.b)
				l.whileWatchingGates(4, 50*time.Millisecond, 200*time.Millisecond, func() {
					t.Logf("all nodes list each other %v after the heal", l.eventually(1500*time.Millisecond, "all nodes to list each other", func() bool { return l.allListAlive(len(all)) }))
					t.Logf("all settled %v later", l.settled(3*time.Second))
					time.Sleep(10 * time.Second)
				})
				l.settled(0)
				split := make(map[lot.GateID]bool)
				for _, n := range l.living() {
					for _, e := range n.received(node.GatesSplit) {
						for _, g := range e.Gates {
							split[g] = true
						}
					}
				}
				if len(split) != 4 {
					t.Errorf("two owners were announced for the gates %v, want all four", split)
				}
				for _, n := range l.living() {
					for _, p := range admitted {
						if v, in := n.Vehicle(p); !in || len(v.Conflicts) != 1 {
							t.Errorf("%s: %s in %v with %d conflicts, want 1: both sides admitted it", n.Name(), p, in, len(v.Conflicts))
						}
					}
					joined := 0
					for _, e := range n.received() {
						switch e.Kind {
						case node.NodeJoined:
							joined++
						case node.NodeFailed, node.NodeLeft, node.Notice:
							t.Errorf("%s announced %+v after the heal", n.Name(), e)
						}
					}
					side := c.a
					if slices.Contains(c.a, n.Name()) {
						side = c.b
					}
					if joined != len(side) {
						t.Errorf("%s announced %d joins, want one for each of the %d nodes of the other side", n.Name(), joined, len(side))
					}
				}
			})
		})
	}
}

// The cluster must converge and lose no writes after a series of random partitions.
func TestRepeatedNetworkSplits(t *testing.T) {
	inLabs(t, 6, func(t *testing.T, l *lab) {
		all := names("node-", 5)
		nodes := l.cluster(all...)
		entries, cuts := 0, 8
		if testkit.Race {
			cuts = 3
		}
		for range cuts {
			l.rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			k := 1 + l.rand.IntN(4)
			l.cut(all[:k], all[k:])
			for until := time.Now().Add(time.Duration(l.rand.Int64N(int64(8 * time.Second)))); time.Now().Before(until); {
				if _, err := nodes[l.rand.IntN(5)].TrackEntry(t.Context(), plate(entries), 1); err != nil {
					t.Fatal(err)
				}
				entries++
				time.Sleep(time.Duration(l.rand.Int64N(int64(time.Second))))
			}
			l.heal(all[:k], all[k:])
			time.Sleep(time.Duration(l.rand.Int64N(int64(2 * time.Second))))
		}
		t.Logf("settled after %v", l.settled(8*time.Second))
		if got := nodes[0].Spaces().Taken; got != entries {
			t.Errorf("%d entries, want %d", got, entries)
		}
	})
}

// If zed bootstraps alone because its --join address is unreachable, it must adopt the cluster's settings and gate owners
// when it finally connects, even though it is older and its name would win a tie. Its vehicles must survive the merge.
func TestLoneNodeAdoptsSettings(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		skew := []time.Duration{0, -time.Hour, time.Hour}[l.rand.IntN(3)]
		t.Logf("zed's clock is off by %v", skew)
		zed := l.launch("zed", func(c *node.Config) {
			c.Directory = nil
			c.Join = []string{"10.0.0.1:7002"}
			c.Gates, c.Spaces = node.Setting{Value: 6, Given: true}, node.Setting{Value: 7, Given: true}
			c.Now = func() time.Time { return time.Now().Add(skew) }
		})
		l.await(zed)
		if err := zed.Enter(t.Context(), 6, "ALONE"); err != nil {
			t.Fatal(err)
		}
		l.mu.Lock()
		zed.dead = true // so that cluster-wide checks ignore zed for now
		l.mu.Unlock()
		time.Sleep(300 * time.Millisecond)
		larry := l.start("larry")
		gary := l.start("gary")
		harry := l.start("harry")
		epochs := l.gateEpochs()
		gary.clearEvents()
		l.mu.Lock()
		zed.dead = false
		l.mu.Unlock()
		l.whileWatchingGates(4, 0, 100*time.Millisecond, func() {
			t.Logf("zed joined after %v", l.settled(6*time.Second))
		})
		for _, n := range []*testNode{larry, gary, harry, zed} {
			if n.Gates() != 4 || n.Spaces().Total != 100 {
				t.Errorf("%s has gates %d, spaces %d; the cluster had 4 and 100", n.Name(), n.Gates(), n.Spaces().Total)
			}
			if !n.has("ALONE") {
				t.Errorf("%s lacks the vehicle that zed recorded", n.Name())
			}
		}
		if now := l.gateEpochs(); now != epochs {
			t.Errorf("zed moved gates: epochs %s, then %s", epochs, now)
		}
		notices := zed.received(node.Notice)
		if n := slices.IndexFunc(notices, func(e node.Event) bool { return strings.Contains(e.Reason, "ignores --gates 6") }); n < 0 {
			t.Errorf("zed's notices are %+v, want one about its gates 6", notices)
		}
		for _, e := range gary.received() {
			if e.Kind != node.NodeJoined && e.Kind != node.VehicleCame && e.Kind != node.StateJoined {
				t.Errorf("gary announced %+v", e)
			}
		}
	})
}

// A node that starts alone must not gossip its initial settings. Serf would deliver them after a later join, and they
// would briefly override the settings of the cluster that it joins.
func TestInitialSettingsAreNotGossiped(t *testing.T) {
	inLabs(t, 50, func(t *testing.T, l *lab) {
		var settings, others atomic.Int64
		l.beforeRun = func(n *testNode) {
			n.WrapGossip(func(g replicate.Gossip) replicate.Gossip { return countingGossip{g, &settings, &others} })
		}
		zed := l.start("zed")
		synctest.Wait() // let the replicator start
		if _, err := zed.TrackEntry(t.Context(), "ALONE", 1); err != nil {
			t.Fatal(err)
		}
		l.eventually(time.Second, "gossip of other changes", func() bool { return others.Load() > 0 })
		if settings.Load() > 0 {
			t.Errorf("zed has gossiped %d settings", settings.Load())
		}
	})
}

type countingGossip struct {
	replicate.Gossip
	settings, others *atomic.Int64
}

func (g countingGossip) Broadcast(event []byte) error {
	ms, _ := crdt.Decode(event)
	for _, m := range ms {
		if strings.HasPrefix(m.Key, "set/") {
			g.settings.Add(1)
		} else {
			g.others.Add(1)
		}
	}
	return g.Gossip.Broadcast(event)
}

// Two nodes that bootstrapped separately must merge, whichever reaches the other first.
func TestTwoLoneNodesMerge(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		a := l.launch("a", func(c *node.Config) { c.Directory = nil; c.Join = []string{"10.0.0.1:7002"}; c.Gates.Value = 2 })
		b := l.launch("b", func(c *node.Config) { c.Directory = nil; c.Join = []string{"10.0.0.1:7001"}; c.Gates.Value = 3 })
		l.cut([]string{"a"}, []string{"b"})
		l.await(a)
		l.await(b)
		time.Sleep(time.Duration(l.rand.Int64N(int64(5 * time.Second))))
		l.heal([]string{"a"}, []string{"b"})
		t.Logf("one after %v", l.settled(6*time.Second))
		if g := a.Gates(); g != 2 && g != 3 {
			t.Errorf("gates %d, want one of the two's", g)
		}
	})
}

func TestPartitionWaitsUntilReady(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.start("larry")
		gary := l.launch("gary")
		if unreached, err := gary.Partition(t.Context(), [][]string{{"larry"}}, "partition larry"); err != nil || len(unreached) > 0 {
			t.Errorf("unreached %v, %v", unreached, err)
		}
	})
}
