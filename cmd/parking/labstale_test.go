package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func (h *testHost) refusal(node, command string) string {
	h.t.Helper()
	cmd := exec.Command("parking", "attach", node, "-c", command)
	cmd.Env = h.env
	out, err := cmd.CombinedOutput()
	if err == nil {
		h.t.Fatalf("%s succeeds: %s", command, out)
	}
	return string(out)
}

func TestLabWithStaleTmuxVariable(t *testing.T) {
	for _, kind := range []string{"no server", "new server", "closed pane"} {
		t.Run(kind, func(t *testing.T) {
			h := newTmuxHost(t, "TMUX_PANE=%7")
			socket, pid := filepath.Join(h.dir, "old"), "1"
			if kind != "no server" {
				if server := h.mustTmux("-S", socket, "new-session", "-d", "-P", "-F", "#{pid}", "cat"); kind == "closed pane" {
					pid = strings.TrimSpace(server)
				}
				t.Cleanup(func() { _, _ = h.tmux("-S", socket, "kill-server") })
			}
			stale := *h.testHost
			stale.env = append(slices.Clip(h.env), "TMUX="+socket+","+pid+",0")
			stale.open(40, "lab", "larry", "gary").expect("joined larry")
			h.awaitTitle("lab.1", "^gary .* taken$")
			h.run("attach", "larry", "-c", "restart gary", "-c", "await members 2")

			stale.serve("moe").awaitReady()
			if got := h.refusal("moe", "restart gary"); !strings.Contains(got, "gary was not started by the lab of moe") {
				t.Errorf("outside the lab, restart answers %s", got)
			}
		})
	}
}

// Inside tmux, "parking lab" exits immediately, and "go run" then deletes the binary. Restarting a node is impossible
// after that, so the error must suggest "go build".
func TestLabAfterGoRun(t *testing.T) {
	h := newTmuxHost(t)
	installed, err := exec.LookPath("parking")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(h.dir, "parking")
	if out, err := exec.Command("cp", installed, program).CombinedOutput(); err != nil {
		t.Fatalf("copying %s to %s: %v\n%s", installed, program, err, out)
	}
	// The node looks for its binary on PATH, because testscript strips the directory from os.Args[0]. Build a PATH that
	// has the tools the lab needs, but no other copy of parking.
	for _, tool := range []string{"tmux", "stty", "sleep"} {
		path, _ := exec.LookPath(tool)
		if err := os.Symlink(path, filepath.Join(h.dir, tool)); err != nil {
			t.Fatal(err)
		}
	}
	socket := h.mustTmux("new-session", "-d", "-x", "200", "-y", "40", "-P", "-F", "#{socket_path},#{pid},0", "cat")
	inside := *h.testHost
	inside.env = append(slices.Clip(h.env), "TMUX="+strings.TrimSpace(socket), "PATH="+h.dir)
	inside.open(40, "lab", "larry", "gary").expectExit(0)
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	h.awaitPane("parking-parking.1", "^gary>")
	if got := h.refusal("larry", "restart gary"); !strings.Contains(got, "go build") {
		t.Errorf("restart answers %s", got)
	}
	h.run("attach", "gary", "-c", "await members 2")

	h.mustTmux("send-keys", "-t", "parking-parking.1", "kill-node", "Enter")
	h.awaitPane("parking-parking.1", `Run "go build"`)
}
