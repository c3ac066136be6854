package clustertest

import (
	"net"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/node"
	"parking/node/core/cluster"
	"parking/node/disk"
	"parking/node/lab/fault"
	"parking/node/member"
)

func (n *testNode) wantAwaits(t *testing.T, want string) {
	t.Helper()
	if ready, why := n.Readiness(); ready || !strings.Contains(why, want) {
		t.Errorf("%s is ready: %t, and awaits %q, want %q", n.Name(), ready, why, want)
	}
}

func (n *testNode) hasNotice(text string) bool {
	return slices.ContainsFunc(n.received(node.Notice), func(e node.Event) bool { return strings.Contains(e.Reason, text) })
}

func forEachLedger(t *testing.T, name string, f func(*testing.T, *lab)) {
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		t.Run(name+"/"+ledger, labTest(func(t *testing.T, l *lab) {
			l.configure = func(c *node.Config) { c.Ledger = ledger }
			f(t, l)
		}))
	}
}

// If the nodes that hold the lot are suspended, new nodes must report that they are cut off from it, and must not
// become ready until the suspended ones resume or exit.
func TestSilentNeighbourMayHaveLot(t *testing.T) {
	for ending, end := range map[string]func(*lab, *testNode){
		"answers": func(_ *lab, n *testNode) { n.Host.Freeze(false) },
		"exits":   func(l *lab, n *testNode) { l.vanish(n); n.Host.Freeze(false) }, // exit silently, without refusing connections
	} {
		forEachLedger(t, ending, func(t *testing.T, l *lab) {
			old := l.cluster("ann", "ben")
			mustEnter(t, old[0], "ONE")
			l.settled(3 * time.Second)
			for _, n := range old {
				n.Host.Freeze(true)
			}
			var frozen []cluster.Neighbour
			l.Dir.Edit(func(all []cluster.Neighbour) []cluster.Neighbour {
				frozen = all
				return nil
			})
			last := func(c *node.Config) { c.Directory = withMore{c.Directory.(directory), frozen} }
			young := []*testNode{l.launch("cay", last), l.launch("dan", last), l.launch("eve", last)}
			for _, n := range young {
				l.await(n)
			}
			time.Sleep(20 * time.Second)
			for _, n := range young {
				n.wantAwaits(t, `cut off from the lot, which ann or ben may have; run "kill -CONT 7001" to resume the process or "kill -9 7001"`)
				if !n.hasNotice("ann is running on this host at " + old[0].Addr() + ", but " + n.Name() + " cannot reach it") {
					t.Errorf("%s reports %v", n.Name(), n.received(node.Notice))
				}
			}
			for _, n := range old {
				end(l, n)
			}
			l.eventually(30*time.Second, "ready nodes", func() bool {
				return every(young, func(n *testNode) bool { return isReady(n) && n.has("ONE") == (ending == "answers") })
			})
		})
	}
}

// withMore is a directory that lists extra neighbours last, until they die.
type withMore struct {
	directory
	more []cluster.Neighbour
}

func (d withMore) Neighbours() ([]cluster.Neighbour, error) {
	all, err := d.directory.Neighbours()
	d.l.mu.Lock()
	defer d.l.mu.Unlock()
	for _, n := range d.more {
		if o := d.l.nodes[n.Name]; o != nil && !o.dead {
			all = append(all, n)
		}
	}
	return all, err
}

// An unresponsive neighbour with a different ledger can't have the lot, so a new node must not wait for it. If the
// directory doesn't say which ledger the neighbour uses, the node must wait until it responds.
func TestSilentNeighbourWithOtherLedger(t *testing.T) {
	for name, published := range map[string]string{"published": node.RaftLedger, "unknown": ""} {
		t.Run(name, labTest(func(t *testing.T, l *lab) {
			ann := l.start("ann", func(c *node.Config) { c.Ledger = node.RaftLedger })
			ann.Host.Freeze(true)
			l.Dir.Edit(func(all []cluster.Neighbour) []cluster.Neighbour {
				all[0].Ledger = published
				return all
			})
			ben := l.start("ben")
			if time.Sleep(10 * time.Second); isReady(ben) != (published != "") || !ben.hasNotice("ann is running on this host") {
				t.Errorf("ben is ready: %t, and reports %v", isReady(ben), ben.received(node.Notice))
			}
			ann.Host.Freeze(false)
			l.eventually(10*time.Second, "ben on its own", func() bool { return isReady(ben) && len(ben.Members()) == 1 })
		}))
	}
}

// An unresponsive neighbour may hold a newer copy of the lot. A node must wait for that neighbour despite having its
// own copy on disk, and even after meeting another node that has just restarted from disk.
func TestSilentNeighbourOutranksDisk(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		ann, disks := l.start("ann"), map[string]*disk.Memory{"ben": {}, "cay": {}}
		start := func(name string) *testNode { return l.start(name, func(c *node.Config) { c.Data = disks[name] }) }
		for name := range disks {
			start(name)
			l.leave(name)
		}
		mustEnter(t, ann, "ONE")
		ann.Host.Freeze(true)
		late := []*testNode{start("ben"), start("cay")}
		time.Sleep(10 * time.Second)
		for _, n := range late {
			if n.wantAwaits(t, "which ann may have"); !n.Status().IsCutOff {
				t.Errorf("%s would replace a saved lot", n.Name())
			}
		}
		ann.Host.Freeze(false)
		l.eventually(20*time.Second, "the lot", func() bool { return every(late, func(n *testNode) bool { return isReady(n) && n.has("ONE") }) })
	})
}

// While ben waits for the unresponsive ann, cay sends it an empty lot, as if it didn't know of ann. ben must still
// report IsCutOff, or "save" could overwrite a good file with that empty lot.
func TestEmptyLotBesideSilentNeighbour(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.start("ann").Host.Freeze(true)
		ben, cay := l.start("ben"), l.start("cay", withoutDirectory)
		l.start("dan", joining(cay.Addr()))
		time.Sleep(time.Second)
		l.must(cay.View.Join(ben.Addr()))
		if time.Sleep(10 * time.Second); !ben.Status().IsCutOff {
			t.Error("ben would replace a saved lot")
		}
	})
}

// A firewall rejects connections to ann, but lets ann dial out. The others must not accept ann as a member. If they
// did, they would dial back, be rejected, and conclude that ann had died.
func TestNeighbourThatOnlyCallsOut(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		ann := l.start("ann")
		reject := func(c *node.Config) { c.Network = rejecting{c.Network, ann.Addr()} }
		late := []*testNode{l.start("ben", reject), l.start("cay", reject)}
		time.Sleep(20 * time.Second)
		for _, n := range late {
			if n.wantAwaits(t, "which ann may have"); len(n.received(node.NodeFailed)) > 0 {
				t.Errorf("%s reports %v", n.Name(), n.received(node.NodeFailed))
			}
		}
	})
}

type rejecting struct {
	member.Transport
	addr string
}

func (r rejecting) DialAddressTimeout(a member.Address, timeout time.Duration) (net.Conn, error) {
	if a.Addr == r.addr {
		return nil, syscall.ECONNREFUSED
	}
	return r.Transport.DialAddressTimeout(a, timeout)
}

// A neighbour that refuses connections may be running behind a firewall. A new node must wait for it as long as the
// directory lists it, even past the hour after which unresponsive members are forgotten.
func TestNeighbourThatRejectsConnections(t *testing.T) {
	needsLongWithoutRace(t, "lets an hour pass")
	inLab(t, func(t *testing.T, l *lab) {
		l.list(cluster.Neighbour{Name: "ann", Addr: addrs(7999, 1)[0], PID: 7999, Incarnation: 1})
		ben := l.start("ben")
		time.Sleep(61 * time.Minute)
		ben.wantAwaits(t, "which ann may have")
		l.Dir.Unlist("ann")
		l.eventually(10*time.Second, "a ready ben", func() bool { return isReady(ben) })
	})
}

// Two Raft nodes that restart together behind a partition can neither finish joining nor catch up. Their readiness
// messages must blame the partition rather than those symptoms.
func TestReadinessNamesLastingCause(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		ann := l.cluster("ann", "ben", "cay")[0]
		mustEnter(t, ann, "ONE")
		l.partitionKept(ann, "ann")
		l.crash("ben")
		l.crash("cay")
		restarted := []*testNode{l.start("ben"), l.start("cay")}
		time.Sleep(10 * time.Second)
		for _, n := range restarted {
			n.wantAwaits(t, "is cut off from the lot, which ann may have; type heal")
		}
		l.healLinks(ann, node.Selection{All: true})
	})
}

// Two nodes restart without the lot, and wait for a third because a kept partition mentions it. Its machine is gone for
// good, so the advice in their readiness messages must lead the user to a new lot.
func TestAdviceAboutMachineThatIsGone(t *testing.T) {
	forEachLedger(t, "cut", func(t *testing.T, l *lab) {
		all := l.cluster("ann", "ben", "cay")
		mustEnter(t, all[0], "ONE")
		_, err := all[0].Partition(fault.WithKeep(t.Context()), [][]string{{"ann"}, {"ben"}, {"cay"}}, "partition --keep")
		l.must(err)
		l.vanish(all[2])
		l.crash("ben")
		l.start("ben")
		l.crash("ann")
		l.start("ann")
		wantAdvice := func(advice string) {
			time.Sleep(20 * time.Second)
			for _, name := range []string{"ann", "ben"} {
				l.get(name).wantAwaits(t, "cay may have; "+advice)
			}
		}
		wantAdvice("type heal")
		_, _, _, err = l.get("ann").Heal(t.Context(), node.Selection{All: true})
		l.must(err)
		wantAdvice("check the network, or give up that lot by restarting all nodes")
		for _, name := range []string{"ann", "ben"} {
			l.leave(name)
			l.start(name)
		}
		l.eventually(20*time.Second, "a new lot", func() bool { return isReady(l.get("ann")) && isReady(l.get("ben")) })
		mustEnter(t, l.get("ann"), "TWO")
	})
}
