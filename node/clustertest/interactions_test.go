package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
	"parking/node/member"
	"parking/node/nodetest/machine"
)

// Each of these tests covers one interaction between features. TestSimulation finds such cases only by chance.

// Under Raft, if a partition's whole minority side restarts without its logs, those nodes must refuse writes rather
// than bootstrap a second lot.
func TestKeptMinorityOpensNoLot(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		ann := l.cluster("ann", "ben", "cay", "dan", "eve")[0]
		mustEnter(t, ann, "ONE")
		l.partitionKept(ann, "dan", "eve")
		for _, name := range []string{"dan", "eve"} {
			l.leave(name)
			l.start(name)
		}
		time.Sleep(5 * time.Second)
		_, err := l.get("dan").TrackEntry(t.Context(), "TWO", 1)
		wantRefusal(t, err, lot.Unreachable, "dan is cut off from the lot, which ann or ben or cay may have")
		l.healLinks(ann, node.Selection{All: true})
		l.settled(10 * time.Second)
		wantVehicles(t, l.get("dan"), 1)
	})
}

// Nodes that restart empty while partitioned must not report ready until they receive the lot, or until every process
// that might hold it has exited.
func TestEmptyNodesBehindCutAreNotReady(t *testing.T) {
	for ending, end := range map[string]func(*lab){
		"heal":  func(l *lab) { l.healLinks(l.get("ann"), node.Selection{All: true}) },
		"kill":  func(l *lab) { l.crash("ann") },
		"leave": func(l *lab) { l.leave("ann") },
		"restart": func(l *lab) {
			l.crash("ann")
			l.start("ann")
		},
	} {
		t.Run(ending, labTest(func(t *testing.T, l *lab) {
			ann := l.cluster("ann", "ben", "cay")[0]
			mustEnter(t, ann, "ONE")
			l.partitionKept(ann, "ann")
			l.crash("ben")
			l.crash("cay")
			for _, n := range []*testNode{l.start("ben"), l.start("cay")} {
				time.Sleep(3 * time.Second)
				if _, why := n.Readiness(); !strings.HasPrefix(why, "cut off from the lot, which ann may have") || !isReady(ann) {
					t.Errorf("%s awaits %q, and ann is ready: %t", n.Name(), why, isReady(ann))
				}
			}
			end(l)
			l.eventually(10*time.Second, "ready nodes", func() bool { return every(l.living(), isReady) })
			if l.get("ben").has("ONE") != (ending == "heal") {
				t.Errorf("ben is ready with %d vehicles", l.get("ben").Spaces().Taken)
			}
			// With ann gone, ben and cay have bootstrapped a new lot. If ann restarts behind the partition after that
			// lot has admitted a vehicle, ann must not report ready.
			if ending == "kill" {
				mustEnter(t, l.get("ben"), "TWO")
				ann = l.start("ann")
				if time.Sleep(3 * time.Second); isReady(ann) {
					t.Error("ann is ready without the new lot")
				}
			}
		}))
	}
}

// A node must be able to join over a link that is slow, but still fast enough for existing members.
func TestJoinUnderKeptDelay(t *testing.T) {
	for profile, delay := range map[member.Profile]time.Duration{node.Laptop: maxDelay, node.LAN: 950 * time.Millisecond} {
		t.Run(string(profile), labTest(func(t *testing.T, l *lab) {
			l.configure = func(c *node.Config) { c.Profile = profile }
			ann, both := l.cluster("ann", "ben")[0], []string{"ann", "ben"}
			mustEnter(t, ann, "ONE")
			_, err := ann.Inject(fault.WithKeep(t.Context()), "delay", linksBetween(both, both, fault.Effect{Delay: delay}))
			l.must(err)
			l.crash("ben")
			ben := l.start("ben")
			wantVehicles(t, ben, 1)
			l.eventually(20*time.Second, "one cluster", func() bool { return l.allListAlive(2) && isReady(ben) })
			l.healLinks(ann, node.Selection{All: true})
		}))
	}
}

// A node started without --join has no peer to contact. If it restarts behind a "partition --keep", it must still learn
// of the partition promptly and not report ready. After the heal, its default settings must not overwrite the user's.
func TestFirstNodeRestartsBehindCut(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		ann, ben := l.start("ann", withoutDirectory), l.start("ben", onOtherHost)
		l.must(ben.SetSpaces(t.Context(), 7))
		for range 2 {
			l.settled(10 * time.Second)
			l.partitionKept(ben, "ann")
			l.awaitFailed("ann", ben)
			l.crash("ann")
			ann = l.await(l.launchAt(7001, "ann", withoutDirectory))
			l.eventually(2*time.Second, "the fault at ann", func() bool { return len(ann.InForce()) == 1 && !isReady(ann) })
			l.healLinks(ann, node.Selection{All: true})
		}
		if l.settled(10 * time.Second); ann.Spaces().Total != 7 {
			t.Errorf("the lot has %d spaces, want 7", ann.Spaces().Total)
		}
	})
}

// A node that was frozen during a heal must not bring the fault back when it wakes, even if all the others have
// restarted since.
func TestTombstoneOutlivesRestarts(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("ann", "ben", "cay")
		l.partitionKept(all[0], "ann")
		all[2].Host.Freeze(true)
		_, _, _, err := all[0].Heal(t.Context(), node.Selection{All: true})
		l.must(err)
		l.awaitFailed("cay", all[:2]...)
		for _, name := range []string{"ann", "ben", "ann", "ben"} {
			l.crash(name)
			l.start(name, func(c *node.Config) { c.Directory, c.Join = nil, []string{l.living()[0].Addr()} })
		}
		all[2].Host.Freeze(false)
		l.start("dan", joining(l.get("ann").Addr(), all[2].Addr()))
		l.settled(10 * time.Second)
		l.wantActiveFaults(l.get("ann"))
	})
}

// Serf doesn't notice when a node on the far side of a partition leaves, crashes or restarts. Commands must still take
// that into account.
func TestEndsBehindCut(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = useLAN
		all := l.cluster("ann", "ben", "cay", "dan")
		ann := all[0]
		l.partitionKept(ann, "ann")
		l.partitionKept(ann, "cay")
		mustEnter(t, all[2], "ONE")
		l.leave("cay")
		if cay, _ := ann.View.Find("cay"); cay.Status != member.Left {
			t.Errorf("ann lists cay as %s", cay.Status)
		}
		l.wantVerdict(l.verdict(ann), verdict.Kept, map[string]string{"lost": "cay left before", "converged": "", "gates": ""})
		l.healLinks(ann, node.Selection{All: true})
		l.settled(10 * time.Second)

		l.partitionKept(ann, "ann")
		l.kill("dan")
		if sides, err := ann.Sides(t.Context(), [][]string{{"ann"}}); fmt.Sprint(sides) != "[[ann] [ben]]" {
			t.Errorf("the sides are %v: %v", sides, err)
		}
		l.kill("ben")
		ben := l.start("ben") // ann's Serf still lists the previous process as alive
		if l.healLinks(ann, node.Selection{All: true}); len(ben.InForce()) > 0 {
			t.Error("ben has missed the heal")
		}
	})
}

// A node keeps sending news of a heal until each member acknowledges it. If a node with a different cookie has taken
// over a dead member's port, no acknowledgement ever comes, so retries must be infrequent.
func TestStrangerAfterHeal(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		dials := &dialCounter{counts: func(addr string) bool { return addr == "10.0.0.1:7003" }}
		ann := l.start("ann", func(c *node.Config) { dials.Transport, c.Network = c.Network, dials })
		l.cluster("ben", "cay")
		l.crash("cay")
		l.launchAt(7003, "cay", withoutDirectory, func(c *node.Config) { c.Keys = machine.KeysOf("x") })
		l.inject(ann, "dup", fault.Effect{Dup: 1}, fault.Link{From: "ann", To: "ben"})
		l.healLinks(ann, node.Selection{All: true})
		countAfter := func(d time.Duration) int {
			time.Sleep(d)
			dials.mu.Lock()
			defer dials.mu.Unlock()
			return dials.byAddr["10.0.0.1:7003"]
		}
		if before, after := countAfter(time.Minute), countAfter(time.Minute); after-before > 4 {
			t.Errorf("ann calls the stranger %d times in a minute", after-before)
		}
	})
}

// If harry moves to another computer during a partition, larry must list the new harry right after the heal, without
// waiting for Serf to notice that the old one is gone.
func TestHealAfterMoveBehindCut(t *testing.T) {
	inClass(t, func(t *testing.T, l *lab) {
		larry := l.get("larry")
		_, err := larry.Partition(fault.WithKeep(t.Context()), [][]string{{"larry"}, {"gary", "harry"}}, "partition")
		l.must(err)
		l.leave("harry")
		harry := l.atLaptop(3, "harry", 1)
		if _, _, _, err = larry.Heal(t.Context(), node.Selection{All: true}); err != nil || !larry.hasInView(harry) {
			t.Errorf("larry lists %v: %v", larry.Members(), err)
		}
	})
}
