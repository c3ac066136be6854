package repl

import (
	"context"
	"io"
	"testing"
)

// IsSaved must depend only on the vehicles and settings, not on where the gates run.
func TestLotStaysSaved(t *testing.T) {
	dir := t.TempDir()
	withCluster(t, func(t *testing.T, l *testCluster) {
		ann, ben := l.start("ann"), l.start("ben")
		s := &Shell{Session: ann.Engine, Name: "ann", Out: io.Discard, Remarks: io.Discard, SaveDir: dir}
		s.Connect = func(context.Context, string) (Session, func(), error) { return ben.Engine, func() {}, nil }
		for _, step := range []struct {
			lines   string
			isSaved bool
		}{
			{"track_entry ONE 1", false},
			{"save first", true},
			{"gate 1 move ben", true},
			{"gate 2 enter TWO", false},
			{"gate 2 exit TWO", true},
			{"set spaces 50", false},
			{"set spaces 100", true},
			{"set gates 5", false},
			{"await converged\nben> save second\ngate 1 move ann", true},
			{"track_exit ONE\ntrack_entry ONE 1", false},
			{"await converged\nben>\nsave third\nann>\ngate 1 move ben", true},
			{"track_exit ONE\nload first\ngate 1 move ann", true},
		} {
			if err := s.Exec(t.Context(), step.lines); err != nil {
				t.Fatalf("Exec(%q): unexpected error: %v", step.lines, err)
			}
			if got := ann.IsSaved(ann.node.Read()); got != step.isSaved {
				t.Errorf("after %q, IsSaved = %v", step.lines, got)
			}
		}
	})
}

// If the lot changes after "save" has read it, IsSaved must report false, unless the change only moved a gate. IsSaved
// must also work with terminals older than 0.5.0, which don't tell the node when a save starts.
func TestChangeDuringSave(t *testing.T) {
	for name, c := range map[string]struct {
		beforeRead, afterRead string
		isSaved               bool
	}{
		"old terminal":     {"", "", true},
		"a gate moves":     {saveReportPrefix, "gate 1 move ben", true},
		"a vehicle enters": {saveReportPrefix, "track_entry TWO 1", false},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, l *testCluster) {
				ann := l.start("ann")
				l.start("ben")
				ann.mustExec("track_entry ONE 1")
				ann.mustExec(c.beforeRead)
				digest := digestHex(ann.node.Digest())
				ann.mustExec(c.afterRead)
				ann.mustExec(saveReportPrefix + digest)
				if got := ann.IsSaved(ann.node.Read()); got != c.isSaved {
					t.Errorf("IsSaved = %v", got)
				}
			})
		})
	}
}
