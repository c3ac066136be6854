package clustertest

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/disk"
	"parking/node/event"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
)

// disks is a lab whose nodes have simulated disks, which survive restarts.
type disks struct {
	*lab
	byName map[string]*disk.Memory // not safe for concurrent use
}

// addDisks gives every node started afterwards a disk and the given ledger. Journals take a snapshot after segmentSize
// bytes; 0 means the default.
func (l *lab) addDisks(ledger string, segmentSize int) *disks {
	d, configure := &disks{l, make(map[string]*disk.Memory)}, l.configure
	l.configure = func(c *node.Config) {
		if configure != nil {
			configure(c)
		}
		if d.byName[c.Name] == nil {
			d.byName[c.Name] = new(disk.Memory)
		}
		c.Ledger, c.Data = ledger, d.byName[c.Name]
		c.Tuning.SegmentSize = segmentSize
	}
	return d
}

// kill simulates kill -9, which preserves unsynced writes.
func (d *disks) kill(name string) {
	d.crash(name)
	d.byName[name] = d.byName[name].AfterKill()
}

// cutPower crashes a node and discards a random subset of its unsynced writes.
func (d *disks) cutPower(name string) {
	d.crash(name)
	d.byName[name] = d.byName[name].AfterPowerCut(d.rand)
}

// endAll saves the named nodes' histories, stops each node with how(name), and waits for them all to exit.
func (d *disks) endAll(how func(name string), names ...string) {
	var ended []*testNode
	for _, name := range names {
		ended = append(ended, d.get(name))
		d.get(name).SaveHistory()
	}
	for _, name := range names {
		how(name)
	}
	for _, n := range ended {
		n.Result <- <-n.Result
	}
}

func inLabWithEachLedger(t *testing.T, f func(t *testing.T, d *disks, ledger string)) {
	for _, ledger := range []string{node.Ledger, node.RaftLedger} {
		t.Run(ledger, func(t *testing.T) { inLab(t, func(t *testing.T, l *lab) { f(t, l.addDisks(ledger, 0), ledger) }) })
	}
}

// startAll is like cluster, but starts the nodes concurrently.
func (l *lab) startAll(names ...string) (all []*testNode) {
	l.t.Helper()
	for _, name := range names {
		all = append(all, l.launch(name))
	}
	for _, n := range all {
		l.await(n)
	}
	l.settled(10 * time.Second)
	return all
}

func mustEnter(t *testing.T, n *testNode, p lot.Plate) {
	t.Helper()
	if _, err := n.TrackEntry(t.Context(), p, 1); err != nil {
		t.Fatal(err)
	}
}

func wantVehicles(t *testing.T, n *testNode, want int) {
	t.Helper()
	if err := n.CatchUp(t.Context()); err != nil || n.Read().Spaces.Taken != want {
		t.Fatalf("%s has %d vehicles, want %d: %v", n.Name(), n.Read().Spaces.Taken, want, err)
	}
}

// After all three nodes are killed or leave, restarting two must bring the lot back, even if they start minutes apart.
// The verdict must include the changes made before the restarts.
func TestLotComesBack(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, ledger string) {
		names := []string{"larry", "gary", "harry"}
		d.startAll(names...)
		for round := range 2 {
			mustEnter(t, d.get(names[0]), lot.Plate(fmt.Sprint("CAR ", round)))
			if round == 0 {
				d.endAll(d.kill, names...)
			} else {
				for _, name := range names {
					d.leave(name)
				}
			}
			time.Sleep(time.Hour)
			if age := d.start(names[0]).Read().Age; ledger == node.RaftLedger && age < time.Hour {
				t.Errorf("the copy from the disk seems only %v old", age)
			}
			time.Sleep(2 * time.Minute)
			wantVehicles(t, d.startAll(names[1])[0], round+1)
			d.startAll(names[2])
		}
		if r := d.verdict(d.get("harry")); r.Outcome != verdict.Kept || !strings.Contains(fmt.Sprint(r.Checks), "all 2 acknowledged changes") {
			t.Errorf("the verdict is %+v", r)
		}
	})
}

// While a change exists only on a dead node's disk, the verdict must be inconclusive. If the node restarts without that
// change, the verdict must be "broken".
func TestVerdictOnDisks(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.Ledger, 0)
		all := d.startAll("larry", "gary")
		oldCopy := d.byName["gary"].AfterKill()
		d.cut([]string{"larry"}, []string{"gary"})
		mustEnter(t, all[1], "ABC 123")
		d.endAll(d.kill, "gary")
		d.settled(30 * time.Second)
		wantLost := func(level verdict.Level, text string) {
			t.Helper()
			checks := d.verdict(all[0]).Checks
			if c := checks[slices.IndexFunc(checks, func(c verdict.Check) bool { return c.Name == "lost" })]; c.Worst() != level || !strings.Contains(c.Text, text) {
				t.Errorf("the check is %+v, want %q", c, text)
			}
		}
		wantLost(verdict.Inconclusive, "only a disk has the change")
		d.byName["gary"] = oldCopy
		d.startAll("gary")
		wantLost(verdict.Broken, "gary has not found the change on its disk")
	})
}

// Without disks, Raft doesn't promise to preserve the lot when a majority crashes. Such a crash breaks no guarantee, so
// the verdict must be "kept".
func TestVerdictAfterLostLogs(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		all := l.startAll("larry", "gary", "harry")
		mustEnter(t, all[0], "ABC 123")
		l.settled(time.Second)
		(&disks{lab: l}).endAll(l.crash, "larry", "gary")
		l.start("larry")
		l.start("gary")
		time.Sleep(time.Minute)
		if r := l.verdict(all[2]); r.Outcome != verdict.Kept {
			t.Errorf("the verdict is %+v", r)
		}
	})
}

// A voter that has lost its data directory returns with a new ID, and must promptly get its vote and the lot back.
func TestVoterWithEmptyDisk(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.RaftLedger, 0)
		mustEnter(t, d.startAll("larry", "gary", "harry")[0], "ABC 123")
		d.endAll(d.kill, "larry", "gary", "harry")
		delete(d.byName, "harry")
		harry := d.startAll("larry", "gary", "harry")[2]
		d.eventually(10*time.Second, "harry votes", func() bool { return harry.Status().Group.IsVoter })
		wantVehicles(t, harry, 1)
	})
}

// A Raft node with a disk must warn, once, about a voter that has none.
func TestNoticeOfVoterWithoutDisk(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		var notices logLines
		l.addDisks(node.RaftLedger, 0)
		l.start("larry").Events().Notices.Attach(func(n event.Notice) { _, _ = notices.Write([]byte(n.Text)) })
		l.start("gary")
		l.start("harry", func(c *node.Config) { c.Data = nil })
		if l.settled(10 * time.Second); notices.count("without --data") != 1 || notices.count("harry runs") != 1 {
			t.Errorf("the notices are %q", notices.all)
		}
	})
}

// A CRDT node must warn when it merges its stored lot with an unrelated running lot of the same cluster name, unless
// the running lot is empty.
func TestNoticeOfOtherLot(t *testing.T) {
	for running, want := range map[string]int{"its own": 0, "empty": 0, "another": 1} {
		t.Run(running, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				d := l.addDisks(node.Ledger, 0)
				mustEnter(t, d.startAll("larry", "gary")[0], "OLD 1")
				d.settled(10 * time.Second)
				d.endAll(d.kill, "larry", "gary")
				if running != "its own" {
					delete(d.byName, "gary")
				}
				if gary := d.start("gary"); running != "empty" {
					mustEnter(t, gary, "NEW 1")
				}
				var notices *logLines
				l.beforeRun = func(n *testNode) { notices = noticesOf(n) }
				for _, want := range []int{want, 0} { // no second warning once the lots have merged
					if d.startAll("larry"); notices.count("has another lot than the one that gary keeps") != want {
						t.Errorf("the notices are %q", notices.all)
					}
					d.endAll(d.kill, "larry")
					mustEnter(t, d.get("gary"), lot.Plate(fmt.Sprint("LATER ", time.Now().UnixMilli()%1e6)))
				}
			})
		})
	}
}

// A Raft node must join the running lot even if its disk holds a different one, provided that the stored lot was never used.
func TestUnchangedLotOnDiskJoins(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.RaftLedger, 0)
		d.startAll("larry", "moe")
		d.endAll(d.kill, "larry", "moe")
		mustEnter(t, d.startAll("gary", "harry")[0], "ABC 123")
		for range 2 {
			larry := d.startAll("larry")[0]
			d.eventually(10*time.Second, "larry votes", func() bool { return larry.Status().Group.IsVoter && larry.Read().Spaces.Taken == 1 })
			d.endAll(d.kill, "larry")
		}
	})
}

// A power cut may cost a CRDT node its last second of changes. The verdict must excuse a lost change only if it was
// recent and the computer has rebooted.
func TestVerdictAfterPowerCut(t *testing.T) {
	for _, c := range []struct {
		boot string        // boot ID after the restart
		age  time.Duration // age of the lost change at the crash
		want verdict.Level
	}{
		{"second", 0, verdict.Allowed},
		{"second", 10 * time.Second, verdict.Inconclusive},
		{"second", 2 * time.Minute, verdict.Broken},
		{"first", 0, verdict.Broken},
		{"", 0, verdict.Broken},
	} {
		t.Run(fmt.Sprint(c.boot, " ", c.age), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				d := l.addDisks(node.Ledger, 0)
				in := func(boot string) func(*node.Config) {
					return func(c *node.Config) { c.History = bootedArchive{c.History, boot} }
				}
				larry := d.start("larry", in("first"))
				time.Sleep(time.Second)
				synced := d.byName["larry"].AfterKill()
				mustEnter(t, larry, "ABC 123")
				time.Sleep(c.age)
				d.endAll(d.kill, "larry")
				d.byName["larry"] = synced
				checks := d.verdict(d.start("larry", in(c.boot))).Checks
				lost := checks[slices.IndexFunc(checks, func(c verdict.Check) bool { return c.Name == "lost" })]
				if lost.Worst() != c.want {
					t.Errorf("the check is %+v", lost)
				}
			})
		})
	}
}

type bootedArchive struct {
	history.Archive
	boot string
}

func (a bootedArchive) Boot() string { return a.boot }

// If a reboot wipes the histories but not the lot, the verdict must be inconclusive and say why.
func TestVerdictAfterReboot(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.Ledger, 0)
		mustEnter(t, d.start("larry"), "ABC 123")
		d.endAll(d.kill, "larry")
		r := d.verdict(d.start("larry", func(c *node.Config) { c.History = new(history.Memory) }))
		if r.Outcome != verdict.Inconclusive || !strings.Contains(fmt.Sprint(r.Checks), "the lot on disk has outlived a history") {
			t.Errorf("the verdict is %+v", r)
		}
	})
}

// After a failed fsync, a node must stop accepting writes and exit with the error, while the others stay available.
func TestNodeEndsAfterFailedSync(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, ledger string) {
		var fails atomic.Bool
		d.byName["larry"] = &disk.Memory{BeforeSync: func() error {
			if fails.Swap(false) {
				return syscall.EIO
			}
			return nil
		}}
		d.start("larry")
		gary, larry := d.startAll("gary", "harry")[0], d.get("larry")
		fails.Store(true)
		for i := 0; fails.Load(); i++ {
			_, err := larry.TrackEntry(t.Context(), lot.Plate(fmt.Sprint("CAR ", i)), 1)
			if err == nil && ledger == node.RaftLedger {
				t.Fatal("larry has confirmed a change that it could not sync")
			}
			time.Sleep(100 * time.Millisecond)
		}
		if _, err := larry.TrackEntry(t.Context(), "LATE", 1); err == nil {
			t.Error("larry has confirmed a change after the error")
		}
		d.eventually(10*time.Second, "larry has ended", func() bool { return len(larry.Result) > 0 })
		d.markDead(larry)
		if err := <-larry.Result; !errors.Is(err, syscall.EIO) || !errors.Is(larry.Err(), syscall.EIO) {
			t.Errorf("larry has ended with %v", err)
		}
		larry.Result <- nil
		d.settled(10 * time.Second)
		mustEnter(t, gary, "ABC 123")
	})
}

// When all CRDT nodes are killed simultaneously under load, every confirmed change must survive. A power cut may lose
// only changes confirmed in the last second.
func TestDocumentSurvivesCrashes(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Spaces.Value = lot.MaxSpaces }
		d, names := l.addDisks(node.Ledger, 2000), []string{"larry", "gary", "harry"}
		all := d.startAll(names...)
		for round := range 4 {
			if d.rand.IntN(2) == 0 { // so that larry's changes reach no other disk
				d.cut(names[:1], names[1:])
			}
			var users sync.WaitGroup
			var confirmed [3][]confirmedMovement
			for i, n := range all {
				users.Go(func() { confirmed[i] = d.useUntilDeath(n, round) })
			}
			time.Sleep(time.Duration(d.rand.Int64N(int64(4 * time.Second))))
			how, safeUntil := d.kill, time.Now()
			if round%2 == 1 {
				how, safeUntil = d.cutPower, safeUntil.Add(-time.Second)
			}
			d.endAll(how, names...)
			users.Wait()
			all = d.startAll(names...)
			for _, m := range slices.Concat(confirmed[:]...) {
				if _, isIn := all[0].Vehicle(m.Plate); isIn == m.Out && !m.at.After(safeUntil) {
					t.Fatalf("round %d: the lot lacks %+v, %v before the safe time ended", round, m.Movement, safeUntil.Sub(m.at))
				}
			}
		}
	})
}

// A confirmedMovement is a vehicle's last movement and the time it was confirmed.
type confirmedMovement struct {
	lot.Movement
	at time.Time
}

// useUntilDeath parks vehicles through n until n dies or a request fails. About half of the vehicles leave again.
func (d *disks) useUntilDeath(n *testNode, round int) (all []confirmedMovement) {
	r := rand.New(rand.NewPCG(d.seed, uint64(round)))
	for ; ; time.Sleep(time.Duration(r.Int64N(int64(40 * time.Millisecond)))) {
		m := lot.Movement{Plate: lot.Plate(fmt.Sprint(n.Name(), round, " ", len(all))), Gate: 1}
		_, err := n.Track(context.Background(), m)
		if m.Out = r.IntN(2) == 0; m.Out && err == nil {
			_, err = n.Track(context.Background(), m)
		}
		if err != nil || d.isDead(n) {
			return all
		}
		all = append(all, confirmedMovement{m, time.Now()})
	}
}

// A joining node that catches up through a full state transfer must write that state to disk.
func TestFullStateReachesDisk(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry", func(c *node.Config) { c.Tuning.LogSize = 2 })
		for i := range 10 {
			mustEnter(t, larry, lot.Plate(fmt.Sprint("CAR ", i)))
		}
		d := l.addDisks(node.Ledger, 0)
		d.start("gary")
		time.Sleep(time.Second)
		d.endAll(d.crash, "larry")
		d.endAll(d.cutPower, "gary")
		wantVehicles(t, d.start("gary"), 10)
	})
}

// Each directory in testdata/data holds two nodes' files in one version of the disk format. Every later release must be
// able to open these files, so never change them.
//
//go:embed testdata/data
var oldData embed.FS

func TestDataOfEarlierFormats(t *testing.T) {
	inLabWithEachLedger(t, func(t *testing.T, d *disks, ledger string) {
		for _, name := range []string{"larry", "gary"} {
			d.byName[name] = new(disk.Memory)
			dir := path.Join("testdata/data/1", ledger, name)
			files, _ := oldData.ReadDir(dir)
			for _, file := range files {
				content, _ := oldData.ReadFile(path.Join(dir, file.Name()))
				f, _ := d.byName[name].Open(file.Name())
				_, _ = f.WriteAt(content, 0)
			}
		}
		for _, n := range d.startAll("larry", "gary") {
			wantVehicles(t, n, 2)
			v, _ := n.Vehicle("ABC 123")
			if _, isIn := n.Vehicle("LAST 1"); !isIn || v.Gate != 2 || v.Node != "larry" || n.Read().Spaces.Total != 7 {
				t.Errorf("%s has %+v in %d spaces", n.Name(), v, n.Read().Spaces.Total)
			}
		}
	})
}
