package clustertest

import (
	"fmt"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/verdict"
)

// loadCars uses "load" to park count vehicles, starting with plate(0), and sets the capacity to match.
func (l *lab) loadCars(n *testNode, count int) {
	l.t.Helper()
	var all []lot.Vehicle
	for i := range count {
		all = append(all, lot.Vehicle{Plate: plate(i), Entry: lot.Entry{Gate: 1, Node: "moe", Since: time.Now().Add(-time.Hour)}})
	}
	_, err := n.Load(l.t.Context(), all, count, 4)
	l.must(err)
}

// The verdict must account for vehicles that "load" adds, that leave, and that are then loaded again. Their first
// entries have been dropped from the log, so the verdict can identify them only by their recorded exits.
func TestVerdictAfterLoad(t *testing.T) {
	const cars = 30
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		for _, how := range []string{"short log", "restart"} {
			t.Run(ledger+", "+how, labTest(func(t *testing.T, l *lab) {
				if how == "short log" {
					l.configure = func(c *node.Config) { c.Tuning.LogSize = 8 }
				}
				d := l.addDisks(ledger, 1) // tiny segments force snapshots
				d.startAll("larry", "gary")
				for range 2 {
					l.loadCars(l.get("larry"), cars)
					l.settled(5 * time.Second)
					if how == "restart" {
						d.endAll(d.kill, "larry", "gary")
						d.startAll("larry", "gary")
					}
					gary := l.get("gary")
					gary.enterVehicle(t, plate(0), "already in the lot")
					if err := gary.Enter(t.Context(), 1, "LATE"); lot.CodeOf(err) != lot.Full {
						t.Fatalf("a gate of the full lot answers %v", err)
					}
					for _, i := range []int{0, cars - 1} {
						_, err := gary.TrackExit(t.Context(), plate(i), 1)
						l.must(err)
					}
					l.settled(5 * time.Second)
				}
				l.wantVerdict(l.verdict(d.startAll("harry")[0]), verdict.Kept, map[string]string{
					"lost": fmt.Sprintf("and %d changes by load", cars+2), "gates": "",
					"capacity": fmt.Sprintf("kept at most %d of %d spaces taken", cars, cars),
				})
			}))
		}
	}
}

// The verdict must count vehicles added by "load", even on a node that hasn't received them because of a partition.
func TestVerdictOnLoadBehindPartition(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary")
		_, err := all[0].Partition(t.Context(), [][]string{{"larry"}, {"gary"}}, "partition larry | gary")
		l.must(err)
		l.loadCars(all[0], 3)
		l.wantVerdict(l.verdict(all[1]), verdict.Kept, map[string]string{
			"converged": "no", "lost": "none the nodes have 3 changes by load", "capacity": "at most 3 of 3", "gates": "",
		})
	})
}

// Nodes have no record of a partition that wasn't injected as a fault. The verdict therefore can't explain why gates
// ran on two nodes, and must be inconclusive.
func TestVerdictAfterPulledCable(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary")
		l.cut([]string{"larry"}, []string{"gary"})
		time.Sleep(30 * time.Second)
		l.heal([]string{"larry"}, []string{"gary"})
		l.settled(time.Minute)
		l.wantVerdict(l.verdict(all[0]), verdict.Inconclusive, map[string]string{"gates": "split gates 1-4 ran on two nodes*did not see"})
	})
}

// No gate runs while Raft has no quorum, and the verdict must not report that as broken. Once the quorum is back, it
// must report stopped gates as broken again.
func TestVerdictAfterTimeWithoutMajority(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary")
		l.cut([]string{"larry"}, []string{"gary"})
		time.Sleep(30 * time.Second)
		l.heal([]string{"larry"}, []string{"gary"})
		l.settled(time.Minute)
		l.wantVerdict(l.verdict(all[0]), verdict.Inconclusive, map[string]string{"gates": "gap gates 1-4 ran on no node*cannot judge"})
		time.Sleep(time.Minute)
		for _, n := range all { // simulate a bug: stop the gates although there is a quorum
			n.Controller.Hold()
			defer n.Controller.Release()
			for _, g := range n.RunsHere() {
				n.Controller.Stop(g)
			}
		}
		l.wantVerdict(l.verdict(all[0]), verdict.Broken, map[string]string{"gates": "runs on no node, although no fault is active"})
	})
}
