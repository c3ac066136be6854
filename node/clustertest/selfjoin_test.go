package clustertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node"
	"parking/node/core/join"
	"parking/node/lab/simcluster"
	"parking/node/member"
)

const scriptPort = 7946

// launchScript launches a node configured to run a script. It takes the port of its --join target, which is down, so
// --join leads back to the node itself.
func (l *lab) launchScript(name string, hasDisk bool) *testNode {
	l.beforeRun = func(n *testNode) { join.RequirePeer(n.Joiner, hasDisk) }
	defer func() { l.beforeRun = nil }()
	return l.launchAt(scriptPort, name, func(c *node.Config) {
		c.Join = addrs(scriptPort, 1)
		c.MustJoin = true
		if !hasDisk {
			c.Data = nil
		}
	})
}

func TestScriptAtItsJoinAddressUsesNeighbour(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		mustEnter(t, d.cluster("gary", "harry")[0], "ONE")

		script := d.await(d.launchScript("larry", false))

		wantVehicles(t, script, 1)
	})
}

// A memberGreeter calls onHello before it replies to a Hello from a node that it already lists as a member.
type memberGreeter struct {
	wireconnect.PeerHandler
	onHello func()
}

func (g memberGreeter) Hello(ctx context.Context, req *connect.Request[wire.HelloRequest]) (*connect.Response[wire.HelloReply], error) {
	reply, err := g.PeerHandler.Hello(ctx, req)
	if err == nil && reply.Msg.GetListed() {
		g.onHello()
	}
	return reply, err
}

// On a busy machine, a script can stall just after joining, so that its Hellos time out before it has the Raft log. It
// must still wait for the log, rather than conclude that its neighbours have no vehicles.
func TestScriptAtItsJoinAddressSurvivesStall(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		stall := sync.OnceFunc(func() {
			host := l.get("larry").host
			host.Freeze(true)
			time.AfterFunc(time.Second, func() { host.Freeze(false) })
		})
		stallScript := func() {
			if l.get("larry") != nil {
				stall()
			}
		}
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		l.beforeRun = func(n *testNode) {
			n.WrapCalls(func(h wireconnect.PeerHandler) wireconnect.PeerHandler { return memberGreeter{h, stallScript} })
		}
		mustEnter(t, l.cluster("gary", "harry")[0], "ONE")

		script := l.await(l.launchScript("larry", false))

		wantVehicles(t, script, 1)
	})
}

func TestScriptAtItsJoinAddressUsesDisk(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		mustEnter(t, d.cluster("larry", "gary")[0], "ONE")
		d.settled(10 * time.Second)
		d.leave("gary")
		d.leave("larry")

		script := d.await(d.launchScript("larry", true))

		if _, in := script.Vehicle("ONE"); !in {
			t.Errorf("starting from a stored lot: got %d vehicles, want ONE", script.Spaces().Taken)
		}
	})
}

// A script's node must not share the lot on its disk with a neighbour that has no vehicles. The neighbour would adopt
// that stale copy and serve it to the next script as current.
func TestScriptAtItsJoinAddressKeepsItsDiskFromEmptyNeighbour(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.Ledger, 0)
		mustEnter(t, d.start("larry"), "ONE")
		d.leave("larry")
		gary := d.start("gary")

		err := d.awaitRefusal(d.launchScript("larry", true))

		if _, ok := errors.AsType[*join.UnreachableError](err); !ok {
			t.Errorf("starting from disk beside an empty neighbour: got %v, want an UnreachableError", err)
		}
		wantVehicles(t, gary, 0)
	})
}

// A script's node must not join a neighbour that has no vehicles. Otherwise the neighbour would stop dialling the
// --join address, or the two would bootstrap a Raft group that loses its majority when the script exits.
func TestScriptAtItsJoinAddressLeavesEmptyNeighbourAlone(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		gary := d.start("gary")

		err := d.awaitRefusal(d.launchScript("larry", false))

		if _, ok := errors.AsType[*join.UnreachableError](err); !ok {
			t.Errorf("starting beside an empty neighbour: got %v, want an UnreachableError", err)
		}
		if members := gary.Members(); slices.ContainsFunc(members, func(m node.Member) bool { return !m.Self }) {
			t.Errorf("after the script has failed, gary lists %v, want only itself", members)
		}
	})
}

func TestScriptAtItsJoinAddressFailsWithoutPull(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		mustEnter(t, l.cluster("gary", "harry")[0], "ONE")
		l.crash("harry") // gary has the vehicle, but can't pass it on without a majority

		err := l.awaitRefusal(l.launchScript("larry", false))

		if _, ok := errors.AsType[*join.UnreachableError](err); !ok {
			t.Errorf("starting beside a lot without a majority: got %v, want an UnreachableError", err)
		}
	})
}

func TestScriptAtItsJoinAddressTakesNoVoteToItsDisk(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.addDisks(node.RaftLedger, 0)
		mustEnter(t, l.cluster("gary", "harry")[0], "ONE")

		err := l.awaitRefusal(l.launchScript("larry", true))

		if _, ok := errors.AsType[*join.UnreachableError](err); !ok {
			t.Errorf("starting with an empty disk beside two voters: got %v, want an UnreachableError", err)
		}
	})
}

// A script's node must not take a stopped member's name. That would keep the member from restarting, and a Raft leader
// would conclude that the member had lost its disk and remove it as a voter.
func TestScriptAtItsJoinAddressAvoidsMembersName(t *testing.T) {
	for name, c := range map[string]struct {
		ledger   string
		isScript bool
		want     string
	}{
		"raft":             {node.RaftLedger, true, "script"},
		"raft at a prompt": {node.RaftLedger, false, "larry"},
		"crdt":             {node.Ledger, true, "script"},
		"crdt at a prompt": {node.Ledger, false, "larry"},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.addDisks(c.ledger, 0)
				gary := l.cluster("larry", "gary", "harry")[1]
				l.leave("larry")
				l.settled(10 * time.Second)
				n := l.newcomer(scriptPort)
				n.Kind = c.ledger
				n.IsDisklessScript = c.isScript
				n.Join = addrs(scriptPort, 1)
				n.Found = []string{gary.Addr()}
				n.IsLocal = func(string) bool { return true }
				n.Listen = func() (member.Transport, error) { return l.net.Host(simcluster.IP, scriptPort) }

				got, err := n.ChooseName(t.Context())

				if got != c.want || err != nil {
					t.Errorf("choosing a name while larry is down: got %q, %v; want %q", got, err, c.want)
				}
			})
		})
	}
}
