package demo

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creack/pty"

	"parking/cmd/internal/session"
	"parking/node/testkit"
)

func TestNotesWrapOnlyInTerminals(t *testing.T) {
	const note = "you can play the steps there, or in this terminal\n\n  learn 1  plays the first lesson of a short course\n"
	window, tty, err := pty.Open()
	testkit.Needs(t, "a pseudo-terminal", err)
	defer window.Close()
	defer tty.Close()
	if err := pty.Setsize(tty, &pty.Winsize{Rows: 24, Cols: 44}); err != nil {
		t.Fatal(err)
	}
	var shown testkit.Output
	go func() { _, _ = io.Copy(&shown, window) }()
	printNote(tty, note)
	const want = "you can play the steps there, or in this\nterminal\n\n  learn 1  plays the first lesson of a short\n           course\n"
	if !shown.Poll(testkit.Patience, func(text string) bool { return strings.ReplaceAll(text, "\r", "") == want }) {
		t.Errorf("the terminal shows\n%s", shown.String())
	}

	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	printNote(log, note)
	if text, err := os.ReadFile(log.Name()); string(text) != note {
		t.Errorf("the file has %q, %v", text, err)
	}
}

func TestProseWraps(t *testing.T) {
	var shown strings.Builder
	screen := &session.Screen{Out: &shown, Width: 20}
	if err := screen.Show(t.Context(), session.Scene{Prose: "A vehicle comes through a gate."}); err != nil {
		t.Fatal(err)
	}
	if want := "A vehicle comes\nthrough a gate.\n"; shown.String() != want {
		t.Errorf("got %q, want %q", &shown, want)
	}
}

func TestAnswersWrap(t *testing.T) {
	const wide = "  /a/very/long/path/to/the/program learn"
	for answer, want := range map[string]string{
		" gates  split  gates 1-4 ran on two nodes for 4 s\n":   " gates  split  gates 1-4 ran on two nodes\n               for 4 s\n",
		" crdt allows nodes that cannot reach each other\n":     " crdt allows nodes that cannot reach each\n other\n",
		"# Timing can decide how this story goes, so beware.\n": "# Timing can decide how this story goes, so beware.\n",
		wide + "  plays the first lesson\n":                     wide + " \n      plays the first lesson\n",
		strings.Repeat("x", 50) + "\n":                          strings.Repeat("x", 50) + "\n",
	} {
		var shown strings.Builder
		screen := &session.Screen{Out: &shown, Width: 44}
		if err := screen.Show(t.Context(), session.Scene{Answer: answer}); err != nil || shown.String() != want {
			t.Errorf("got %q, %v; want %q", &shown, err, want)
		}
	}
}
