package clustertest

import (
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/fault"
)

// A node that calls a remote gate must not emit an event for its own entry, even if gossip delivers the entry first,
// because the reply already reports it. Later changes to that plate must still emit events.
func TestNoEventForPendingGateCall(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry, gary, _ := l.start("larry"), l.start("gary"), l.start("harry")
		l.settled(5 * time.Second)
		// Delay larry's reply, so that the change reaches gary through harry first.
		l.inject(larry, "late", fault.Effect{Delay: 50 * time.Millisecond}, fault.Link{From: "larry", To: "gary"})
		news := gary.Subscribe()
		if err := gary.Enter(t.Context(), 1, "MINE"); err != nil {
			t.Fatal(err)
		}
		if route, _ := gary.Agent.Route(func([]byte) bool { return true }); route.From != "harry" {
			t.Fatalf("the change has not overtaken the answer: %+v", route)
		}
		if _, err := larry.TrackEntry(t.Context(), "THEIRS", 1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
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
