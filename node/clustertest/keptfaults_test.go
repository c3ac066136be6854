package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/core/cluster"
	"parking/node/lab/fault"
	"parking/node/testkit"
)

func (l *lab) partitionKept(at *testNode, side ...string) {
	l.t.Helper()
	if unreached, err := at.Partition(fault.WithKeep(l.t.Context()), [][]string{side}, "partition --keep"); err != nil || len(unreached) > 0 {
		l.t.Fatal(err, unreached)
	}
}

// A sortedDirectory waits up to a second for two neighbours, then returns them sorted by name, like the real runtime
// directory.
type sortedDirectory struct{ directory }

func (d sortedDirectory) Neighbours() (all []cluster.Neighbour, err error) {
	testkit.Poll(time.Second, func() bool {
		all, err = d.directory.Neighbours()
		return len(all) == 2
	})
	slices.SortFunc(all, func(a, b cluster.Neighbour) int { return strings.Compare(a.Name, b.Name) })
	return all, err
}

// A kept partition must hold when ann and ben, on opposite sides, restart from disk together. Only cay still remembers
// the partition, and they discover each other before they discover cay.
func TestKeptPartitionOutlivesRestartsOnBothSides(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.Ledger, 0)
		all := l.cluster("ann", "ben", "cay")
		l.partitionKept(all[2], "ann")
		all[0].track(t, false, "ANN")
		all[1].track(t, false, "BEN")
		d.endAll(d.kill, "ann", "ben")
		together := func(c *node.Config) { c.Directory = sortedDirectory{c.Directory.(directory)} }
		ann, ben := l.launch("ann", together), l.launch("ben", together)
		l.await(ann)
		l.await(ben)
		time.Sleep(time.Minute)
		if ann.has("BEN") || ben.has("ANN") || ann.countAlive() != 1 || ben.countAlive() != 2 {
			t.Errorf("the partition has leaked:\n%s", l.dump())
		}
		l.wantActiveFaults(ann, "partition --keep on ann ben cay")
		l.healLinks(ann, node.Selection{All: true})
		l.settled(5 * time.Second)
	})
}

// If a restarted node's only seed is across a kept partition, the node must still start promptly and join its own side.
func TestKeptPartitionAndJoinAcrossIt(t *testing.T) {
	for how, finding := range map[string]func(addr string) func(*node.Config){
		"join": func(addr string) func(*node.Config) {
			return func(c *node.Config) { c.Directory, c.Join, c.MustJoin = nil, []string{addr}, true }
		},
		"seeds": func(addr string) func(*node.Config) {
			dns := new(fakeDNS)
			dns.set(nil, addr)
			return searchWith(dns)
		},
	} {
		t.Run(how, labTest(func(t *testing.T, l *lab) {
			ann := l.start("ann", withoutDirectory)
			ben := l.start("ben", finding(ann.Addr()))
			l.start("cay", finding(ann.Addr()))
			l.settled(5 * time.Second)
			l.partitionKept(ben, "ann")
			ann.track(t, false, "ANN")
			ben.track(t, false, "BEN")
			l.leave("cay")
			began := time.Now()
			cay := l.start("cay", finding(ann.Addr()))
			if ready, why := cay.Readiness(); !ready || !cay.has("BEN") || time.Since(began) > time.Second {
				t.Errorf("after %v, cay is ready: %t %s, and has its side's entry: %t", time.Since(began), ready, why, cay.has("BEN"))
			}
			time.Sleep(time.Minute)
			if cay.has("ANN") || ann.has("BEN") || cay.countNotices(`cay starts under the fault "partition --keep"`) != 1 {
				t.Errorf("the partition has leaked, or cay has not announced it once:\n%s", l.dump())
			}
			l.healLinks(cay, node.Selection{All: true})
			l.settled(5 * time.Second)
		}))
	}
}

// If ben misses the news that it has been isolated, ann must enforce the cut alone until the news is resent. No vehicle
// may leak through a packet, RPC, push or member list exchange.
func TestOtherEndEnforcesMissedCut(t *testing.T) {
	for _, push := range []node.Push{node.Gossip, node.Fanout} {
		t.Run(string(push), labTest(func(t *testing.T, l *lab) {
			l.configure = func(c *node.Config) { c.Push = push }
			all := l.cluster("ann", "ben")
			ann, ben := all[0], all[1]
			ben.track(t, false, "BEFORE")
			l.settled(time.Second)
			for i := range 3 {
				l.cut([]string{"ann"}, []string{"ben"})
				if unreached, err := ann.Partition(t.Context(), [][]string{{"ben"}}, "isolate ben"); err != nil || len(unreached) != 1 {
					t.Fatal(err, unreached)
				}
				ann.track(t, false, plate(2*i))
				ben.track(t, false, plate(2*i+1))
				l.heal([]string{"ann"}, []string{"ben"})
				switch i {
				case 1:
					ben.Agent.Join(ann.Addr())
				case 2:
					ben.Ledger.PullFrom(t.Context(), "ann")
				}
				time.Sleep(5 * time.Second)
				if ann.has(plate(2*i+1)) || ben.has(plate(2*i)) {
					t.Errorf("round %d: an entry has crossed the cut", i)
				}
				l.wantActiveFaults(ben, "isolate ben on ann ben")
				l.healLinks(ben, node.Selection{All: true})
				l.settled(5 * time.Second)
			}
		}))
	}
}

// SetClock, Pause, Resume and Kill must work across a partition. When a node's restart clears its fault, the
// FaultHealed event must suggest --keep.
func TestCommandsAcrossPartition(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("ann", "ben")
		ann := all[0]
		l.start("far", onOtherHost)
		l.settled(3 * time.Second)
		l.isolate(ann)
		l.awaitFailed("ben", ann)
		l.awaitFailed("far", ann)
		for _, name := range []string{"ben", "far"} {
			l.must(ann.SetClock(t.Context(), name, time.Minute, "clock"))
			l.pause(ann, name, 0)
			l.resume(ann, name)
			l.pause(ann, name, 0)
			l.must(ann.Kill(t.Context(), name))
			wantRefusal(t, ann.Kill(t.Context(), name), lot.Unreachable, name+` has failed; "members" lists the nodes`)
			wantRefusal(t, ann.SetClock(t.Context(), name, 0, "clock"), lot.Unreachable, name+` has failed; "members" lists the nodes`)
		}
		l.wantActiveFaults(ann, "cut on ann")
		l.start("ben")
		l.eventually(time.Second, "the hint", func() bool {
			return slices.ContainsFunc(ann.received(node.FaultHealed), func(e node.Event) bool {
				return e.Hint == "with --keep, a fault outlives restarts"
			})
		})
	})
}

// A Raft node that restarts alone in the minority must report that the others are unreachable, not that they are down.
func TestRaftRestartInMinority(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.RaftLedger, 0)
		all := l.startAll("ann", "ben", "cay")
		mustEnter(t, all[0], "ONE")
		l.partitionKept(all[1], "ann")
		d.endAll(d.kill, "ann")
		ann := l.start("ann")
		time.Sleep(5 * time.Second)
		mustEnter(t, all[1], "TWO")
		_, err := ann.TrackEntry(t.Context(), "THREE", 1)
		wantRefusal(t, err, lot.Unreachable, "2 of 3 voters must agree; it cannot reach ben or cay")
		l.healLinks(ann, node.Selection{All: true})
		l.eventually(5*time.Second, "ann to catch up", func() bool { return ann.has("TWO") })
	})
}
