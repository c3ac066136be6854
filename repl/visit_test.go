package repl

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/lot"
)

// newVisitor returns a shell on larry that can connect to gary, and a counter of closed connections.
func newVisitor() (s *testShell, gary *echo, disconnected *int) {
	s, gary, disconnected = newTestShell(Options{}), new(echo), new(int)
	s.Name = "larry"
	s.Connect = func(_ context.Context, node string) (Session, func(), error) {
		if node != "gary" {
			return nil, nil, lot.Refuse(lot.Unreachable, "%s does not run here", node)
		}
		return gary, func() { *disconnected++ }, nil
	}
	return s, gary, disconnected
}

func TestPromptOfAnotherNodeRunsTheCommandThere(t *testing.T) {
	s, gary, disconnected := newVisitor()
	for _, line := range []string{"gary> read", "spaces", "larry> status", "gary> kill-node", "gary> # nothing", "faults"} {
		if err := s.Exec(t.Context(), line); err != nil {
			t.Errorf("Exec(%q): unexpected error: %v", line, err)
		}
	}
	checkEqual(t, "larry ran", strings.Join(s.echo.lines, "|"), "spaces|status|faults")
	checkEqual(t, "gary ran", strings.Join(gary.lines, "|"), "read|kill-node")
	checkEqual(t, "remarks", s.remarks.String(), "")
	if *disconnected != 2 {
		t.Errorf("%d of 2 connections were closed", *disconnected)
	}
	for line, want := range map[string]string{
		"moe> read":  "moe does not run here",
		"moe>":       "moe does not run here",
		"gary> quit": `"quit" works only at gary's own prompt; from here, "gary> kill-node" ends it`,
	} {
		if err := s.Exec(t.Context(), line); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}

func TestPromptMovesToAnotherNode(t *testing.T) {
	s, gary, disconnected := newVisitor()
	for _, line := range []string{"gary>", "read", "larry>", "spaces", "gary> ", "status", "gary>"} {
		if err := s.Exec(t.Context(), line); err != nil {
			t.Errorf("Exec(%q): unexpected error: %v", line, err)
		}
	}
	switch err := s.Exec(t.Context(), "quit"); {
	case !errors.Is(err, ErrQuit):
		t.Errorf("quit while visiting gary: got error %v, want ErrQuit", err)
	case s.Name != "gary":
		t.Errorf("after quit, the prompt is on %s, want it to stay on gary until Return", s.Name)
	case !s.Return():
		t.Error("Return() while visiting gary = false, want true")
	case s.Name != "larry":
		t.Errorf("after Return, the prompt is on %s, want larry", s.Name)
	case s.Return():
		t.Error("Return() when already back on larry = true, want false")
	}
	_ = s.Exec(t.Context(), "faults")
	checkEqual(t, "larry ran", strings.Join(s.echo.lines, "|"), "spaces|faults")
	checkEqual(t, "gary ran", strings.Join(gary.lines, "|"), "read|status")
	checkEqual(t, "remarks", s.remarks.String(), strings.Repeat("this prompt is on gary now; \"quit\" returns to larry\n", 2))
	if *disconnected != 2 {
		t.Errorf("%d of 2 connections were closed", *disconnected)
	}
}

// A node prefix such as "gary>" inside a sourced file must not send commands to that node.
func TestSourceStaysOnItsNode(t *testing.T) {
	s, gary, _ := newVisitor()
	path := filepath.Join(t.TempDir(), "commands")
	if err := os.WriteFile(path, []byte("gary> read\ngary>\nspaces\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.Exec(t.Context(), "source "+path); err != nil {
		t.Error(err)
	}
	checkEqual(t, "larry ran", strings.Join(s.echo.lines, "|"), "read|spaces")
	if len(gary.lines) > 0 {
		t.Errorf("gary ran %q", gary.lines)
	}
}
