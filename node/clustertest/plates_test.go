package clustertest

import (
	"testing"
	"time"

	"parking/lot"
)

// Emoji from Unicode 15 and 16. Releases that were built with Go 1.26 know only the first.
const (
	sharedPlate lot.Plate = "A\U0001FAE8"
	newerPlate  lot.Plate = "A\U0001FAE9"
)

// An earlier release drops a change if it doesn't know a character of the plate, so such a plate must not get in.
func TestPlateFromNewerUnicodeIsRefused(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		larry := d.cluster("larry", "gary")[0]

		_, tracking := larry.TrackEntry(t.Context(), newerPlate, 1)
		entering := larry.Enter(t.Context(), 1, newerPlate)
		exiting := larry.Exit(t.Context(), 1, newerPlate)

		for call, err := range map[string]error{"TrackEntry": tracking, "Enter": entering, "Exit": exiting} {
			if lot.CodeOf(err) != lot.Usage {
				t.Errorf("%s with the plate %+q: got %v, want a usage error", call, newerPlate, err)
			}
		}
		mustEnter(t, larry, sharedPlate)
		wantVehicles(t, larry, 1)
	})
}

// An earlier release that was built with Go 1.27 accepted newer characters. Its vehicles must still load, replicate and leave.
func TestStoredPlateFromNewerUnicodeCanLeave(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, _ string) {
		nodes := d.cluster("larry", "gary")
		larry, gary := nodes[0], nodes[1]
		saved := lot.Vehicle{Plate: newerPlate, Gate: 1, Node: "harry", Since: time.Now()}

		if _, err := larry.Load(t.Context(), []lot.Vehicle{saved}, 100, 4); err != nil {
			t.Fatalf("loading the plate %+q: got %v, want no error", newerPlate, err)
		}
		d.settled(10 * time.Second)
		wantVehicles(t, gary, 1)

		if err := gary.Exit(t.Context(), 1, newerPlate); err != nil {
			t.Errorf("letting the plate %+q out: got %v, want no error", newerPlate, err)
		}
		wantVehicles(t, gary, 0)
	})
}
