package repl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot/spans"
	"parking/node"
	"parking/node/event"
	"parking/node/event/news"
	"parking/repl/lotfile"
	"parking/repl/safefile"
)

const missedNote = "because it " + missedReason + "\n"

func checkFileNames(t *testing.T, dir, when string, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(readFiles(t, dir))); !slices.Equal(got, want) {
		t.Errorf("%s: got the files %q, want %q", when, got, want)
	}
}

// startThree starts larry, gary and harry, and parks a vehicle.
func (l *testCluster) startThree(ledger string) (larry, gary, harry *terminal) {
	config := func(c *node.Config) { c.Ledger = ledger }
	larry, gary, harry = l.start("larry", config), l.start("gary", config), l.start("harry", config)
	larry.mustExec("await members 3")
	larry.mustExec("track_entry STAYS 1")
	larry.mustExec("await converged")
	return larry, gary, harry
}

// If the file has changes that the node has missed, "save" must back it up before replacing it, even if the node
// doesn't know that it's lagging. A missed exit counts too, because loading the older lot would bring the vehicle back.
func TestSaveKeepsFileWithMissedChanges(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		for _, missed := range []string{"track_entry NEW 1", "track_exit LEAVES", "set spaces 7"} {
			t.Run(ledger+"/"+missed, func(t *testing.T) {
				dir := t.TempDir()
				file := filepath.Join(dir, "lot")
				withCluster(t, func(t *testing.T, l *testCluster) {
					larry, gary, harry := l.startThree(ledger)
					larry.mustExec("track_entry LEAVES 1")
					larry.mustExec("await converged")
					larry.mustExec("partition larry gary | harry --keep")
					larry.mustExec(missed)
					larry.mustSave(file, "saved in "+file)
					newer := readFiles(t, dir)["lot"]
					larry.crash()
					gary.crash()

					text, err := harry.save(file)

					if err != nil || !strings.Contains(text, missedNote) {
						t.Errorf("saving on the lagging node: got %q, %v; want success and a note ending in %q", text, err, missedNote)
					}
					checkContent(t, file+".bak", newer)

					if _, err := harry.save(file); err != nil {
						t.Errorf("saving there again: got %v, want success", err)
					}
					checkFileNames(t, dir, "after two saves on the lagging node", "lot", "lot.bak")
				})
			})
		}
	}
}

// When two nodes take turns saving to one file, it may hold a change that hasn't reached the saving node yet. "save" must
// wait for the change rather than make a backup. The link delay leaves time to recover a lost push within catchUpTimeout.
func TestAlternatingSavesLeaveNoBackup(t *testing.T) {
	for _, ledger := range []string{"crdt", "raft"} {
		t.Run(ledger, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "lot")
			withCluster(t, func(t *testing.T, l *testCluster) {
				larry, gary, _ := l.startThree(ledger)
				larry.mustExec("link larry<>gary delay 200ms")
				larry.mustExec("link harry<>gary delay 200ms")

				for i := range 20 {
					at := []*terminal{larry, gary}[i%2]
					at.mustExec(fmt.Sprintf("track_entry X%d 1", i))
					at.mustSave(file, "saved in "+file)
				}

				checkFileNames(t, dir, "after 20 saves over a slow link", "lot")
			})
		})
	}
}

// A job that starts a node, loads a file and saves it again must leave no backups. Lots that load the same vehicles get
// the same made-up replica IDs, which must not fool "save" into waiting for the previous job's changes.
func TestSaveAfterLoadIsImmediateAndLeavesNoBackup(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"lot": fileWith(otherVehicle)})
	withCluster(t, func(t *testing.T, l *testCluster) {
		for _, name := range []string{"larry", "gary", "harry"} {
			s := l.startAlone(name).shell(dir)
			s.mustExec(t, "load lot")
			begin := time.Now()

			s.mustExec(t, "save lot\nsave lot")

			if took := time.Since(begin); took != 0 {
				t.Errorf("saving twice on %s took %v of virtual time, want no wait", name, took)
			}
			checkFileNames(t, dir, "after a load and two saves on "+name, "lot")
		}
	})
}

// startAlone starts a node with a lot of its own.
func (l *testCluster) startAlone(name string) *terminal {
	return l.start(name, func(c *node.Config) { c.Directory = nil })
}

// shell opens a new Shell on the node, which saves to and loads from dir.
func (a *terminal) shell(dir string) *testShell {
	s := newTestShell(a.opt)
	s.Session, s.Name = a.Engine, a.node.Name()
	s.SaveDir = dir
	return s
}

// A load stands in for a backup only if it succeeded, in this terminal, with these very bytes, into the process that saves.
func TestOnlyMatchingLoadSparesBackup(t *testing.T) {
	old := fileWith(otherVehicle)
	for name, c := range map[string]struct {
		file, load string
		between    func(l *testCluster, s *testShell)
		reason     string
	}{
		"same bytes":         {file: old, load: "load lot"},
		"copy of the file":   {file: old, load: "load ~/copy"},
		"before another one": {file: old, load: "load lot\nload ~/other"},
		"other bytes":        {file: old, load: "load ~/other", reason: editedReason},
		"failed load":        {file: strings.TrimSuffix(old, "]}\n"), load: "load lot", reason: editedReason},
		"another node":       {file: old, load: "gary> load lot", reason: editedReason},
		"another terminal": {file: old, load: "load lot", reason: editedReason, between: func(_ *testCluster, s *testShell) {
			s.Shell = Shell{Session: s.Session, Name: s.Name, Out: s.Out, Remarks: s.Remarks, SaveDir: s.SaveDir}
		}},
		"restarted node": {file: old, load: "load lot", reason: editedReason, between: func(l *testCluster, s *testShell) {
			s.Session = l.startAlone("larry").Engine
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir, elsewhere := t.TempDir(), t.TempDir()
			writeFiles(t, dir, map[string]string{"lot": c.file})
			writeFiles(t, elsewhere, map[string]string{"copy": old, "other": old + "\n"})
			withCluster(t, func(t *testing.T, l *testCluster) {
				s := l.startAlone("larry").shell(dir)
				s.Expand = expandHome(elsewhere)
				gary := l.startAlone("gary")
				s.Connect = func(context.Context, string) (Session, func(), error) { return gary.Engine, func() {}, nil }
				if err, wantErr := s.Exec(t.Context(), c.load), c.file != old; (err != nil) != wantErr {
					t.Fatalf("running %q: got the error %v, want one: %t", c.load, err, wantErr)
				}
				if c.between != nil {
					c.between(l, s)
				}

				s.mustExec(t, "save lot")

				checkBackup(t, dir, s.remarks.String(), c.file, c.reason)
			})
		})
	}
}

// A gappyNode reports a made-up version, so that a test can choose its gaps.
type gappyNode struct {
	Node
	changes lotfile.Changes
}

func (n gappyNode) Status() node.Status {
	s := n.Node.Status()
	s.Version = make(map[string]uint64)
	s.Cloud = make(map[string]spans.Set)
	for replica, seqs := range n.changes {
		s.Version[replica] = seqs[0].Last // every set in these tests starts at 1
		if len(seqs) > 1 {
			s.Cloud[replica] = seqs[1:]
			s.Lag++
		}
	}
	return s
}

// "save" must keep a file if and only if it has a change that the node is missing, on either side of a gap. It must wait for
// such a change only if the file is from the same lot, and never for one that the file doesn't have either.
func TestSaveComparesChanges(t *testing.T) {
	larry := func(seqs spans.Set) lotfile.Changes { return lotfile.Changes{"larry/01": seqs} }
	upTo := lotfile.UpTo
	withGap := func(last uint64) spans.Set { return spans.Set{{First: 1, Last: 2}, {First: 5, Last: last}} }
	for name, c := range map[string]struct {
		file, node lotfile.Changes
		reason     string
		wait       time.Duration
	}{
		"node is ahead":      {larry(upTo(2)), larry(upTo(3)), "", 0},
		"node is behind":     {larry(upTo(3)), larry(upTo(2)), missedReason, catchUpTimeout},
		"unknown author":     {lotfile.Changes{"larry/01": upTo(2), "gary/02": upTo(1)}, larry(upTo(2)), missedReason, catchUpTimeout},
		"another lot":        {lotfile.Changes{"larry/02": upTo(2)}, larry(upTo(2)), missedReason, 0},
		"change after a gap": {larry(withGap(5)), larry(upTo(4)), missedReason, catchUpTimeout},
		"behind after a gap": {larry(withGap(6)), larry(withGap(5)), missedReason, catchUpTimeout},
		"change in the gap":  {larry(upTo(3)), larry(withGap(5)), missedReason, catchUpTimeout},
		"permanent gap":      {larry(withGap(5)), larry(withGap(6)), "", 0},
		"filled gap":         {larry(withGap(5)), larry(upTo(5)), "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			withCluster(t, func(t *testing.T, l *testCluster) {
				n := l.start("larry").node
				old := savedBy(t, &Engine{Node: gappyNode{n, c.file}})
				writeFiles(t, dir, map[string]string{"lot": old})
				begin := time.Now()

				remarks, err := saveFrom(t, &Engine{Node: gappyNode{n, c.node}}, dir, "lot")

				if err != nil {
					t.Fatalf("saving: got %v, want success", err)
				}
				if took := time.Since(begin); took != c.wait {
					t.Errorf("saving took %v of virtual time, want %v", took, c.wait)
				}
				checkBackup(t, dir, remarks, old, c.reason)
			})
		})
	}
}

// A node of version 0.8.0 reports that it has gaps, but not what lies beyond them. No later save can show that it has all of
// that file's changes.
func TestFileWithUnknownChangesGetsBackup(t *testing.T) {
	lagging := smallLot{status: `{"version":{"larry/01":2},"lag":1}`}
	old := savedBy(t, lagging)
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"lot": old})

	remarks, err := saveFrom(t, lagging, dir, "lot")

	if err != nil {
		t.Fatalf("saving again: got %v, want success", err)
	}
	checkBackup(t, dir, remarks, old, editedReason)
}

// A busyLot is a smallLot that calls onRead whenever it is read.
type busyLot struct {
	smallLot
	onRead func(*busyLot)
}

func (s *busyLot) Exec(ctx context.Context, line CommandLine, opt Options, out, remarks io.Writer) error {
	if line.Name() == "read" {
		s.onRead(s)
	}
	return s.smallLot.Exec(ctx, line, opt, out, remarks)
}

const twoChanges = `{"version":{"larry/01":2}}`

// A change that arrives while "save" is reading the lot may or may not be in the snapshot. It must count as missing from the
// lot, but as part of the new file.
func TestChangeThatArrivesDuringSave(t *testing.T) {
	busy := func() Session { return &busyLot{onRead: func(s *busyLot) { s.status = twoChanges }} }
	for name, c := range map[string]struct{ first, second Session }{
		"during the first save":  {busy(), smallLot{}},
		"during the second save": {smallLot{status: twoChanges}, busy()},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			old := savedBy(t, c.first)
			writeFiles(t, dir, map[string]string{"lot": old})
			synctest.Test(t, func(t *testing.T) {
				remarks, err := saveFrom(t, c.second, dir, "lot")

				if err != nil {
					t.Fatalf("saving: got %v, want success", err)
				}
				checkBackup(t, dir, remarks, old, missedReason)
			})
		})
	}
}

// "save" must judge the file that it is about to replace, not the one that it found when it started.
func TestSaveKeepsFileThatAppearsDuringRead(t *testing.T) {
	newer := savedBy(t, smallLot{status: twoChanges})
	for name, before := range map[string]map[string]string{"no file": nil, "covered file": {"lot": savedBy(t, smallLot{})}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFiles(t, dir, before)
			var replaceErr error
			session := &busyLot{onRead: func(*busyLot) { replaceErr = safefile.Replace(filepath.Join(dir, "lot"), []byte(newer), 0o600) }}

			remarks, err := saveFrom(t, session, dir, "lot")

			if err := errors.Join(err, replaceErr); err != nil {
				t.Fatalf("saving while another process replaces the file: got %v, want success", err)
			}
			checkBackup(t, dir, remarks, newer, missedReason)
		})
	}
}

func TestSaveKeepsFileThatWasSavedMeanwhile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "lot")
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, _, harry := l.startThree("raft")
		larry.mustSave(file, "saved in "+file)
		larry.mustExec("partition larry gary | harry")
		var saving sync.WaitGroup
		larry.mustExec("track_entry NEW 1")
		saving.Go(func() {
			if _, err := harry.save(file); err != nil {
				t.Errorf("saving on the lagging node: got %v, want success", err)
			}
		})
		synctest.Wait() // wait until harry's read is blocked for lack of a majority
		larry.mustSave(file, "2 vehicles saved in "+file)
		newer := readFiles(t, dir)["lot"]

		saving.Wait()

		checkContent(t, file+".bak", newer)
	})
}

func TestInterruptedWaitKeepsFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "lot")
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, _, harry := l.startThree("crdt")
		larry.mustExec("partition larry gary | harry")
		larry.mustExec("track_entry NEW 1")
		larry.mustSave(file, "saved in "+file)
		newer, _ := os.ReadFile(file)
		ctx, cancel := context.WithTimeout(t.Context(), catchUpTimeout/2)
		defer cancel()
		s := &Shell{Session: harry.Engine, Name: "harry", Out: io.Discard, Remarks: io.Discard}

		err := s.Exec(ctx, "save "+file)

		if fmt.Sprint(err) != "interrupted" {
			t.Errorf("interrupting a save that waits for changes: got %v, want the error \"interrupted\"", err)
		}
		checkContent(t, file, string(newer))
		checkFileNames(t, dir, "after the interrupted save", "lot")
	})
}

// "save" may ask a lagging node for its version vector dozens of times. The live page must not show those queries,
// which would crowd out the user's commands.
func TestLivePagesHideVersionQueries(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lot")
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		larry.Typed = new(event.Topic[news.Typed])
		var got []string
		defer larry.Typed.Attach(func(e news.Typed) { got = append(got, e.Line) })()

		larry.mustSave(file, "saved in "+file)

		if want := []string{"spaces", "gates", "read --stale"}; !slices.Equal(got, want) {
			t.Errorf("saving: got the commands %q on the page, want %q", got, want)
		}
	})
}
