package fault_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"connectrpc.com/connect"

	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/member"
)

// oldHandlers returns RPC handlers that emulate releases up to 0.2.0, which store the faults they receive but don't
// pass them on.
func (n *node) oldHandlers() map[string]http.Handler {
	all := make(map[string]http.Handler)
	handleOld(n, all, wireconnect.PeerInjectProcedure, func(r *wire.InjectRequest) *wire.InjectReply {
		n.oldFaults = append(slices.DeleteFunc(n.oldFaults, func(f *wire.Fault) bool { return f.GetId() == r.GetFault().GetId() }), r.GetFault())
		return &wire.InjectReply{}
	})
	handleOld(n, all, wireconnect.PeerHealProcedure, func(r *wire.HealRequest) *wire.HealReply {
		n.oldFaults = slices.DeleteFunc(n.oldFaults, func(f *wire.Fault) bool { return r.GetAll() || f.GetId() == r.GetId() })
		return &wire.HealReply{}
	})
	handleOld(n, all, wireconnect.PeerFaultsProcedure, func(*wire.FaultsRequest) *wire.FaultsReply {
		return &wire.FaultsReply{Faults: slices.Clone(n.oldFaults), Sees: []string{"larry", "gary"}}
	})
	return all
}

func handleOld[Request, Reply any](n *node, to map[string]http.Handler, path string, answer func(*Request) *Reply) {
	to[path] = connect.NewUnaryHandler(path, func(_ context.Context, r *connect.Request[Request]) (w *connect.Response[Reply], _ error) {
		n.lab.set(func() { w = connect.NewResponse(answer(r.Msg)) })
		return w, nil
	})
}

// A node running an old release must be sent the faults and heals that it missed. Its own heals must spread even if
// they reach only one node. Since it doesn't support --keep, its peers must refuse that flag.
func TestNodeOfRelease(t *testing.T) {
	inLab(t, "larry gary old", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary, old := nodes[0], nodes[1], nodes[2]
		count := func() (n int) {
			l.set(func() { n = len(old.oldFaults) })
			return n
		}
		missing := func(command func()) {
			old.host.Freeze(true)
			command()
			old.host.Freeze(false)
			l.sleep(3 * time.Second)
		}
		isolate := func() {
			_, err := larry.Partition(t.Context(), [][]string{{"old"}}, "isolate old")
			l.wantNoError(err)
		}
		_, err := larry.Partition(fault.WithKeep(t.Context()), [][]string{{"gary"}}, "isolate gary --keep")
		l.wantRefusal(err, "old runs an older version of parking, which cannot keep a fault")
		l.want("after the refusal", larry.inForce(), "")

		missing(isolate)
		l.want("a missed fault arrives", count(), 1)
		l.want("in force", gary.inForce(), "isolate old on gary larry old")
		missing(func() { larry.Heal(t.Context(), fault.Selection{All: true}) })
		l.want("faults after a missed heal", count(), 0)

		isolate()
		l.set(func() { old.oldFaults = nil })
		direct := old.direct.Link(cluster.Member{Member: member.Member{Name: "gary", Addr: gary.host.Addr()}})
		defer direct.Close()
		_, err = direct.Heal(t.Context(), connect.NewRequest(&wire.HealRequest{All: true}))
		l.wantNoError(err)
		l.sleep(time.Minute)
		l.want("faults after the heal of a release", len(larry.InForce())+len(gary.InForce())+count(), 0)
	})
}

// An idle cluster must make no Faults RPCs, either before a fault or after the heal. The RPCs for "isolate" and "heal"
// must be linear in the number of nodes: three and two per peer, respectively.
func TestCallsAboutFaults(t *testing.T) {
	inLab(t, "a b c d e f g h i j", func(t *testing.T, l *lab, nodes []*node) {
		calls := func(during func()) (count int) {
			l.set(func() { l.exchanges = 0 })
			during()
			l.sleep(10 * time.Second)
			l.set(func() { count = l.exchanges })
			return count
		}
		idle := func() {
			l.change(func() {})
			l.sleep(time.Hour)
		}
		l.want("calls without faults", calls(idle), 0)
		l.want("calls of isolate", calls(func() { nodes[0].Partition(t.Context(), [][]string{{"a"}}, "isolate a") }), 3*9)
		l.want("calls of heal", calls(func() { nodes[1].Heal(t.Context(), fault.Selection{All: true}) }), 2*9)
		l.want("calls after the heal", calls(idle), 0)
	})
}

// A --no-faults node can't refuse a fault while it is unreachable. Once it responds again, the other nodes must
// withdraw the fault.
func TestMissedFaultIsRefused(t *testing.T) {
	inLab(t, "larry gary harry!", func(t *testing.T, l *lab, nodes []*node) {
		nodes[2].host.Freeze(true)
		unreached, err := nodes[0].Partition(t.Context(), [][]string{{"larry"}}, "isolate larry")
		l.wantNoError(err)
		l.want("unreached", unreached, "[harry]")
		nodes[2].host.Freeze(false)
		l.sleep(3 * time.Second)
		l.want("faults", len(nodes[0].InForce())+len(nodes[1].InForce()), 0)
	})
}

// If gary misses a heal and larry then drops gary from its member list, gary must still learn of the heal, and must not
// bring the fault back.
func TestForgottenNodeLearnsOfHeal(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		larry, gary := nodes[0], nodes[1]
		_, err := larry.Partition(t.Context(), [][]string{{"gary"}}, "isolate gary")
		l.wantNoError(err)
		l.network.Cut(larry.host, gary.host)
		larry.Heal(t.Context(), fault.Selection{All: true})
		l.change(func() { larry.forgotten = gary })
		l.sleep(time.Minute)
		l.network.Heal(larry.host, gary.host)
		l.sleep(time.Minute)
		l.want("faults", len(larry.InForce())+len(gary.InForce()), 0)
	})
}

// A member that appears after a heal must be sent the healed fault's tombstone without asking for it.
func TestNewMemberGetsTombstones(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		nodes[0].Partition(t.Context(), [][]string{{"gary"}}, "isolate gary")
		nodes[0].Heal(t.Context(), fault.Selection{All: true})
		l.sleep(time.Minute)
		l.restart(nodes[1])
		l.want("records", len(l.nodes[1].records()), 1)
	})
}

// Serf may briefly list a new process as left. Once Serf corrects that, a --keep fault must mark the process as
// running, because a starting node waits only for endpoints marked that way.
func TestProcessRefutesItsLeave(t *testing.T) {
	inLab(t, "larry gary", func(t *testing.T, l *lab, nodes []*node) {
		nodes[0].Partition(fault.WithKeep(t.Context()), [][]string{{"gary"}}, "isolate gary --keep")
		l.change(func() { nodes[1].status = member.Left })
		l.change(func() { nodes[1].status = member.Alive })
		l.sleep(3 * time.Second)
		for _, e := range nodes[0].records()[0].GetEnds() {
			l.want(e.GetNode(), e.GetLife(), wire.KnownFaults_End_RUNNING)
		}
	})
}

// records fetches n's fault records over RPC. The request is empty, like one from release 0.2.0.
func (n *node) records() []*wire.KnownFaults_Record {
	link := n.direct.Link(cluster.Member{Member: member.Member{Name: n.name, Addr: n.host.Addr()}})
	defer link.Close()
	reply, err := link.Faults(n.lab.t.Context(), connect.NewRequest(&wire.FaultsRequest{}))
	if err != nil {
		n.lab.t.Fatal(err)
	}
	return reply.Msg.GetKnown().GetRecords()
}

// Mend must resume a stopped node only if the selection includes it. Here harry is stopped from outside, not by a
// "pause" command.
func TestMendResumesOnlySelected(t *testing.T) {
	inLab(t, "larry gary harry", func(t *testing.T, l *lab, nodes []*node) {
		for _, c := range []struct {
			which   fault.Selection
			resumed string
		}{
			{fault.Selection{Nodes: []string{"gary"}}, "[]"},
			{fault.Selection{Nodes: []string{"harry"}}, "[harry]"},
			{fault.Selection{All: true}, "[harry]"},
		} {
			nodes[2].host.Freeze(true)
			resumed, _, err := nodes[0].Mend(t.Context(), c.which)
			l.wantNoError(err)
			l.want(fmt.Sprint("resumed by ", c.which), resumed, c.resumed)
		}
	})
}

func TestHealIsRecordedAsTyped(t *testing.T) {
	inLab(t, "a b c", func(t *testing.T, l *lab, nodes []*node) {
		typed := ""
		event.On[news.FaultTyped](nodes[0].bus).Attach(func(e news.FaultTyped) { typed = e.Command })
		nodes[0].Heal(t.Context(), fault.Selection{Links: []fault.Link{{From: "a", To: "b"}, {From: "b", To: "a"}, {From: "a", To: "c"}}})
		l.want("the command", typed, "heal a<>b a>c")
	})
}
