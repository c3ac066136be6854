package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/testkit"
)

// The nodes take turns to die or leave and then restart. The group must stay available, and each new process must
// receive every vehicle. The survivors must announce a new leader only if the old one stopped, and then exactly once.
func TestNodesRestartAgainAndAgain(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		all := []string{"gary", "harry", "larry"}
		for _, name := range all {
			g.start(name)
		}
		g.awaitQuorum()
		for round := range 4 {
			name := all[round%3]
			leader := g.nodes[name].Describe().Leader
			for _, n := range g.nodes {
				time.Sleep(time.Second)
				n.notices()
			}
			n, isLeaving := g.nodes[name], round%2 == 1
			if isLeaving {
				if _, hasSuccessor := n.HandOver(t.Context()); !hasSuccessor {
					t.Errorf("round %d: %s leaves, but the group keeps its vote", round, name)
				}
				g.stop(name, member.Left)
			} else {
				g.stop(name, member.Failed)
			}
			plate := fmt.Sprint("ON ", round)
			for _, n := range g.nodes {
				if _, err := n.Record(t.Context(), entry(plate)); err != nil && !errors.Is(err, lot.Present) {
					t.Errorf("round %d: %s answers %v", round, n.Self.Node, err)
				}
			}
			time.Sleep(time.Second)
			for _, n := range g.nodes {
				texts, leaders := n.notices()
				if want := map[bool]int{true: 1}[leader == name]; len(texts) > 0 || len(leaders) != want {
					t.Errorf("round %d: %s leaves, and %s led; %s announces %q and the leaders %q", round, name, leader, n.Self.Node, texts, leaders)
				}
			}
			late := g.start(name)
			r := late.Ledger
			if behind, err := r.PullChanges(t.Context(), "harry"); behind || err != nil {
				t.Errorf("round %d: the new process does not catch up: %v", round, err)
			}
			if _, isIn := late.Replica.Vehicle(lot.Plate(plate)); !isIn || late.Replica.Spaces().Taken != round+1 {
				t.Errorf("round %d: the new process has %+v", round, late.Replica.Spaces())
			}
			g.awaitQuorum()
			for _, n := range g.nodes {
				testkit.Await(g.t, fmt.Sprintf("group with all voters at %s after round %d", n.Self.Node, round), func() bool {
					s := n.Describe()
					return slices.Equal(s.Voters, all) && len(s.Learners) == 0 && s.IsVoter && s.Problem == ""
				})
			}
		}
	})
}

// A node that can't accept requests must tell the user why, and must recover once the cause is gone.
func TestEachProblem(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		larry := g.start("larry")
		check := func(when, awaited, problem string) {
			t.Helper()
			if got := larry.Awaited(); !strings.Contains(got, awaited) || (got == "") != (awaited == "") {
				t.Errorf("%s: larry waits for %q, want %q", when, got, awaited)
			}
			if got := larry.Describe().Problem; !strings.Contains(got, problem) || (got == "") != (problem == "") {
				t.Errorf("%s: the problem is %q, want %q", when, got, problem)
			}
			_, recordErr := larry.Record(t.Context(), entry(when))
			for i, err := range []error{larry.CheckQuorum(), larry.CatchUp(t.Context()), recordErr} {
				if (err == nil) != (problem == "") || err != nil && (!errors.Is(err, lot.Unreachable) || !strings.Contains(err.Error(), problem)) {
					t.Errorf("%s: request %d gets %v, want %q", when, i, err, problem)
				}
			}
			if (larry.HasQuorum()) != (problem == "") {
				t.Errorf("%s: larry has a quorum: %v", when, larry.HasQuorum())
			}
		}
		time.Sleep(time.Second)
		check("alone", "waiting for a second node", "this lot takes entries once 2 nodes run; start another: parking --sname gary --ledger raft")
		if s := larry.Layout(); s.Gates != 12 {
			t.Errorf("before the lot opens, it has %d gates", s.Gates)
		}
		g.start("gary")
		g.awaitQuorum()
		check("two nodes", "", "")
		g.start("harry")
		g.awaitQuorum()
		check("three nodes", "", "")
		for round := range 2 {
			for _, name := range []string{"gary", "harry"} {
				g.network.Cut(larry.host, g.nodes[name].host)
			}
			changes := larry.quorumChanges.Load()
			larry.notices()
			time.Sleep(5 * time.Second)
			check("cut off", "", "larry sees too few nodes, and changes nothing: 2 of 3 voters must agree")
			if texts, _ := larry.notices(); len(texts) != 1 || !strings.HasPrefix(texts[0], "larry sees too few nodes") || larry.quorumChanges.Load() == changes {
				t.Errorf("larry announces %q, and %d changes of the quorum", texts, larry.quorumChanges.Load()-changes)
			}
			for _, name := range []string{"gary", "harry"} {
				g.network.Heal(larry.host, g.nodes[name].host)
			}
			g.awaitQuorum()
			check(fmt.Sprint("healed ", round), "", "")
		}
		g.stop("gary", member.Left)
		g.stop("harry", member.Left)
		time.Sleep(5 * time.Second)
		check("two dead", "", "this lot has lost its majority: gary and harry exited, and 2 of 3 voters must agree; "+
			`type "save FILE" to keep larry's copy ("read --stale" shows it)`)

		// Every version of the live page splits this message at "; " and adds its own quotes around the two commands,
		// so the node must send them unquoted.
		const forPages = "must agree; type save FILE to keep larry's copy (read --stale shows it)"
		if got := larry.Group().Problem; strings.Contains(got, `"`) || !strings.Contains(got, forPages) {
			t.Errorf("live pages get the problem %q, want %q and no double quotes", got, forPages)
		}
	})
}

// Only the node that holds a gate's latest claim may record vehicles through it.
func TestVehiclesNeedClaimOfGate(t *testing.T) {
	withGroup(t, func(t *testing.T, _ *simnet.Network, nodes []*groupNode, _ func()) {
		pass := func(n *groupNode, g lot.GateID, plate string) error {
			_, err := n.Record(t.Context(), lot.Request{Gate: g, Movements: []lot.Movement{{Plate: lot.Plate(plate), Gate: g}}})
			return err
		}
		for i := range 6 {
			for g := lot.GateID(1); g <= 12; g++ {
				n := nodes[(i+int(g))%3]
				if err := n.CatchUp(t.Context()); err != nil {
					t.Fatal(err)
				}
				epoch := slices.MaxFunc(n.Layout().Claims[g], lot.Claim.Compare).Epoch
				claim := lot.GateClaim{Gate: g, Claim: lot.Claim{Host: n.Self, Epoch: epoch + 1, Reason: gates.ReasonMoved + "larry"}}
				if _, err := n.Record(t.Context(), lot.Request{Claims: []lot.GateClaim{claim}}); err != nil {
					t.Fatal(err)
				}
				for _, o := range nodes {
					if err := o.CatchUp(t.Context()); err != nil {
						t.Fatal(err)
					}
					if err := pass(o, g, fmt.Sprint(i, " ", g, o.Self.Node)); (err == nil) != (o == n) || err != nil && !errors.Is(err, lot.Unreachable) {
						t.Errorf("round %d: %s claims gate %d, and %s answers %v", i, n.Self.Node, g, o.Self.Node, err)
					}
				}
			}
		}
	})
}

// Load must handle more vehicles than fit in one batch, skip those that are already in the lot, and stop when cancelled.
func TestLoadManyVehicles(t *testing.T) {
	withGroup(t, func(t *testing.T, _ *simnet.Network, nodes []*groupNode, _ func()) {
		if _, err := nodes[0].Record(t.Context(), lot.Request{Settings: []lot.Setting{{Name: "spaces", Value: 10_000}}}); err != nil {
			t.Fatal(err)
		}
		since := time.UnixMilli(time.Now().UnixMilli())
		var vehicles []lot.Vehicle
		for i := range loadBatchSize + 2 {
			e := lot.Entry{Gate: lot.GateID(i%12 + 1), Node: "moe", Since: since.Add(-time.Duration(i) * time.Second)}
			vehicles = append(vehicles, lot.Vehicle{Plate: lot.Plate(fmt.Sprint(i)), Entry: e})
		}
		for i, c := range []struct{ count, want int }{{0, 0}, {3, 3}, {loadBatchSize + 1, loadBatchSize - 2}, {loadBatchSize + 2, 1}} {
			if n, err := nodes[i%3].Load(t.Context(), vehicles[:c.count]); n != c.want || err != nil {
				t.Errorf("load %d of %d vehicles adds %d, %v, want %d", i, c.count, n, err, c.want)
			}
		}
		for _, n := range nodes {
			if err := n.CatchUp(t.Context()); err != nil || n.Replica.Spaces().Taken != len(vehicles) {
				t.Errorf("%s has %+v, %v", n.Self.Node, n.Replica.Spaces(), err)
			}
			for _, want := range vehicles[:20] {
				if got, _ := n.Replica.Vehicle(want.Plate); got.Gate != want.Gate || got.Node != want.Node || !got.Since.Equal(want.Since) {
					t.Errorf("%s has the vehicle %+v, want %+v", n.Self.Node, got, want)
				}
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := nodes[0].Load(ctx, vehicles); !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled load ends with %v", err)
		}
	})
}

// Under Raft, only the log may change a replica. Given the changes in a gate's reply, Merge must therefore wait for the
// log to deliver them, and fail with lot.Unknown if it never does.
func TestMergeWaitsForLog(t *testing.T) {
	withGroup(t, func(t *testing.T, _ *simnet.Network, nodes []*groupNode, _ func()) {
		for i := range 5 {
			from, to := nodes[i%3], nodes[(i+1)%3]
			g := lot.GateID(i + 1)
			claim := lot.GateClaim{Gate: g, Claim: lot.Claim{Host: from.Self, Epoch: 2}}
			if _, err := from.Record(t.Context(), lot.Request{Claims: []lot.GateClaim{claim}}); err != nil {
				t.Fatal(err)
			}
			r, err := from.Record(t.Context(), lot.Request{Gate: g, Movements: []lot.Movement{{Plate: "A", Gate: g, Out: i%2 == 1}}})
			if err != nil {
				t.Fatal(err)
			}
			ms, err := crdt.Decode(r.Delta)
			if err != nil || len(ms) == 0 {
				t.Fatalf("the answer has %d changes, %v", len(ms), err)
			}
			if err := to.Merge(ms, replica.Delivery{Via: event.Answer}); err != nil || !to.Replica.WaitUntil(t.Context(), func(d *crdt.Document) bool { return d.Has(ms[0].Dot) }) {
				t.Errorf("the changes do not come: %v", err)
			}
			ms[0].Dot.Seq += 1000
			if err := to.Merge(ms, replica.Delivery{Via: event.Answer}); !errors.Is(err, lot.Unknown) {
				t.Errorf("changes that do not exist: %v", err)
			}
			reads := to.reads.Load()
			if err := to.CatchUp(t.Context()); err != nil || to.reads.Load() == reads {
				t.Errorf("the node does not announce a read: %v", err)
			}
		}
	})
}

// Two pairs of nodes that can't see each other bootstrap separate lots. When they meet, the younger lot must dissolve
// if no user has changed it. Otherwise its nodes must refuse requests and tell the user what to do.
func TestTwoLots(t *testing.T) {
	for _, isUsed := range []bool{false, true} {
		inGroup(t, func(t *testing.T, g *group) {
			sides := [2][]string{{"gary", "harry"}, {"larry", "moe"}}
			lists := [2]*memberList{{}, {}}
			for i, side := range sides {
				g.members = lists[i]
				for _, name := range side {
					g.start(name)
				}
				time.Sleep(10 * time.Millisecond) // so that the first group is the older one
			}
			for _, n := range g.nodes {
				testkit.Await(g.t, "quorum on each side", n.HasQuorum)
				if s := n.Describe(); len(s.Voters) != 2 || s.Problem != "" {
					t.Errorf("before the heal, %s describes the group as %+v", n.Self.Node, s)
				}
			}
			if _, err := g.nodes["gary"].Record(t.Context(), entry("OLDER")); err != nil {
				t.Error(err)
			}
			if isUsed {
				if _, err := g.nodes["moe"].Record(t.Context(), entry("YOUNGER")); err != nil {
					t.Error(err)
				}
			}
			for _, n := range g.nodes {
				n.notices()
			}
			for _, m := range append(lists[0].Members(), lists[1].Members()...) {
				lists[0].set(m)
				lists[1].set(m)
			}
			g.refresh()
			if !isUsed {
				testkit.Await(g.t, "common group", func() bool { return len(g.nodes["larry"].Describe().Voters) == 3 })
				g.awaitQuorum()
			}
			time.Sleep(3 * time.Second)
			for name, n := range g.nodes {
				isOlder, err := slices.Contains(sides[0], name), n.CatchUp(t.Context())
				want := fmt.Sprintf("there are two lots; gary keeps the older one; quit %s, and start it again to join that lot", name)
				what := fmt.Sprintf("after the lots met (younger lot used: %v)", isUsed)
				if isRefused := isUsed && !isOlder; isRefused {
					if err == nil || !strings.Contains(err.Error(), want) {
						t.Errorf("%s, CatchUp on %s returned %v, want an error containing %q", what, name, err, want)
					}
					if got := n.Awaited(); !strings.Contains(got, want) {
						t.Errorf("%s, Awaited on %s = %q, want it to contain %q", what, name, got, want)
					}
					if n.HasQuorum() {
						t.Errorf("%s, HasQuorum on %s = true, want false in the younger lot", what, name)
					}
				} else if err != nil {
					t.Errorf("%s, CatchUp on %s returned %v, want no error; Awaited = %q", what, name, err, n.Awaited())
				}
				if _, isIn := n.Replica.Vehicle("OLDER"); isIn == (isUsed && !isOlder) {
					t.Errorf("used: %v, %s has the vehicle of the older lot: %v", isUsed, name, isIn)
				}
				texts, _ := n.notices()
				isJoiner := slices.ContainsFunc(texts, func(s string) bool { return strings.HasSuffix(s, "so "+name+" joins the other") })
				if isJoiner != (!isUsed && !isOlder) {
					t.Errorf("used: %v, %s announces %q", isUsed, name, texts)
				}
			}
		})
	}
}

// A member that has never answered might already belong to a Raft group, so the other nodes must not bootstrap one
// until they know that it is dead. It is not enough for Serf to list it as failed.
func TestNoGroupBesideUnheardMember(t *testing.T) {
	for _, status := range []member.Status{member.Alive, member.Failed} {
		inGroup(t, func(t *testing.T, g *group) {
			g.members.set(member.Member{Name: "moe", Addr: "10.0.0.1:7009", Incarnation: 9, Status: status})
			moe, _ := g.network.Host("10.0.0.1", 7009)
			defer moe.Shutdown()
			moe.Freeze(true)
			nodes := []*groupNode{g.start("gary"), g.start("larry")}
			time.Sleep(10 * time.Second)
			for _, n := range nodes {
				isCutOff := strings.Contains(n.Awaited(), "is cut off from the lot, which moe may have")
				if n.HasQuorum() || isCutOff != (status == member.Failed) {
					t.Errorf("while moe is %s, %s awaits %q", status, n.Self.Node, n.Awaited())
				}
				n.View.MarkFailed(lot.Host{Node: "moe", Incarnation: 9}, "connection refused")
			}
			g.awaitQuorum()
		})
	}
}
