package clustertest

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/core/join"
)

// A script whose --join address leads back to itself must fail without joining its neighbours. They would adopt an old lot from
// its disk, or found a Raft group with a node that is about to exit.
func TestScriptAtItsJoinAddressLeavesNeighboursAlone(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		gary := d.cluster("gary", "harry")[0]
		mustEnter(t, gary, "ONE")
		d.beforeRun = func(n *testNode) { n.Joiner.RequirePeer(func() bool { return true }) }

		err := d.awaitRefusal(d.launchAt(firstPort+9, "larry", func(c *node.Config) { c.Join = addrs(firstPort+9, 1) }))

		if _, ok := errors.AsType[*join.UnreachableError](err); !ok {
			t.Errorf("starting at the --join address: got %v, want an UnreachableError", err)
		}
		if members := gary.Members(); len(members) != 2 {
			t.Errorf("after the script has failed, gary lists %v, want only gary and harry", members)
		}
	})
}

// A script may have taken the port of its own --join node, and be about to find out. Another must not mistake it for that node.
func TestScriptsAtOneJoinAddressBothFail(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.beforeRun = func(n *testNode) { n.Joiner.RequirePeer(func() bool { return true }) }
		l.configure = func(c *node.Config) {
			c.Directory = nil
			c.Join = addrs(firstPort, 1)
		}
		resolveSlowly := func(c *node.Config) { // keeps larry running until gary has dialled it
			c.Join = append(c.Join, "slow.test:1")
			c.Lookup = func(context.Context, string) ([]netip.Addr, error) {
				time.Sleep(2 * time.Second)
				return nil, errors.New("no such host")
			}
		}
		scripts := []*testNode{l.launchAt(firstPort, "larry", resolveSlowly), l.launchAt(firstPort+1, "gary")}

		for _, script := range scripts {
			if _, ok := errors.AsType[*join.UnreachableError](l.awaitRefusal(script)); !ok {
				t.Errorf("starting %s: got %v, want an UnreachableError", script.Name(), script.Err())
			}
		}
	})
}

func TestGuestAvoidsStoppedMember(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(n *join.Newcomer, gary lot.Host)
		wantName string
		maySteal bool // the guest may listen on gary's port
	}{
		"not a guest":     {func(n *join.Newcomer, _ lot.Host) { n.IsGuest = false }, "gary", true},
		"without a disk":  {func(*join.Newcomer, lot.Host) {}, "script", false},
		"beside a script": {func(n *join.Newcomer, _ lot.Host) { n.Taken = []string{"script"} }, "script-2", false},
		"with a new disk": {func(n *join.Newcomer, _ lot.Host) { n.HasDisk = true }, "moe", false},
		"with gary's lot": {func(n *join.Newcomer, _ lot.Host) { n.Stored = []string{"gary"} }, "gary", true},
		// gary ran here and left no port file, so it was a guest too.
		"after a guest": {func(n *join.Newcomer, gary lot.Host) { n.Ended = []lot.Host{gary} }, "script", true},
	} {
		t.Run(name, func(t *testing.T) {
			inClass(t, func(t *testing.T, l *lab) {
				gary := l.get("gary")
				port := int(netip.MustParseAddrPort(gary.Addr()).Port())
				l.leave("gary")
				l.settled(10 * time.Second)
				n := l.newcomer(firstPort + 1)
				n.Join = addrs(firstPort, 1)
				n.IsGuest = true
				c.change(&n, gary.Self)

				got, err := n.Choose(t.Context())

				if got.Name != c.wantName || err != nil {
					t.Errorf("choosing a name on gary's computer: got %q, %v; want %q", got.Name, err, c.wantName)
				}
				if isAvoided := slices.Contains(got.StoppedPorts, port); isAvoided == c.maySteal {
					t.Errorf("gary's port is %d: got the stopped ports %v, want it avoided: %t", port, got.StoppedPorts, !c.maySteal)
				}
			})
		})
	}
}

// A minute after a voter with a disk has stopped, any other node would replace it.
func TestGuestTakesOnlyALostVote(t *testing.T) {
	for name, c := range map[string]struct {
		hasDisks, isGuest bool
		want              []string
	}{
		"guest":                     {true, true, []string{"gary", "harry", "larry"}},
		"ordinary node":             {true, false, []string{"gary", "larry", "moe"}},
		"guest after a log is lost": {false, true, []string{"gary", "larry", "moe"}},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.configure = func(cfg *node.Config) { cfg.Ledger = node.RaftLedger }
				if c.hasDisks {
					l.addDisks(node.RaftLedger, 0)
				}
				larry := l.cluster("larry", "gary", "harry")[0]
				l.eventually(10*time.Second, "three voters", func() bool { return len(larry.Status().Group.Voters) == 3 })
				l.crash("harry")

				l.start("moe", func(cfg *node.Config) { cfg.Guest = c.isGuest })
				time.Sleep(70 * time.Second)

				if got := slices.Sorted(slices.Values(larry.Status().Group.Voters)); !slices.Equal(got, c.want) {
					t.Errorf("70 s after harry's crash: got the voters %v, want %v", got, c.want)
				}
			})
		})
	}
}

// A script that has handed over keeps no copy, so nodes that leave together mustn't rely on each other.
func TestOnlyAStayingMemberTakesOver(t *testing.T) {
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		t.Run(ledger, func(t *testing.T) {
			onLaptops(t, func(c *node.Config) { c.Ledger = ledger }, func(t *testing.T, l *lab, larry, gary, harry *testNode) {
				l.leave("harry")
				l.settled(10 * time.Second)
				larry.Stop()
				gary.Stop()
				l.leave("larry")
				l.leave("gary")

				if !harry.HasHandedOver() {
					t.Error("harry left a running cluster: got no hand-over, want one")
				}
				if larry.HasHandedOver() && gary.HasHandedOver() {
					t.Error("larry and gary left together: got a hand-over from each, want at most one")
				}
			})
		})
	}
}

// Members that have died silently are still listed as alive, and their earlier acknowledgements prove nothing.
func TestDeadMembersTakeNothingOver(t *testing.T) {
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		for _, name := range []string{"harry", "moe"} { // under Raft, a voter and a learner
			t.Run(ledger+"/"+name, func(t *testing.T) {
				onLaptops(t, func(c *node.Config) { c.Ledger = ledger }, func(t *testing.T, l *lab, _, _, _ *testNode) {
					l.atLaptop(3, "moe", 0)
					l.settled(10 * time.Second)
					time.Sleep(time.Minute) // anti-entropy confirms every change
					last := l.get(name)
					for _, n := range l.living() {
						if n != last {
							l.vanish(n)
						}
					}

					l.leave(name)

					if last.HasHandedOver() {
						t.Errorf("%s left just after the others had died: got a hand-over, want none", name)
					}
				})
			})
		}
	}
}
