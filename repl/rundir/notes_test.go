package rundir

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"parking/node/testkit"
)

// A note is a small file that tells other local nodes about a process. It must last until it is removed or that process
// exits.
func TestNotes(t *testing.T) {
	dir := testkit.ShortDir(t)
	r, err := ReserveName(dir, ID{Name: "larry", Cluster: "parking", Fingerprint: "0123456789abcdef"})
	if err == nil {
		defer r.Release()
		err = r.Publish("127.0.0.1:7946", 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	const ofLarry, ofEnded = "0000000000000001-pause", "0000000000000002-pause"
	for _, step := range []struct {
		name string
		text []byte
		want string
	}{
		{ofLarry, nil, "map[]"},
		{ofEnded, []byte("a"), `map["` + ofEnded + `":"a"]`},
		{ofLarry, []byte("b"), `map["` + ofLarry + `":"b"]`},
		{ofLarry, []byte("c"), `map["` + ofLarry + `":"c"]`},
		{ofLarry, nil, "map[]"},
	} {
		if err := PostNote(dir, step.name, step.text); err != nil || fmt.Sprintf("%q", ReadNotes(dir)) != step.want {
			t.Errorf("after %s = %q: %q, %v; want %s", step.name, step.text, ReadNotes(dir), err, step.want)
		}
		os.WriteFile(filepath.Join(dir, notesDir, "README"), []byte("of another program"), 0o600)
	}
	if err := PostNote(dir, "../"+ofLarry, []byte("a")); err == nil {
		t.Error("a note outside the directory was accepted")
	}
}

// A note about a process must be kept while its PID is in use, even if List doesn't report that process.
func TestNoteOfUnlistedProcess(t *testing.T) {
	dir := testkit.ShortDir(t)
	const exists, exited = "0000000000000001-pause", "0000000000000002-pause"
	for name, pid := range map[string]int{exists: os.Getpid(), exited: 1<<31 - 1} {
		if err := PostNote(dir, name, fmt.Appendf(nil, `{"Process":{"PID":%d}}`, pid)); err != nil {
			t.Fatal(err)
		}
	}
	err := PostNote(dir, "0000000000000003-keeps", nil)
	if notes := ReadNotes(dir); err != nil || len(notes) != 1 || notes[exists] == nil {
		t.Errorf("the notes are %q, %v", notes, err)
	}
}
