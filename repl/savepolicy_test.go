package repl

import (
	"context"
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

	"parking/node"
	"parking/node/event"
	"parking/node/event/news"
)

const missedNote = "because it has changes that this node has missed\n"

func checkFileNames(t *testing.T, dir, when string, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(readFiles(t, dir))); !slices.Equal(got, want) {
		t.Errorf("%s: got the files %q, want %q", when, got, want)
	}
}

// startThree starts larry, gary and harry, and parks a vehicle. That shared entry tells "save" that their lots are related.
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

// Clusters that load the same file get the same made-up replica IDs, so they can look like one cluster. "save" must not
// be fooled into waiting for another cluster's changes or making a backup.
func TestSaveAfterLoadIsImmediateAndLeavesNoBackup(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "lot")
	writeFiles(t, dir, map[string]string{"lot": strings.ReplaceAll(exampleLot, "2026-", "2000-")}) // virtual time starts in 2000
	withCluster(t, func(t *testing.T, l *testCluster) {
		for _, name := range []string{"larry", "gary", "harry"} {
			alone := l.start(name, func(c *node.Config) { c.Directory = nil })
			s := &Shell{Session: alone.Engine, Name: name, Out: io.Discard, Remarks: io.Discard}
			if err := s.Exec(t.Context(), "load "+file); err != nil {
				t.Fatalf("loading the file on %s: got %v, want success", name, err)
			}
			begin := time.Now()

			alone.mustSave(file, "2 vehicles saved in "+file)
			alone.mustSave(file, "2 vehicles saved in "+file)

			if took := time.Since(begin); took != 0 {
				t.Errorf("saving twice on %s took %v of virtual time, want no wait", name, took)
			}
			checkFileNames(t, dir, "after a load and two saves on "+name, "lot")
		}
	})
}

// A lateLot is a smallLot whose version vector advances from 1 to 2 during "read", as if a change had just arrived.
type lateLot struct {
	smallLot
	ledger  string
	hasRead bool
}

func (s *lateLot) Exec(ctx context.Context, line CommandLine, opt Options, out, remarks io.Writer) error {
	var answer strings.Builder
	switch {
	case line.Name() != "status":
		s.hasRead = s.hasRead || line.Name() == "read"
		_ = s.smallLot.Exec(ctx, line, opt, &answer, remarks)
	case s.hasRead:
		answer.WriteString(`{"version":{"larry/01":2}}`)
	default:
		answer.WriteString(`{"version":{"larry/01":1}}`)
	}
	_, err := io.WriteString(out, strings.Replace(answer.String(), "crdt", s.ledger, 1))
	return err
}

// The old file has a change that reaches the node while "save" is reading the lot. A CRDT snapshot might miss the
// change, so "save" must make a backup. Under Raft it must not, because the read is linearizable.
func TestChangeThatArrivesDuringSave(t *testing.T) {
	old := strings.Replace(fileWith(sharedVehicle), `"spaces"`, `"seen":{"larry/01":2},"spaces"`, 1)
	for ledger, want := range map[string][]string{"crdt": {"lot", "lot.bak"}, "raft": {"lot"}} {
		dir := t.TempDir()
		writeFiles(t, dir, map[string]string{"lot": old})
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC))) // "save" rejects entries dated in the future
			s := newTestShell(Options{})
			s.Session = &lateLot{ledger: ledger}
			s.SaveDir = dir

			if err := s.Exec(t.Context(), "save lot"); err != nil {
				t.Errorf("saving under %s: got %v, want success", ledger, err)
			}

			checkFileNames(t, dir, "after saving under "+ledger, want...)
		})
	}
}

// A lagging node may find that a newer file shares no vehicle with its own lot. The note about the backup must also
// mention the missed changes, or the file would seem merely unrelated.
func TestNoteGivesBothReasonsForBackup(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lot")
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, _, harry := l.startThree("crdt")
		larry.mustExec("partition larry gary | harry")
		larry.mustExec("track_exit STAYS")
		larry.mustExec("track_entry NEW 1")
		larry.mustSave(file, "saved in "+file)

		text, err := harry.save(file)

		want := "because it shares no entry with the current lot and has changes that this node has missed\n"
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("saving on the lagging node: got %q, %v; want success and a note ending in %q", text, err, want)
		}
	})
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

		if want := []string{"gates", "read"}; !slices.Equal(got, want) {
			t.Errorf("saving: got the commands %q on the page, want %q", got, want)
		}
	})
}
