package clustertest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/testkit"
)

// A rolling restart kills the next node as soon as the previous one is ready. Under Raft, that must not lose a
// confirmed vehicle, even if links are slow or cut while nodes start. For a longer run:
//
//	go test ./node/clustertest -run '^TestReadyMeansReplaceable$' -sim.rounds=500
func TestReadyMeansReplaceable(t *testing.T) {
	rounds := 8
	if testkit.Race || !testkit.Long {
		rounds = 1
	}
	for i := range cmp.Or(*simRounds, rounds) {
		t.Run(fmt.Sprint(i), func(t *testing.T) { inLab(t, replaceAll) })
	}
}

func replaceAll(t *testing.T, l *lab) {
	l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
	names := []string{"larry", "gary", "harry", "moe", "joe"}[:3+l.rand.IntN(3)]
	for _, n := range l.cluster(names...) {
		l.awaitReadiness(n, 0)
	}
	var confirmed []lot.Plate
	for i := range 12 {
		name := names[i%len(names)]
		l.crash(name)
		time.Sleep(time.Duration(l.rand.IntN(400)) * time.Millisecond)
		others := slices.DeleteFunc(slices.Clone(names), func(o string) bool { return o == name })
		n := l.launch(name)
		switch l.rand.IntN(3) {
		case 0:
			l.cut([]string{name}, others)
			time.Sleep(time.Duration(l.rand.IntN(12000)) * time.Millisecond)
			l.heal([]string{name}, others)
		case 1:
			l.Net.SetDelay(time.Duration(l.rand.IntN(400)) * time.Millisecond)
			time.Sleep(time.Duration(l.rand.IntN(4000)) * time.Millisecond)
			l.Net.SetDelay(200 * time.Microsecond)
		}
		l.awaitReadiness(n, i+1)
		if l.rand.IntN(2) == 0 {
			plate := lot.Plate(fmt.Sprint("CAR ", i))
			if _, err := n.TrackEntry(t.Context(), plate, 1); err == nil {
				confirmed = append(confirmed, plate)
			} else if !errors.Is(err, lot.Unknown) {
				t.Fatalf("after %d kills, %s is ready, and refuses a vehicle: %v", i+1, name, err)
			}
		}
	}
	for _, n := range l.living() {
		if err := n.CatchUp(t.Context()); err != nil {
			t.Fatalf("the lot has ended: %v", err)
		}
		for _, plate := range confirmed {
			if _, isIn := n.Vehicle(plate); !isIn {
				t.Errorf("%s lacks %s", n.Name(), plate)
			}
		}
	}
}

// awaitReadiness polls n, like a readiness probe, until it reports ready. The kills argument only appears in the
// failure message.
func (l *lab) awaitReadiness(n *testNode, kills int) {
	l.t.Helper()
	for begin := time.Now(); ; time.Sleep(time.Millisecond) {
		ready, why := n.Readiness()
		if ready {
			return
		}
		if time.Since(begin) > 30*time.Second {
			l.t.Fatalf("after %d kills, %s is not ready: %s\n%s", kills, n.Name(), why, l.dump())
		}
	}
}

// A Raft node that leaves over a slow link must stay until it has been removed as a voter. Otherwise the remaining node
// would never regain a quorum.
func TestLeaveOverSlowLink(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		larry := l.cluster("larry", "gary")[0]
		if _, err := larry.TrackEntry(t.Context(), "ABC 123", 1); err != nil {
			t.Fatal(err)
		}
		l.Net.SetDelay(400 * time.Millisecond)
		time.Sleep(2 * time.Second) // let the nodes measure the new latency
		leader := larry.Status().Group.Leader
		l.leave(leader)
		l.Net.SetDelay(200 * time.Microsecond)
		n := l.start(leader)
		l.awaitReadiness(n, 0)
		if _, isIn := n.Vehicle("ABC 123"); !isIn {
			t.Errorf("%s lacks the vehicle", leader)
		}
	})
}
