package main

import (
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

// A script's node may be listening on the --join address itself. That doesn't count as an answer.
func TestScriptDoesNotJoinItself(t *testing.T) {
	h := newHost(t)
	own, other := "127.0.0.1:"+freePort(t), "127.0.0.1:"+freePort(t)
	flags := []string{"--sname", "larry", "--bind", own, "--data", filepath.Join(h.dir, "data")}
	h.run(append(flags, "-c", "track_entry ONE 1")...)
	h.open(24, "--sname", "gary", "--bind", other).expectPrompt("gary")

	script := h.open(24, append(flags, "--join", own, "-c", "spaces")...)

	script.expect("cannot reach a node at " + own + ": only this process is listening there")
	script.expectExit(1)
	h.run(append(flags, "--join", own, "--join", other, "-c", "await members 2")...)
}

// A pipe may start before its --join node. What counts is whether that node has answered by the first command.
func TestPipeChecksJoinAtFirstCommand(t *testing.T) {
	for name, c := range map[string]struct {
		flags     []string
		comesUp   bool
		wantCode  int
		wantShown string
	}{
		"named, and the node comes up":   {[]string{"--sname", "moe"}, true, 0, "1 taken"},
		"named, and it stays down":       {[]string{"--sname", "moe"}, false, 1, "start that node first"},
		"unnamed, and the node comes up": {nil, true, 0, "1 taken"},
		"unnamed, and it stays down":     {nil, false, 1, "start that node first"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			addr := "127.0.0.1:" + freePort(t)
			cmd := exec.Command("parking", append(c.flags, "--join", addr, "--discover", "none")...)
			cmd.Env = h.env
			var stdout testkit.Output
			cmd.Stdout = &stdout
			in, err := cmd.StdinPipe()
			if err != nil {
				t.Fatal(err)
			}
			pipe, err := testkit.Launch(cmd)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(pipe.Kill)
			_, _ = io.WriteString(in, "# not a command\n")
			testkit.Await(t, "a retry", func() bool { return strings.Contains(pipe.Log.String(), "trying again") })
			if c.comesUp {
				h.open(24, "--sname", "larry", "--bind", addr, "--discover", "none").expectPrompt("larry")
				h.run("attach", "larry", "-c", "track_entry ONE 1")
			}

			_, _ = io.WriteString(in, "spaces\nquit\n")

			testkit.Await(t, "the pipe's exit", pipe.HasEnded)
			shown := pipe.Log.String() + stdout.String()
			if code := pipe.ProcessState.ExitCode(); code != c.wantCode || !strings.Contains(shown, c.wantShown) {
				t.Errorf("sending a command: got status %d after %q, want %d after %q", code, shown, c.wantCode, c.wantShown)
			}
		})
	}
}
