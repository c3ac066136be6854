package clustertest

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// A user calls a gate on another node, and the change arrives by gossip before the answer. The
// user's node does not announce the change, because the answer reports it. It announces later
// changes of the same plate.
func TestNoEventForPendingGateCall(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry, gary := l.start("larry"), l.start("gary")
		l.settled(5 * time.Second)
		news := gary.Subscribe()
		answered := gary.AwaitGateCall("MINE")
		for _, p := range []string{"MINE", "THEIRS"} {
			if _, err := larry.TrackEntry(t.Context(), lot.Plate(p), 1); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		answered()
		if _, err := larry.TrackExit(t.Context(), "MINE", 1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		var announced []string
		events, _ := news.Next(t.Context())
		for _, e := range events {
			switch e.Kind {
			case node.VehicleCame, node.VehicleLeft:
				announced = append(announced, string(e.Plate))
			}
		}
		if len(announced) != 2 || announced[0] != "THEIRS" || announced[1] != "MINE" {
			t.Errorf("announced changes: %q, want THEIRS and MINE", announced)
		}
	})
}
