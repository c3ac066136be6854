package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node"
	"parking/node/disk"
	"parking/node/event"
)

// A stall makes a simulated disk's syncs hang.
type stall struct {
	skipped atomic.Int32 // syncs left before the stall; negative once one hangs
	over    chan struct{}
}

// addStall gives a node a disk that works until stall.begin is called. The test must close stall.over before it ends,
// to release the hanging syncs.
func (d *disks) addStall(name string) *stall {
	s := &stall{over: make(chan struct{})}
	s.skipped.Store(1e9)
	d.byName[name] = &disk.Memory{BeforeSync: func() error {
		if s.skipped.Add(-1) < 0 {
			<-s.over
		}
		return nil
	}}
	return s
}

// begin starts the stall: the given number of syncs still succeed, and all later ones hang.
func (s *stall) begin(skipped int32) { s.skipped.Store(skipped) }

// awaitEnd waits for n to exit on its own, and returns its error.
func (l *lab) awaitEnd(n *testNode, within time.Duration) error {
	l.t.Helper()
	l.eventually(within, "the end of "+n.Name(), func() bool { return len(n.Result) > 0 })
	l.mu.Lock()
	n.dead = true
	l.Dir.Unlist(n.Name())
	l.mu.Unlock()
	err := <-n.Result
	n.Result <- err
	return err
}

// noticesOf collects n's notices from now on.
func noticesOf(n *testNode) *logLines {
	notices := new(logLines)
	n.Events().Notices.Attach(func(e event.Notice) { _, _ = notices.Write([]byte(e.Text)) })
	return notices
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("the error is %v, want one with %q", err, part)
	}
}

// Under Raft, commands on a node whose fsync hangs must fail promptly and blame the disk. The node must then exit, so
// that its gates move.
func TestHangingSyncOfVoter(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		d, names := l.addDisks(node.RaftLedger, 0), []string{"larry", "gary", "harry"}
		s := d.addStall("larry")
		defer close(s.over)
		// Vary the start order, so that larry is sometimes the leader.
		l.rand.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
		d.startAll(names...)
		larry, gary := d.get("larry"), d.get("gary")
		_ = larry.Move(t.Context(), 1, "larry") // fails harmlessly if the gate is already there
		s.begin(0)
		began := time.Now()
		_, err := larry.TrackEntry(t.Context(), "A", 1)
		if wantError(t, err, "a sync hangs on larry"); lot.CodeOf(err) != lot.Unknown || time.Since(began) > 2*time.Second {
			t.Errorf("after %v, the code is %q", time.Since(began), lot.CodeOf(err))
		}
		wantError(t, larry.CatchUp(t.Context()), "a sync hangs on larry")
		mustEnter(t, gary, "B")
		wantError(t, d.awaitEnd(larry, 13*time.Second-time.Since(began)), "the disk has not answered for 8 s")
		d.settled(time.Second)
		if err := gary.Enter(t.Context(), 1, "C"); err != nil {
			t.Error(err)
		}
	})
}

// With the CRDT ledger, a node whose fsync hangs must warn but keep accepting writes, and exit after a minute.
func TestHangingSyncOfDocument(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.Ledger, 0)
		s := d.addStall("larry")
		defer close(s.over)
		larry := d.start("larry")
		notices := noticesOf(larry)
		s.begin(0)
		mustEnter(t, larry, "A")
		time.Sleep(55 * time.Second)
		if mustEnter(t, larry, "B"); notices.count("has hung for 3 s") != 1 {
			t.Errorf("the notices are %q", notices.all)
		}
		wantError(t, d.awaitEnd(larry, 7*time.Second), "the disk has not answered for 60 s")
	})
}

// Writes and shutdown must meet their deadlines whichever of the next four fsyncs hangs, even one for a new journal
// segment or a snapshot. With the CRDT ledger, every acknowledged entry must also survive kill -9.
func TestTimeLimitsWhileSyncHangs(t *testing.T) {
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		for skipped := range int32(4) {
			t.Run(fmt.Sprint(ledger, " ", skipped), func(t *testing.T) {
				inLab(t, func(t *testing.T, l *lab) {
					d := l.addDisks(ledger, 100)
					s := d.addStall("larry")
					defer close(s.over)
					larry := d.startAll("larry", "gary", "harry")[0]
					time.Sleep(2 * time.Second)
					s.begin(skipped)
					var confirmed []lot.Plate
					for i := 0; s.skipped.Load() >= 0 || i%100 > 0; i++ {
						plate, began := lot.Plate(fmt.Sprint("CAR ", i)), time.Now()
						_, err := larry.TrackEntry(t.Context(), plate, 1)
						if took := time.Since(began); took > 3*time.Second || err != nil && lot.CodeOf(err) != lot.Unknown {
							t.Fatalf("after %v, the entry has the result %v", took, err)
						}
						if err != nil {
							break
						}
						confirmed = append(confirmed, plate)
						time.Sleep(20 * time.Millisecond)
					}
					killed := d.byName["larry"].AfterKill()
					larry.Stop()
					wantError(t, d.awaitEnd(larry, 4*time.Second), "the disk has not answered")
					killed.BeforeSync, d.byName["larry"] = nil, killed
					alone := d.start("larry", func(c *node.Config) { c.Directory = nil })
					for _, plate := range confirmed {
						if _, isIn := alone.Vehicle(plate); !isIn && ledger == node.Ledger {
							t.Errorf("the disk lacks %s", plate)
						}
					}
				})
			})
		}
	}
}

// Even if every fsync takes a second, a Raft cluster must bootstrap, serve gate requests from every node, and recover
// from a leader crash and a total power failure.
func TestLotOnSlowDisks(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		d, names := l.addDisks(node.RaftLedger, 0), []string{"larry", "gary", "harry"}
		for _, name := range names {
			d.byName[name] = &disk.Memory{BeforeSync: func() error { time.Sleep(time.Second); return nil }}
			d.launch(name)
		}
		count := 0
		useEachNode := func() {
			t.Helper()
			d.settled(30 * time.Second)
			d.eventually(10*time.Second, "a leader at each node", func() bool {
				return !slices.ContainsFunc(d.living(), func(n *testNode) bool { return n.Status().Group.Leader == "" })
			})
			var users errgroup.Group
			for _, n := range d.living() {
				count++
				plate, gate := lot.Plate(fmt.Sprint("CAR ", count)), lot.GateID(1+count%4)
				users.Go(func() error { return n.Enter(t.Context(), gate, plate) })
				time.Sleep(100 * time.Millisecond)
			}
			if err := users.Wait(); err != nil {
				t.Fatal(err)
			}
			wantVehicles(t, d.living()[0], count)
		}
		useEachNode()
		d.endAll(d.kill, d.get("larry").Status().Group.Leader)
		useEachNode()
		for _, n := range d.living() {
			d.endAll(d.cutPower, n.Name())
		}
		for _, name := range names {
			d.launch(name)
		}
		useEachNode()
	})
}
