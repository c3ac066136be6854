package clustertest

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

func TestHealReachesAllSides(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary", "harry")
		larry := l.get("larry")
		unreached, err := larry.Partition(t.Context(), [][]string{{"larry"}, {"gary"}}, "partition larry | gary")
		if err != nil || len(unreached) > 0 {
			t.Fatal(unreached, err)
		}
		l.eventually(20*time.Second, "each to be alone", func() bool { return l.allListAlive(1) })
		for _, n := range l.living() {
			if faults, err := n.Faults(t.Context()); err != nil || len(faults) == 0 {
				t.Fatalf("%s has no fault: %v", n.Name(), err)
			}
		}
		for i, n := range l.living() {
			if _, err := n.TrackEntry(t.Context(), plate(i), 1); err != nil {
				t.Fatal(err)
			}
		}
		healed, unreached, apart, err := larry.Heal(t.Context(), node.Selection{All: true})
		if err != nil || len(unreached) > 0 || len(apart) > 0 || len(healed) != 6 {
			t.Errorf("healed %v, unreached %v, apart %v: %v", healed, unreached, apart, err)
		}
		for _, n := range l.living() {
			if faults, err := n.Faults(t.Context()); err != nil || len(faults) != 0 {
				t.Errorf("%s still has %v, %v", n.Name(), faults, err)
			}
		}
		l.settled(5 * time.Second)
	})
}

// Under the CRDT ledger, TrackEntry must succeed even if the lot is full, and report how far over capacity it is.
func TestEntryIntoFullLotStays(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary")
		larry := l.get("larry")
		if err := larry.SetSpaces(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		for i, p := range []lot.Plate{"ONE", "TWO"} {
			after, err := larry.TrackEntry(t.Context(), p, 1)
			if err != nil {
				t.Errorf("tracking the entry of %s into a lot with one space: got %v, want no error", p, err)
				continue
			}
			if after.Taken != i+1 {
				t.Errorf("after the entry of %s, Taken = %d, want %d", p, after.Taken, i+1)
			}
			if after.Over() != i {
				t.Errorf("after the entry of %s into a lot with one space, Over() = %d, want %d", p, after.Over(), i)
			}
		}
		l.settled(time.Second)
		for _, n := range l.living() {
			if !n.has("ONE") || !n.has("TWO") {
				t.Errorf("%s lacks an entry that was acknowledged", n.Name())
			}
		}
	})
}
