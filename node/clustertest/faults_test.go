package clustertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
)

// inject applies e to links through a fault command at n, and fails the test unless the command reaches every node. The
// what argument labels the fault in the output of "faults".
func (l *lab) inject(n *testNode, what string, e fault.Effect, links ...fault.Link) {
	l.t.Helper()
	all := make(map[fault.Link]fault.Effect)
	for _, k := range links {
		all[k] = e
	}
	l.recordLoss(e)
	unreached, err := n.Inject(l.t.Context(), what, all)
	if err != nil || len(unreached) > 0 {
		l.t.Fatalf("%s: %v, unreached %v", what, err, unreached)
	}
}

// healLinks runs "heal" at n and returns the healed links, as in "[larry>gary]". It fails the test if any node is
// unreached or stays disconnected.
func (l *lab) healLinks(n *testNode, which node.Selection) string {
	l.t.Helper()
	healed, unreached, apart, err := n.Heal(l.t.Context(), which)
	if err != nil || len(unreached)+len(apart) > 0 {
		l.t.Fatalf("%v, unreached %v, apart %v", err, unreached, apart)
	}
	return fmt.Sprint(healed)
}

// activeFaults returns the faults that n lists, as "WHAT on NODES".
func (l *lab) activeFaults(n *testNode) (all []string) {
	l.t.Helper()
	faults, err := n.Faults(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	for _, f := range faults {
		all = append(all, fmt.Sprintf("%s on %s", f.What, strings.Join(f.On, " ")))
	}
	return all
}

func (l *lab) wantActiveFaults(n *testNode, want ...string) {
	l.t.Helper()
	if got := l.activeFaults(n); !slices.Equal(got, want) {
		l.t.Errorf("in force are %q, want %q", got, want)
	}
}

// reasons returns n's events of kind k as "REASON NODE". For a fault, NODE is where the command was typed.
func (n *testNode) reasons(k node.Kind) (all []string) {
	for _, e := range n.received(k) {
		all = append(all, strings.TrimSpace(e.Reason+" "+e.Node))
	}
	return all
}

// Every node must notice a partition, and both sides must keep accepting writes. Running "heal" must promptly reunite
// them, even from the side that didn't run "partition".
func TestPartitionAndHeal(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		larry, gary, harry := all[0], all[1], all[2]
		for _, n := range all {
			n.clearEvents()
		}
		if unreached, err := gary.Partition(t.Context(), [][]string{{"larry"}}, "partition larry"); err != nil || len(unreached) > 0 {
			t.Fatal(err, unreached)
		}
		took := l.eventually(8*time.Second, "both sides to notice", func() bool {
			return larry.countAlive() == 1 && gary.countAlive() == 2 && harry.countAlive() == 2
		})
		t.Logf("noticed after %v", took)
		l.wantActiveFaults(larry, "partition larry on gary harry larry")
		for _, n := range all {
			want := []string{"partition larry gary"}
			if n == gary {
				want = nil // gary issued the command, so it needs no event
			}
			if got := n.reasons(node.FaultInjected); !slices.Equal(got, want) {
				t.Errorf("%s announced the faults %q, want %q", n.Name(), got, want)
			}
			lost := 1
			if n == larry {
				lost = 2
			}
			if got := n.received(node.NodeFailed); len(got) != lost {
				t.Errorf("%s announced the failures %+v, want %d", n.Name(), got, lost)
			}
		}
		larry.track(t, false, "SAME", "LARRYS")
		harry.track(t, false, "SAME", "HARRYS")
		if gary.has("LARRYS") || larry.has("HARRYS") {
			t.Error("entries passed the partition")
		}
		begin := time.Now()
		if healed := l.healLinks(larry, node.Selection{All: true}); healed != "[gary>larry harry>larry larry>gary larry>harry]" {
			t.Errorf("healed %s", healed)
		}
		t.Logf("the heal took %v", time.Since(begin))
		t.Logf("settled %v later", l.settled(2*time.Second))
		if v, in := gary.Vehicle("SAME"); !in || len(v.Conflicts) != 1 {
			t.Errorf("gary has %+v for the plate that came in on both sides", v)
		}
		for _, n := range []*testNode{gary, harry} {
			if got := n.reasons(node.FaultHealed); !slices.Equal(got, []string{"partition larry larry"}) {
				t.Errorf("%s announced the heals %q", n.Name(), got)
			}
		}
		l.wantActiveFaults(harry)
		time.Sleep(10 * time.Second)
		l.settled(0)
	})
}

// A one-way cut between two nodes must not cause failures or lose changes while a third node can reach both.
func TestOneWayCutAmongThreeNodes(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		l.inject(all[2], "link larry>gary cut", fault.Effect{Cut: true}, fault.Link{From: "larry", To: "gary"})
		l.wantActiveFaults(all[0], "link larry>gary cut on gary larry")
		for _, n := range all {
			n.clearEvents()
		}
		for i := range 30 {
			all[i%2].track(t, false, plate(i))
			time.Sleep(time.Second)
		}
		l.eventually(5*time.Second, "equal digests", l.converged)
		for _, n := range all {
			if got := n.received(node.NodeFailed); len(got) > 0 {
				t.Errorf("%s announced failures: %+v", n.Name(), got)
			}
		}
		l.healLinks(all[0], node.Selection{All: true})
		l.settled(3 * time.Second)
	})
}

// With no third node to relay, a one-way cut must make both nodes mark each other as failed until it heals.
func TestOneWayCutBetweenTwoNodes(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary")
		l.inject(all[0], "link larry>gary cut", fault.Effect{Cut: true}, fault.Link{From: "larry", To: "gary"})
		took := l.eventually(10*time.Second, "both to be alone", func() bool { return all[0].countAlive() == 1 && all[1].countAlive() == 1 })
		t.Logf("noticed after %v", took)
		time.Sleep(30 * time.Second)
		if all[0].countAlive() != 1 || all[1].countAlive() != 1 {
			t.Error("the nodes list each other as alive again")
		}
		l.healLinks(all[1], node.Selection{All: true})
		l.settled(3 * time.Second)
	})
}

// DropPushes must keep larry's pushes from reaching gary, even through harry. Instead gary must pull the changes,
// without marking any node as failed.
func TestLostPushes(t *testing.T) {
	for _, push := range []node.Push{node.Gossip, node.Fanout} {
		t.Run(string(push), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.configure = func(c *node.Config) { c.Push = push }
				all := l.cluster("larry", "gary", "harry")
				l.inject(all[2], "lost", fault.Effect{DropPushes: true}, fault.Link{From: "larry", To: "gary"})
				all[0].track(t, false, "ABC")
				l.settled(10 * time.Second)
				wantWhy(t, all[1], "ABC", "enter larry pull live")
				wantWhy(t, all[2], "ABC", "enter larry event live")
				if failed := all[1].received(node.NodeFailed); len(failed) > 0 {
					t.Errorf("gary sees failed members: %v", failed)
				}
				l.healLinks(all[0], node.Selection{All: true})
				// Under Fanout, the first push after a failed one makes gary pull, so check the second.
				all[0].track(t, false, "DEF")
				l.settled(10 * time.Second)
				all[0].track(t, false, "GHI")
				l.settled(10 * time.Second)
				wantWhy(t, all[1], "GHI", "enter larry event live")
			})
		})
	}
}

func TestHealSelectedLinks(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		larry, gary := all[0], all[1]
		there, back := fault.Link{From: "larry", To: "gary"}, fault.Link{From: "gary", To: "larry"}
		l.inject(larry, "late", fault.Effect{Delay: 20 * time.Millisecond}, there, back)
		l.inject(gary, "lossy", fault.Effect{Drop: 0.2}, there)
		l.inject(gary, "other", fault.Effect{Dup: 0.5}, fault.Link{From: "gary", To: "harry"})
		l.wantActiveFaults(larry, "late on gary larry", "lossy on gary larry", "other on gary harry")
		if got := l.healLinks(larry, node.Selection{Links: []fault.Link{there}}); got != "[larry>gary]" {
			t.Errorf("healed %s", got)
		}
		l.wantActiveFaults(larry, "late, now only gary>larry on gary larry", "other on gary harry")
		if got, want := gary.reasons(node.FaultHealed), []string{"larry>gary of late larry", "lossy larry"}; !slices.Equal(got, want) {
			t.Errorf("gary announced the heals %q, want %q", got, want)
		}
		if got := l.healLinks(larry, node.Selection{Links: []fault.Link{there}}); got != "[]" {
			t.Errorf("the second heal healed %s", got)
		}
		if got := l.healLinks(larry, node.Selection{Nodes: []string{"harry"}}); got != "[gary>harry]" {
			t.Errorf("healed %s", got)
		}
		l.wantActiveFaults(larry, "late, now only gary>larry on gary larry")
		l.healLinks(gary, node.Selection{All: true})
		l.wantActiveFaults(larry)
	})
}

// Fault commands must report the nodes they couldn't reach. If any node refuses a fault, it must not take effect anywhere.
func TestOrdersReportUnreachedNodes(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		larry, gary, harry := all[0], all[1], all[2]
		moe := l.start("moe", func(c *node.Config) { c.NoFaults = true })
		l.settled(3 * time.Second)
		_, err := gary.Partition(t.Context(), [][]string{{"larry"}}, "void")
		if lot.CodeOf(err) != lot.Refused || err.Error() != "moe was started with --no-faults" {
			t.Errorf("a partition that moe refuses: %v", err)
		}
		l.wantActiveFaults(larry)
		l.wantActiveFaults(moe)
		l.leave("moe")
		l.settled(3 * time.Second)

		l.cut([]string{"larry"}, []string{"gary", "harry"})
		unreached, err := gary.Partition(t.Context(), [][]string{{"harry"}}, "isolate harry")
		if err != nil || !slices.Equal(unreached, []string{"larry"}) {
			t.Errorf("larry cannot be reached: %v, unreached %v", err, unreached)
		}
		l.wantActiveFaults(gary, "isolate harry on gary harry")
		l.heal([]string{"larry"}, []string{"gary", "harry"})
		l.healLinks(harry, node.Selection{All: true})
		l.settled(5 * time.Second)

		if _, err := gary.Partition(t.Context(), [][]string{{"larry"}}, "isolate larry"); err != nil {
			t.Fatal(err)
		}
		l.cut([]string{"larry"}, []string{"gary", "harry"})
		_, unreached, _, err = gary.Heal(t.Context(), node.Selection{All: true})
		if err != nil || !slices.Equal(unreached, []string{"larry"}) {
			t.Errorf("a heal that does not reach larry: %v, unreached %v", err, unreached)
		}
		l.wantActiveFaults(larry, "isolate larry on larry")
		l.heal([]string{"larry"}, []string{"gary", "harry"})
		l.eventually(3*time.Second, "larry to learn of the heal", func() bool { return len(larry.InForce()) == 0 })
		l.settled(5 * time.Second)
	})
}

func TestTooManyFaults(t *testing.T) {
	needsLongWithoutRace(t, "injects 256 faults one by one; TestManyFaults of node/lab/fault fills a table at once")
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary")
		k := fault.Link{From: "larry", To: "gary"}
		for i := range fault.MaxFaults {
			l.inject(all[i%2], fmt.Sprint(i), fault.Effect{Dup: 0.01}, k)
		}
		_, err := all[0].Inject(t.Context(), "more", map[fault.Link]fault.Effect{k: {Cut: true}})
		if lot.CodeOf(err) != lot.Refused || err.Error() != "larry has 256 faults in force; heal some first" {
			t.Errorf("one more: %v", err)
		}
		if n := len(l.activeFaults(all[1])); n != fault.MaxFaults {
			t.Errorf("%d faults are in force", n)
		}
		l.healLinks(all[0], node.Selection{All: true})
		l.wantActiveFaults(all[1])
	})
}

// A skewed clock must affect timestamps but not causality. An exit must remove an entry that its node has seen, even if
// the exit has the earlier timestamp.
func TestWrongClocks(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary")
		larry, gary := all[0], all[1]
		l.must(gary.SetClock(t.Context(), "larry", 5*time.Minute, "clock"), gary.SetClock(t.Context(), "gary", -time.Hour, "clock"))
		at := time.Now()
		larry.track(t, false, "AHEAD")
		if v, _ := larry.Vehicle("AHEAD"); v.Since.Sub(at).Round(time.Second) != 5*time.Minute {
			t.Errorf("larry's clock is off by 5m, but its entry by %v", v.Since.Sub(at))
		}
		l.eventually(2*time.Second, "equal digests", l.converged)
		gary.track(t, true, "AHEAD") // timestamped 1h5m before the entry
		l.eventually(2*time.Second, "equal digests", l.converged)
		if larry.has("AHEAD") {
			t.Error("the exit has not removed the entry")
		}
		for _, d := range []time.Duration{366 * 24 * time.Hour, -366 * 24 * time.Hour} {
			if err := larry.SetClock(t.Context(), "gary", d, "clock"); lot.CodeOf(err) != lot.Range {
				t.Errorf("a clock that is off by %v: %v", d, err)
			}
		}
		if err := larry.SetClock(t.Context(), "moe", time.Hour, "clock"); lot.CodeOf(err) != lot.Unreachable {
			t.Errorf("an unknown node: %v", err)
		}
		l.cut([]string{"larry"}, []string{"gary"})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := larry.SetClock(ctx, "gary", time.Hour, "clock"); lot.CodeOf(err) != lot.Unreachable || !strings.HasPrefix(err.Error(), "gary does not answer") {
			t.Errorf("a node that cannot be reached: %v", err)
		}
	})
}
