package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// When stdin is a terminal, a typo must not be fatal, even if stdout is a pipe.
func TestTypoWithPipedOutput(t *testing.T) {
	script := strings.Replace(windowScript, `parking "$@"; code=$?`, `{ parking "$@"; echo $? >~/code; } | cat; code=$(cat ~/code)`, 1)
	for name, end := range map[string]string{"quit": "quit\n", "Ctrl-D": "\x04"} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			larry := h.openScript(script, 20, "--sname", "larry")
			larry.send("track_entry ONE 1\n")
			larry.expect("^ok ")
			for _, w := range []*window{h.openScript(script, 20, "attach", "larry"), larry} {
				w.send("raed\n")
				w.expect("^error: ")
				w.send("spaces\n")
				w.expect("1 taken")
				w.send(end)
				w.expectExit(0)
			}
		})
	}
}

// A broken stdout pipe must make "parking attach" exit. A node must keep running, because it holds the lot.
func TestClosedOutputPipe(t *testing.T) {
	const pipeline = `{ parking "$@"; echo $? >~/code; } | { exec <&-; echo pipe closed; }; code=$(cat ~/code)`
	script := strings.Replace(windowScript, `parking "$@"; code=$?`, pipeline, 1)
	h := newHost(t)
	larry := h.openScript(script, 20, "--sname", "larry")
	larry.expect("pipe closed")
	larry.send("help\n")
	larry.expect("broken pipe")

	attached := h.openScript(script, 20, "attach", "larry")
	attached.expect("pipe closed")
	attached.send("spaces\n")
	attached.expectExit(1)

	larry.send("quit\n")
	larry.expectExit(0)
}

func TestNullInputMentionsServe(t *testing.T) {
	h := newHost(t)
	for _, c := range []struct {
		name       string
		mode, code int
		args       []string
		mentions   bool
	}{
		{"& in a script", os.O_RDONLY, 0, nil, true},
		{"nohup", os.O_WRONLY, 1, nil, true},
		{"-c", os.O_RDONLY, 0, []string{"-c", "spaces"}, false},
	} {
		null, err := os.OpenFile(os.DevNull, c.mode, 0)
		if err != nil {
			t.Fatal(err)
		}
		var stderr strings.Builder
		cmd := exec.Command("parking", append(c.args, "--sname", "larry")...)
		cmd.Env, cmd.Stdin, cmd.Stderr = h.env, null, &stderr
		_ = cmd.Run()
		null.Close()
		if code := cmd.ProcessState.ExitCode(); code != c.code || strings.Contains(stderr.String(), "parking serve") != c.mentions {
			t.Errorf("%s: exit code %d after\n%s", c.name, code, &stderr)
		}
	}
}
