package clustertest

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/lot"
)

// largeLot returns enough vehicles for a snapshot to exceed the 4 MB message limit.
func largeLot() []lot.Vehicle {
	all := make([]lot.Vehicle, 85_000)
	for i := range all {
		plate := strings.Repeat("𠮷", 11) + fmt.Sprintf("%05d", i) // 49 bytes each, to inflate the snapshot
		all[i] = lot.Vehicle{Plate: lot.Plate(plate), Entry: lot.Entry{Gate: 1, Node: "larry", Since: time.Now()}}
	}
	return all
}

// A parking lot too large for one message must survive a rolling restart. The log has been compacted, so each node
// needs a snapshot.
func TestLargeLotSurvivesRollingRestart(t *testing.T) {
	needsLongWithoutRace(t, "a lot with 85,000 vehicles")
	inRaftLab(t, func(t *testing.T, l *lab) {
		names := []string{"larry", "gary", "harry"}
		nodes, all := l.cluster(names...), largeLot()
		r, err := nodes[0].Load(t.Context(), all, len(all)+len(names), 4)
		if err != nil {
			t.Fatalf("loading %d vehicles: got %v after %d were loaded, want no error", len(all), err, r.Loaded)
		}
		if r.Loaded != len(all) {
			t.Fatalf("Load returned %+v, want all %d vehicles loaded", r, len(all))
		}

		var users sync.WaitGroup
		for i, n := range nodes {
			users.Go(func() {
				for range 3500 { // enough writes in total to force log compaction
					n.enterVehicle(t, plate(i), "")
					if _, err := n.TrackExit(t.Context(), plate(i), 1); err != nil {
						t.Error(err)
					}
				}
			})
		}
		users.Wait()
		for _, name := range names {
			l.leave(name)
			n := l.start(name)
			if err := n.CatchUp(t.Context()); err != nil || n.Spaces().Taken != len(all) {
				t.Fatalf("%s has %v, %v", name, n.Spaces(), err)
			}
		}
	})
}

// A Load on a follower must complete even if the leader crashes halfway through.
func TestLoadSurvivesDeathOfLeader(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		nodes, all := l.cluster("larry", "gary", "harry"), largeLot()[:10_000]
		loader, leader := nodes[0], nodes[0].Status().Group.Leader
		if leader == loader.Name() {
			loader = nodes[1]
		}
		var death sync.WaitGroup
		death.Go(func() {
			for changed := loader.Changed(); loader.Spaces().Taken < len(all)/2; changed = loader.Changed() {
				<-changed
			}
			l.crash(leader)
		})
		switch r, err := loader.Load(t.Context(), all, len(all), 4); {
		case err != nil:
			t.Errorf("Load while the leader crashes: got %v with result %+v, want no error", err, r)
		case r.Loaded != len(all):
			t.Errorf("Load while the leader crashes returned %+v, want all %d vehicles loaded", r, len(all))
		case r.Spaces.Taken != len(all):
			t.Errorf("Load while the leader crashes left %d spaces taken, want %d", r.Spaces.Taken, len(all))
		}
		death.Wait()
	})
}
