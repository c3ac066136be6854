package clustertest

import (
	"errors"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// Gate placement must not depend on timing. The first node must keep all four gates when two others join concurrently,
// and the survivors must get two each when it crashes.
func TestGatePlacementIsDeterministic(t *testing.T) {
	inLabs(t, 12, func(t *testing.T, l *lab) {
		for i, name := range []string{"larry", "gary", "harry"} {
			if i == 0 {
				l.start(name)
			} else {
				l.launch(name) // don't wait, so that the two joins overlap
			}
		}
		for _, n := range l.living() {
			l.await(n)
		}
		l.settled(3 * time.Second)
		if got, _ := l.gatesPerNode(); got["larry"] != 4 {
			t.Errorf("gates run on %v, want all on the first", got)
		}
		l.crash("larry")
		l.settled(3 * time.Second)
		if got, _ := l.gatesPerNode(); got["gary"] != 2 || got["harry"] != 2 {
			t.Errorf("gates run on %v after the crash, want two and two", got)
		}
	})
}

// Gates on the same node must share one count of free spaces, so that concurrent entries can't overfill the lot.
func TestGatesShareOneCount(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		var mu sync.Mutex
		full := 0
		var wg sync.WaitGroup
		for i := range 120 {
			wg.Go(func() {
				if err := nodes[i%3].Enter(t.Context(), lot.GateID(i%4+1), plate(i)); errors.Is(err, lot.Full) {
					mu.Lock()
					defer mu.Unlock()
					full++
				} else if err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if n := nodes[0].Spaces().Taken; n != 100 || full != 20 {
			t.Errorf("%d vehicles on 100 spaces, %d refused", n, full)
		}
	})
}

// A request with an unknown gate, an absent vehicle or a duplicate plate must return the right error, even if the gate
// runs on another node. A refused duplicate must leave the original entry unchanged.
func TestRefusalsReachTheCaller(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary")
		gary := nodes[1]
		track := func(p lot.Plate, g lot.GateID) error { _, err := gary.TrackEntry(t.Context(), p, g); return err }
		untrack := func(p lot.Plate, g lot.GateID) error { _, err := gary.TrackExit(t.Context(), p, g); return err }
		for what, c := range map[string]struct {
			err  error
			want lot.Code
		}{
			"track_entry at gate 99": {track("A", 99), lot.Range},
			"track_exit, absent":     {untrack("A", 1), lot.Absent},
			"track_exit at gate 99":  {untrack("A", 99), lot.Range},
			"enter at gate 99":       {gary.Enter(t.Context(), 99, "A"), lot.Range},
			"exit, absent":           {gary.Exit(t.Context(), 1, "A"), lot.Absent},
		} {
			if !errors.Is(c.err, c.want) {
				t.Errorf("%s: %v, want %s", what, c.err, c.want)
			}
		}
		if err := track("A", 3); err != nil {
			t.Fatal(err)
		}
		if v, _ := gary.Vehicle("A"); v.Gate != 3 || v.Node != "gary" {
			t.Errorf("the entry is kept as %+v, want gate 3, gary", v)
		}
		l.eventually(time.Second, "the entry at the gate", func() bool { return nodes[0].has("A") })
		for what, err := range map[string]error{"track_entry": track("A", 1), "enter": gary.Enter(t.Context(), 1, "A")} {
			if !errors.Is(err, lot.Present) {
				t.Errorf("a second entry by %s: %v, want %s", what, err, lot.Present)
			}
		}
		if v, _ := gary.Vehicle("A"); v.Gate != 3 || len(v.Conflicts) > 0 {
			t.Errorf("a refused second entry changed the first: %+v", v)
		}
	})
}

// A clock that is an hour off must not override causal order. Every node must show the same time for an entry, taken
// from the clock of the node that recorded it.
func TestWrongClockKeepsCausality(t *testing.T) {
	for _, off := range []time.Duration{-time.Hour, time.Hour} {
		t.Run(off.String(), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				larry := l.start("larry")
				gary := l.start("gary", func(c *node.Config) { c.Now = func() time.Time { return time.Now().Add(off) } })
				l.settled(3 * time.Second)
				at := time.Now()
				if _, err := gary.TrackEntry(t.Context(), "OFF", 1); err != nil {
					t.Fatal(err)
				}
				l.eventually(time.Second, "the entry on larry", func() bool { return larry.has("OFF") })
				for _, n := range []*testNode{larry, gary} {
					if v, _ := n.Vehicle("OFF"); v.Since.Sub(at.Add(off)).Abs() > time.Millisecond {
						t.Errorf("%s reads %v, want %v, the time of gary's clock", n.Name(), v.Since, at.Add(off))
					}
				}
				// Replicas converge between steps, so each step must override earlier ones, whatever the clocks say.
				for i, step := range []func() error{
					func() error { return larry.SetSpaces(t.Context(), 50) },
					func() error { return gary.SetSpaces(t.Context(), 60) },
					func() error { return larry.SetSpaces(t.Context(), 70) },
					func() error { _, err := larry.TrackExit(t.Context(), "OFF", 1); return err },
					func() error { _, err := gary.TrackEntry(t.Context(), "OFF", 2); return err },
					func() error { return larry.Move(t.Context(), 1, "gary") },
					func() error { return larry.Move(t.Context(), 1, "larry") },
				} {
					if err := step(); err != nil {
						t.Errorf("step %d: %v", i, err)
					}
					l.settled(3 * time.Second)
				}
				for _, n := range []*testNode{larry, gary} {
					if v, in := n.Vehicle("OFF"); n.Spaces().Total != 70 || !in || v.Gate != 2 || len(v.Conflicts) > 0 {
						t.Errorf("%s: spaces %d, vehicle %+v %v", n.Name(), n.Spaces().Total, v, in)
					}
				}
				l.crash("larry")
				l.settled(3 * time.Second)
			})
		})
	}
}

// Replicas must converge when gossip is reordered and duplicated. A causal context that kept only each node's highest
// sequence number would discard a late delta as already seen. Periodic pulls are effectively off here, but gossip can
// still trigger one.
func TestDeltasOutOfOrder(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		l.disturbGossip(0, 0.3, 500*time.Millisecond)
		slow := func(c *node.Config) { c.Pull = time.Hour }
		nodes := []*testNode{l.start("larry", slow), l.start("gary", slow), l.start("harry", slow)}
		for i := range 100 {
			if _, err := nodes[i%3].TrackEntry(t.Context(), plate(i), 1); err != nil {
				t.Fatal(err)
			}
			if i%4 == 3 {
				if _, err := nodes[i%3].TrackExit(t.Context(), plate(i), 1); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(5 * time.Millisecond)
		}
		t.Logf("equal after %v", l.eventually(5*time.Second, "equal digests", l.converged))
		if n := nodes[0].Spaces().Taken; n != 75 {
			t.Errorf("%d vehicles, want 75", n)
		}
	})
}
