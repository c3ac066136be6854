package repl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node/testkit/fulldisk"
	"parking/repl/lotfile"
)

// A smallLot is a fake Session whose lot holds one vehicle, ABC 123.
type smallLot struct {
	Session
	status string // the answer to "status"; by default, the lot has one change
}

func (s smallLot) Exec(_ context.Context, line CommandLine, _ Options, out, _ io.Writer) error {
	answer := `{"gates":[{},{}]}`
	switch line.Name() {
	case "read":
		answer = `{"node":"larry","ledger":"crdt","spaces":{"total":20},"vehicles":[{"plate":"ABC 123","gate":1,"node":"larry","since":"2000-01-01T00:00:00Z","conflicts":[]}]}`
	case "status":
		answer = cmp.Or(s.status, `{"version":{"larry/01":1}}`)
	}
	_, err := io.WriteString(out, answer)
	return err
}

func TestSaveOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "lot.json", func(path string) error {
		_, err := saveSmallLot(t, "", path)
		return err
	}, fulldisk.Sync, fulldisk.Close, fulldisk.Rename)
}

// A newly created file must have mode 0600, because it contains plates. An existing file must keep its mode, and a
// symlink must stay a symlink.
func TestSaveKeepsPermissionsAndLinks(t *testing.T) {
	dir := t.TempDir()
	file, shared, link := filepath.Join(dir, "lot.json"), filepath.Join(dir, "shared.json"), filepath.Join(dir, "link.json")
	if err := errors.Join(os.WriteFile(shared, nil, 0o640), os.Chmod(shared, 0o640), os.Symlink(shared, link)); err != nil {
		t.Fatal(err)
	}
	s := newTestShell(Options{})
	s.Session = smallLot{}
	for _, path := range []string{file, link} {
		if err := s.Exec(t.Context(), "save "+path); err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]fs.FileMode{file: 0o600, shared: 0o640} {
		info, err := os.Stat(path)
		if err != nil {
			t.Errorf("cannot stat the saved lot: %v", err)
			continue
		}
		if info.Mode() != want {
			t.Errorf("after saving, %s has mode %v, want %v", path, info.Mode(), want)
		}
		if info.Size() == 0 {
			t.Errorf("after saving, %s is empty, want it to contain the lot", path)
		}
	}
	if target, err := os.Readlink(link); target != shared {
		t.Errorf("the link leads to %q, %v", target, err)
	}
}

// A changingLot is a fake Session whose plates and errors the test sets between saves.
type changingLot struct {
	Session
	plates []string
	errs   map[string]error // keyed by command line
}

func (s *changingLot) Exec(_ context.Context, line CommandLine, opt Options, out, _ io.Writer) error {
	if opt.Format != JSON || opt.Document != nil {
		return errors.New("the command save needs one JSON document")
	}
	if err := s.errs[line.Text]; err != nil {
		return err
	}
	if line.Name() != "read" {
		_, err := io.WriteString(out, `{"version":{"larry/01":1},"gates":[{},{},{},{},{},{},{},{},{},{},{}]}`)
		return err
	}
	vehicles := mapSlice(s.plates, func(p string) lot.Vehicle {
		return lot.Vehicle{Plate: lot.Plate(p), Entry: lot.Entry{Gate: 11, Node: "larry", Since: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)}}
	})
	return writeJSON(out, object{{"node", "larry"}, {"ledger", "raft"}, {"age_seconds", 61}, {"spaces", object{{"total", 33}}}, {"vehicles", vehicles}})
}

// After each save, the file must hold the latest lot, and the directory must contain nothing else. A failed save must
// leave the file unchanged.
func TestSaveAgainAndAgain(t *testing.T) {
	dir := t.TempDir()
	session := &changingLot{errs: make(map[string]error)}
	s := newTestShell(Options{Document: io.Discard})
	s.Session, s.SaveDir = session, dir
	s.Expand = func(path string) (string, error) { return strings.Replace(path, "~", "home", 1), nil }
	noMajority := lot.Refuse(lot.Unreachable, "no majority")
	want := []string(nil)
	for i, c := range []struct {
		plates string
		errs   map[string]error
		answer string // empty if the save must fail
	}{
		{"A", nil, "ok   1 vehicle saved in ~lot\n"},
		{"A B", nil, "ok   2 vehicles saved in ~lot\n"},
		{"C", map[string]error{"gates": noMajority}, ""},
		{"C", map[string]error{"spaces": lot.Refuse(lot.Refused, "no")}, ""},
		{"C", map[string]error{saveQuery: noMajority}, ""},
		{"C", map[string]error{versionQuery: noMajority}, ""},
		{"C", map[string]error{"spaces": noMajority, "read --stale": noMajority}, ""},
		{"", map[string]error{"spaces": noMajority}, ""}, // refused: the stale copy is empty, so the node may never have had the lot
		{"C", map[string]error{"spaces": noMajority}, "ok   1 vehicle saved in ~lot, as larry knew the lot 1m01s ago; larry has no majority, so other nodes may have later changes\n"},
		{"C", map[string]error{"spaces": lot.Refuse(lot.Unreachable, phrase.TwoLots+"; gary keeps the older one")},
			"ok   1 vehicle saved in ~lot, as larry knew the lot 1m01s ago; there are two lots, and the file has only the vehicles of this one\n"},
		{"", nil, "ok   0 vehicles saved in ~lot\n"},
		{"D E F", nil, "ok   3 vehicles saved in ~lot\n"},
	} {
		session.plates, session.errs = strings.Fields(c.plates), c.errs
		s.out.Reset()
		err := s.Exec(t.Context(), "save ~lot")
		if (err == nil) != (c.answer != "") || s.out.String() != c.answer {
			t.Errorf("step %d: save answers %q, %v, want %q", i, s.out.String(), err, c.answer)
		}
		if c.answer != "" {
			want = session.plates
		}
		f, err := os.Open(filepath.Join(dir, "homelot"))
		if err != nil {
			t.Fatal(err)
		}
		saved, err := lotfile.Read("x", f)
		f.Close()
		got := mapSlice(saved.Vehicles, func(v lot.Vehicle) string { return string(v.Plate) })
		if err != nil {
			t.Errorf("step %d: cannot read back the saved lot: %v", i, err)
		} else {
			if !slices.Equal(got, want) {
				t.Errorf("step %d: saved lot has plates %q, want %q", i, got, want)
			}
			if saved.Spaces != 33 {
				t.Errorf("step %d: saved lot has %d spaces, want 33", i, saved.Spaces)
			}
			if saved.Gates != 11 {
				t.Errorf("step %d: saved lot has %d gates, want 11", i, saved.Gates)
			}
			if saved.Ledger != "raft" {
				t.Errorf(`step %d: saved lot has ledger %q, want "raft"`, i, saved.Ledger)
			}
		}
		checkFileNames(t, dir, fmt.Sprint("step ", i), "homelot")
	}
	if err := s.Exec(t.Context(), `save "~lot"`); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "~lot")); err != nil {
		t.Errorf("in quotes, ~ is a letter: %v", err)
	}
}
