package clustertest

import (
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// The other nodes take over larry's gates during a partition, because larry appears to have failed. After the heal they
// list larry as alive, so no event may then give "larry failed" as the reason for the move.
func TestGatesTakenOverDuringPartition(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		larry, gary, harry := all[0], all[1], all[2]
		l.isolate(larry)
		for _, n := range all {
			n.clearEvents()
		}
		l.healAll(larry)
		l.settled(5 * time.Second)
		time.Sleep(time.Second)
		taken := 0
		for _, e := range larry.received(node.GatesRun) {
			if e.Reason == "larry failed" {
				t.Errorf("larry reports its own failure: %+v", e)
			}
			if e.Yours && e.From == "larry" {
				taken += len(e.Gates)
			}
		}
		if taken != 4 {
			t.Errorf("larry reports %d gates taken over, want 4: %+v", taken, larry.received(node.GatesRun))
		}
		for _, n := range []*testNode{gary, harry} {
			for _, e := range n.received(node.GatesRun) {
				if e.Reason == "larry failed" || e.Yours {
					t.Errorf("%s lists larry as alive, but reports: %+v", n.Name(), e)
				}
			}
		}
	})
}

// After a real crash, events must give "larry failed" as the reason for moving the gates.
func TestGatesTakenOverAfterCrash(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		all[2].clearEvents()
		l.crash("larry")
		l.settled(5 * time.Second)
		time.Sleep(time.Second)

		var moved []lot.GateID
		for _, e := range all[2].received(node.GatesRun) {
			moved = append(moved, e.Gates...)
			if e.From != "" || e.Reason != "larry failed" {
				t.Errorf("after larry crashed, harry reports %+v, want the reason \"larry failed\" and no previous owner", e)
			}
		}
		if slices.Sort(moved); !slices.Equal(moved, []lot.GateID{1, 2, 3, 4}) {
			t.Errorf("after larry crashed, harry reports that the gates %v moved, want each of the four once", moved)
		}
	})
}
