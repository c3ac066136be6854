package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/core/cluster"
	"parking/node/nodetest/machine"
)

func TestWalkThrough(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		ctx := t.Context()
		c := l.cluster("larry", "gary", "harry")
		larry, gary, harry := c[0], c[1], c[2]
		if got, ok := l.gatesPerNode(); !ok || got["larry"] != 4 {
			t.Fatalf("gates run on %v, want all four on the first node\n%s", got, l.dump())
		}
		if _, err := larry.TrackEntry(ctx, "ABC 123", 1); err != nil {
			t.Fatal(err)
		}
		took := l.eventually(time.Second, "the entry everywhere", func() bool { return gary.has("ABC 123") && harry.has("ABC 123") })
		t.Logf("converged in %v", took)
		if _, err := gary.TrackExit(ctx, "ABC 123", 1); err != nil {
			t.Fatal(err)
		}
		if _, err := gary.TrackEntry(ctx, "2FAST4U", 3); err != nil {
			t.Fatal(err)
		}
		l.eventually(time.Second, "equal digests", l.converged)
		if err := harry.Enter(ctx, 2, "THROUGH2"); err != nil {
			t.Fatal(err)
		}
		if !harry.has("THROUGH2") || !larry.has("THROUGH2") {
			t.Error("an entry through a gate is not at the gate and at the caller when it returns")
		}
		l.crash("larry")
		took = l.eventually(3*time.Second, "two gates on gary, two on harry", func() bool {
			got, ok := l.gatesPerNode()
			return ok && got["gary"] == 2 && got["harry"] == 2
		})
		t.Logf("failed over in %v", took)
		if !harry.has("2FAST4U") || !gary.has("THROUGH2") {
			t.Error("the state did not survive")
		}
	})
}

// Nodes that start within milliseconds of each other must agree on one owner per gate.
func TestNodesStartTogether(t *testing.T) {
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			inLabs(t, 120/size, func(t *testing.T, l *lab) {
				spread := []time.Duration{0, time.Millisecond, 5 * time.Millisecond, 50 * time.Millisecond}[l.rand.IntN(4)]
				var offsets []time.Duration
				for range size {
					offsets = append(offsets, time.Duration(l.rand.Int64N(int64(spread)+1)))
				}
				t.Logf("offsets %v", offsets)
				begin := time.Now()
				started := make(chan *testNode, size)
				for i, name := range names("node-", size) {
					time.AfterFunc(offsets[i], func() { started <- l.launch(name) })
				}
				for range size {
					l.await(<-started)
				}
				t.Logf("ready after %v", time.Since(begin))
				t.Logf("settled after %v more", l.settled(3*time.Second-time.Since(begin)))
				before := l.gateEpochs()
				l.whileWatchingGates(4, 0, 0, func() { time.Sleep(2 * time.Second) })
				if after := l.gateEpochs(); after != before {
					t.Errorf("gates moved on after they had settled: epochs %s, then %s", before, after)
				}
				for _, n := range l.all {
					if len(n.Result) > 0 {
						t.Errorf("%s ended: %v", n.Name(), <-n.Result)
					}
				}
			})
		})
	}
}

// A node with a different cookie or cluster name must be refused with an explanation, and must not disturb the cluster.
func TestStrangersAreRefused(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		c := l.cluster("larry", "gary", "harry")
		before := l.gateEpochs()
		for what, change := range map[string]func(*node.Config){
			"cookie":  func(c *node.Config) { c.Keys = machine.KeysOf("x") },
			"cluster": func(c *node.Config) { c.Cluster = "elsewhere" },
		} {
			stranger := l.launch("stranger-"+what, change, func(cfg *node.Config) {
				cfg.Directory = nil
				cfg.Join = []string{c[1].Addr()}
			})
			err := l.awaitRefusal(stranger)
			if err == nil || !strings.Contains(err.Error(), what) || strings.Contains(err.Error(), "\n") {
				t.Errorf("a node of another %s was refused with %q", what, err)
			}
		}
		// A new node must be able to join even if the directory also lists a node with a different cookie.
		l.start("loner", func(c *node.Config) { c.Keys = machine.KeysOf("x"); c.Directory = nil })
		l.list(cluster.Neighbour{Name: "loner", Addr: l.get("loner").Addr()})
		l.start("barry")
		time.Sleep(3 * time.Second)
		l.mu.Lock()
		loner := l.nodes["loner"]
		loner.dead = true // so that cluster-wide checks such as settled ignore it
		l.mu.Unlock()
		if n := loner.countAlive(); n != 1 {
			t.Errorf("the stranger lists %d members, want itself alone", n)
		}
		l.settled(3 * time.Second)
		if after := l.gateEpochs(); after != before {
			t.Errorf("strangers moved the gates: epochs %s, then %s", before, after)
		}
	})
}

func TestFirstNodeRunsAllGates(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		l.start("zed")
		for i, name := range names("a", 4) {
			time.Sleep(time.Duration(l.rand.Int64N(int64(50 * time.Millisecond))))
			l.whileWatchingGates(4, 0, 0, func() { l.start(name) })
			if got, ok := l.gatesPerNode(); !ok || got["zed"] != 4 {
				l.settled(0)
				t.Fatalf("with %d joiners the gates run on %v, want all on the first node", i+1, got)
			}
		}
	})
}

// Even if all gossip about a join is lost, members must list the joiner long before Serf's periodic push/pull.
func TestJoinWithoutGossip(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry", func(c *node.Config) { c.Directory = nil })
		join := func(c *node.Config) { c.Directory, c.Join = nil, []string{larry.Addr()} }
		l.start("gary", join)
		l.start("harry", join)
		l.settled(3 * time.Second)
		l.Net.SetLoss(1)
		l.start("mary", join)
		t.Logf("seen by all after %v", l.settled(5*time.Second))
	})
}

// Even if all gossip about a restart is lost, the node and its peers must list each other long before Serf's periodic
// push/pull.
func TestRestartWithoutGossip(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		gary := l.start("gary", func(c *node.Config) { c.Directory = nil })
		join := func(c *node.Config) { c.Directory, c.Join = nil, []string{gary.Addr()} }
		larry := l.start("larry", join)
		l.start("harry", join)
		l.settled(3 * time.Second)
		l.crash("harry")
		l.eventually(5*time.Second, "the death to be noticed", func() bool { return l.allListAlive(2) })
		l.Net.SetLoss(1)
		l.start("harry", join)
		took := l.settled(15 * time.Second)
		if n := larry.countAlive(); n != 3 {
			t.Errorf("larry lists %d members, want all 3", n)
		}
		t.Logf("seen by all after %v", took)
	})
}

// Until a node is ready, it must list no members or gates, and a gate request must wait rather than fail.
func TestMethodsBeforeReady(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		n := l.launch("larry")
		if len(n.Members()) != 0 || len(n.GateStates()) != 0 || n.Addr() != "" || n.Status().Node != "larry" {
			t.Error("a node that is not ready knows something")
		}
		if err := n.Enter(t.Context(), 1, "EARLY"); err != nil {
			t.Errorf("a command given early: %v", err)
		}
	})
}
