package clustertest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/core"
	"parking/node/core/lifecycle"
	"parking/node/event"
)

const (
	leaveSpaces = 100_000
	confirmed   = lot.Code("") // the outcome of a write that returned nil
)

func outcomeOf(err error) lot.Code {
	if err == nil {
		return confirmed
	}
	return lot.CodeOf(err)
}

// A writeKind is one way to change the lot. Writes are numbered, and isDone reports whether write i has reached a node.
type writeKind struct {
	name   string
	write  func(ctx context.Context, n *testNode, i int) error
	isDone func(n *testNode, i int) bool
}

func numberedPlate(prefix string, i int) lot.Plate { return lot.Plate(fmt.Sprint(prefix, " ", i)) }

func isParked(prefix string) func(*testNode, int) bool {
	return func(n *testNode, i int) bool {
		_, in := n.Vehicle(numberedPlate(prefix, i))
		return in
	}
}

func savedVehicle(p lot.Plate) lot.Vehicle {
	return lot.Vehicle{Plate: p, Entry: lot.Entry{Gate: 1, Node: "moe", Since: time.Now()}}
}

var (
	entryWrite = writeKind{
		name: "entry",
		write: func(ctx context.Context, n *testNode, i int) error {
			_, err := n.TrackEntry(ctx, numberedPlate("IN", i), 1)
			return err
		},
		isDone: isParked("IN"),
	}
	exitWrite = writeKind{ // call parkForExits first
		name: "exit",
		write: func(ctx context.Context, n *testNode, i int) error {
			_, err := n.TrackExit(ctx, numberedPlate("OUT", i), 1)
			return err
		},
		isDone: func(n *testNode, i int) bool { return !isParked("OUT")(n, i) },
	}
	loadWrite = writeKind{
		name: "load",
		write: func(ctx context.Context, n *testNode, i int) error {
			_, err := n.Load(ctx, []lot.Vehicle{savedVehicle(numberedPlate("LOAD", i))}, n.Spaces().Total, n.Gates())
			return err
		},
		isDone: isParked("LOAD"),
	}
	settingWrite = writeKind{
		name:   "setting",
		write:  func(ctx context.Context, n *testNode, i int) error { return n.SetSpaces(ctx, leaveSpaces+1+i) },
		isDone: func(n *testNode, i int) bool { return n.Spaces().Total >= leaveSpaces+1+i },
	}
	resizingLoadWrite = writeKind{
		name: "load with other settings",
		write: func(ctx context.Context, n *testNode, i int) error {
			_, err := n.Load(ctx, []lot.Vehicle{savedVehicle(numberedPlate("LOAD", i))}, leaveSpaces+1+i, n.Gates())
			return err
		},
		isDone: func(n *testNode, i int) bool { return loadWrite.isDone(n, i) && settingWrite.isDone(n, i) },
	}
	gateWrite = writeKind{
		name:   "gate request",
		write:  func(ctx context.Context, n *testNode, i int) error { return n.Enter(ctx, 1, numberedPlate("GATE", i)) },
		isDone: isParked("GATE"),
	}
	directWrites = []writeKind{entryWrite, exitWrite, loadWrite, settingWrite}
	allWrites    = append(slices.Clone(directWrites), gateWrite)
)

// parkForExits enlarges the lot and parks count vehicles for exitWrite to remove.
func (l *lab) parkForExits(n *testNode, count int) {
	l.t.Helper()
	var vehicles []lot.Vehicle
	for i := range count {
		vehicles = append(vehicles, savedVehicle(numberedPlate("OUT", i)))
	}
	_, err := n.Load(l.t.Context(), vehicles, leaveSpaces, n.Gates())
	l.must(err)
	l.settled(10 * time.Second)
}

// writeUntilStopped repeats a write until n has stopped, tries it once more, and returns the result of each attempt.
func writeUntilStopped(ctx context.Context, n *testNode, kind writeKind) (results []error) {
	for {
		hasStopped := n.Life.State().Phase() == lifecycle.Ended
		results = append(results, kind.write(ctx, n, len(results)))
		if hasStopped {
			return results
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// wantResultsTrue fails the test unless survivor has every confirmed write and no refused one, ignoring overwritten
// settings. The first write must have succeeded, and the last must have been refused.
func wantResultsTrue(t *testing.T, survivor *testNode, kind writeKind, results []error) {
	t.Helper()
	if results[0] != nil {
		t.Errorf("%s before the leave: got %v, want success", kind.name, results[0])
	}
	if last := results[len(results)-1]; outcomeOf(last) != lot.Unreachable {
		t.Errorf("%s after the leave: got %v, want a refusal with the code unreachable", kind.name, last)
	}
	for i, err := range results {
		isOverwritten := kind.name == settingWrite.name && survivor.Spaces().Total > leaveSpaces+1+i
		if outcomeOf(err) == lot.Unknown || isOverwritten {
			continue
		}
		if got, want := kind.isDone(survivor, i), err == nil; got != want {
			t.Errorf("%s %d returned %v: on %s is %t, want %t", kind.name, i, err, survivor.Name(), got, want)
			return
		}
	}
}

func TestSteadyWritesThroughLeaves(t *testing.T) {
	for name, c := range map[string]struct {
		ledger string
		ack    int // acknowledgements to wait for; Raft allows only 0
	}{
		"crdt":          {node.Ledger, 0},
		"crdt with ack": {node.Ledger, 1},
		"raft":          {node.RaftLedger, 0},
	} {
		for _, leaver := range []string{"larry", "gary"} { // larry runs the gates and is the leader; gary has neither role
			for _, kind := range allWrites {
				t.Run(name+"/"+leaver+"/"+kind.name, func(t *testing.T) {
					inLab(t, func(t *testing.T, l *lab) {
						l.configure = func(cfg *node.Config) { cfg.Ledger = c.ledger }
						survivor := l.cluster("larry", "gary", "harry")[2]
						l.parkForExits(survivor, 200)
						l.Net.SetDelay(time.Duration(l.rand.Int64N(int64(10 * time.Millisecond))))
						n := l.get(leaver)

						var results []error
						var writer sync.WaitGroup
						writer.Go(func() { results = writeUntilStopped(core.WithAck(t.Context(), c.ack), n, kind) })
						l.eventually(5*time.Second, "the third write", func() bool { return kind.isDone(n, 2) })
						l.leave(leaver)
						writer.Wait()
						l.settled(15 * time.Second)

						wantResultsTrue(t, survivor, kind, results)
					})
				})
			}
		}
	}
}

// writeWhileLeaving makes n leave, and returns the result of a write issued just before the handover.
func (l *lab) writeWhileLeaving(ctx context.Context, n *testNode, kind writeKind) (err error) {
	l.t.Helper()
	n.Bus.Leaving.Attach(func(event.Leaving) { err = kind.write(ctx, n, 0) })
	l.leave(n.Name())
	return err
}

func TestLeavingNodeAcceptsOnlySafeWrites(t *testing.T) {
	for name, c := range map[string]struct {
		ledger, leaver string
		ack            int
		kinds          []writeKind
		want           lot.Code
	}{
		"unacknowledged":      {node.Ledger, "gary", 0, directWrites, lot.Unreachable},
		"acknowledged":        {node.Ledger, "gary", 1, allWrites, confirmed},
		"acknowledged twice":  {node.Ledger, "gary", 1, []writeKind{resizingLoadWrite}, confirmed},
		"committed":           {node.RaftLedger, "gary", 0, allWrites, confirmed},
		"another node's gate": {node.Ledger, "gary", 0, []writeKind{gateWrite}, confirmed},
		"its own gate":        {node.Ledger, "larry", 0, []writeKind{gateWrite}, confirmed},
	} {
		for _, kind := range c.kinds {
			t.Run(name+"/"+kind.name, func(t *testing.T) {
				inLab(t, func(t *testing.T, l *lab) {
					l.configure = func(cfg *node.Config) { cfg.Ledger = c.ledger }
					survivor := l.cluster("larry", "gary", "harry")[2]
					l.parkForExits(survivor, 1)
					n := l.get(c.leaver)

					err := l.writeWhileLeaving(core.WithAck(t.Context(), c.ack), n, kind)
					l.settled(15 * time.Second)

					if got := outcomeOf(err); got != c.want {
						t.Errorf("writing during the leave: got %v (code %q), want code %q", err, got, c.want)
					}
					for _, x := range []*testNode{n, survivor} {
						if got, want := kind.isDone(x, 0), c.want == confirmed; got != want {
							t.Errorf("after the leave, the write is on %s: got %t, want %t", x.Name(), got, want)
						}
					}
				})
			})
		}
	}
}

func TestLeavingNodeDoubtsItsGateBehindCut(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.cluster("larry", "gary")[0]
		l.cut([]string{"larry"}, []string{"gary"})

		err := l.writeWhileLeaving(t.Context(), larry, gateWrite)

		if outcomeOf(err) != lot.Unknown {
			t.Errorf("entering at the gate of a leaving node that is cut off: got %v, want the code unknown", err)
		}
	})
}

func TestWriteOvertakenByLeaveIsUnknown(t *testing.T) {
	for _, kind := range directWrites {
		t.Run(kind.name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				larry := l.cluster("larry")[0]
				l.parkForExits(larry, 1)
				larry.Bus.Applied.Attach(func(event.Applied) { larry.Life.Enter(lifecycle.Leaving, "leaving") })

				err := kind.write(t.Context(), larry, 0)

				if outcomeOf(err) != lot.Unknown {
					t.Errorf("starting to leave during the write: got %v, want the code unknown", err)
				}
			})
		})
	}
}
