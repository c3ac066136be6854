package repl

import (
	"cmp"
	"context"
	"fmt"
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
	s.mustExec(t, "quit")
	if s.Name != "larry" {
		t.Errorf("after quit, the prompt is on %s, want larry", s.Name)
	}
	if s.Return() {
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

// A prefix must mean the same in a script or a sourced file as at a prompt.
func TestPrefixesInScripts(t *testing.T) {
	const outOfReach = `script:1: gary can't be reached from here; leave out "gary>" to run the command on larry`
	for name, c := range map[string]struct {
		script, file string // script may source the file as ~/file
		noConnector  bool
		larry, gary  string // what each node must run
		err          string
	}{
		"one line":                    {script: "gary> read\nspaces", larry: "spaces", gary: "read"},
		"bare prefix until quit":      {script: "gary>\nread\nquit\nspaces\nquit\nfaults", larry: "spaces", gary: "read", err: ErrQuit.Error()},
		"visited node dies":           {script: "gary>\nkill-node\nspaces", larry: "spaces", gary: "kill-node"},
		"unreachable":                 {script: "moe> read\nspaces", err: "script:1: moe does not run here"},
		"unreachable, bare":           {script: "moe>\nspaces", err: "script:1: moe does not run here"},
		"no Connector":                {script: "gary> read\nspaces", noConnector: true, err: outOfReach},
		"no Connector, bare":          {script: "gary>\nspaces", noConnector: true, err: outOfReach},
		"no Connector, own name":      {script: "larry> read\nlarry>\nspaces", noConnector: true, larry: "read|spaces"},
		"in a file":                   {script: "source ~/file", file: "gary> read\nspaces", larry: "spaces", gary: "read"},
		"unreachable in a file":       {script: "source ~/file", file: "moe> read\nspaces", err: "script:1: ~/file:1: moe does not run here"},
		"bare prefix ends with file":  {script: "source ~/file\nspaces", file: "gary>\nread", larry: "spaces", gary: "read"},
		"quit in a file ends a visit": {script: "source ~/file", file: "gary>\nread\nquit\nspaces", larry: "spaces", gary: "read"},
		"visit outlasts a file":       {script: "gary>\nsource ~/file\nfaults\nquit\nspaces", file: "read", larry: "spaces", gary: "read|faults"},
		"file on another node":        {script: "gary> source ~/file\nspaces", file: "read", larry: "spaces", gary: "read"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			writeFiles(t, dir, map[string]string{"file": c.file})
			s, gary, _ := newVisitor()
			s.Expand = expandHome(dir)
			if c.noConnector {
				s.Connect = nil
			}

			err := s.Run(t.Context(), "script", strings.NewReader(c.script))

			checkEqual(t, "the script's error", fmt.Sprint(err), cmp.Or(c.err, "<nil>"))
			checkEqual(t, "larry ran", strings.Join(s.echo.lines, "|"), c.larry)
			checkEqual(t, "gary ran", strings.Join(gary.lines, "|"), c.gary)
		})
	}
}
