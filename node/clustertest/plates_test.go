package clustertest

import (
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/verdict"
)

const (
	recentPlate lot.Plate = "A\U0001FAEA" // an emoji from Unicode 17
	futurePlate lot.Plate = "A\U0004ABCD" // unassigned, so it stands for a character that only a later Go knows
)

func TestNewPlateMustBePrintable(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		larry := d.cluster("larry", "gary")[0]

		_, tracking := larry.TrackEntry(t.Context(), futurePlate, 1)
		entering := larry.Enter(t.Context(), 1, futurePlate)
		_, loading := larry.Load(t.Context(), []lot.Vehicle{{Plate: futurePlate, Gate: 1, Node: "harry", Since: time.Now()}}, 100, 4)
		mustEnter(t, larry, recentPlate)

		for call, err := range map[string]error{"TrackEntry": tracking, "Enter": entering, "Load": loading} {
			if lot.CodeOf(err) != lot.Usage {
				t.Errorf("%s with the plate %+q: got %v, want a usage error", call, futurePlate, err)
			}
		}
		wantVehicles(t, larry, 1)
	})
}

// A vehicle that entered at a node built with a later Go must replicate, survive a restart, satisfy the verdict and leave
// through another node's gate.
func TestPlateFromLaterGoIsKept(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		larry := d.cluster("larry", "gary")[0]
		entry := lot.Request{Movements: []lot.Movement{{Plate: futurePlate, Gate: 1}}}

		if _, err := larry.Ledger.Record(t.Context(), entry); err != nil { // bypasses the check on new plates
			t.Fatalf("recording the plate %+q: got %v, want no error", futurePlate, err)
		}
		d.settled(10 * time.Second)
		d.leave("gary")
		gary := d.start("gary")
		d.settled(10 * time.Second)

		wantVehicles(t, gary, 1)
		if r, err := gary.Verdict(t.Context()); err != nil || r.Outcome != verdict.Kept {
			t.Errorf("verdict: got %v, %v, want kept", r.Outcome, err)
		}
		if runs := larry.RunsHere(); !slices.Contains(runs, 1) {
			t.Fatalf("after gary's restart, larry runs gates %v, want gate 1 among them", runs)
		}
		if err := gary.Exit(t.Context(), 1, futurePlate); err != nil {
			t.Errorf("letting the plate %+q out: got %v, want no error", futurePlate, err)
		}
		wantVehicles(t, gary, 0)
	})
}
