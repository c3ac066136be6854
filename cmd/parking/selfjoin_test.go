package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A script runs its own node, which may happen to listen on the --join address. It must not mistake itself for the node
// it meant to join. Here larry gets that address by reusing its previous port; on a real network, a script gets it by
// taking the default port, 7946, if that is free.
func TestScriptDoesNotJoinItself(t *testing.T) {
	h := newHost(t)
	own, other := "127.0.0.1:"+freePort(t), "127.0.0.1:"+freePort(t)
	h.run("--sname", "larry", "--join", own, "--bind", own, "-c", "spaces")

	script := h.open(24, "--sname", "larry", "--join", own, "-c", "spaces")
	script.expect("cannot reach a node at " + own + ": only this process is listening there")
	script.expectExit(1)

	prompt := h.open(24, "--sname", "larry", "--join", own)
	prompt.expectPrompt("larry")
	prompt.send("quit\r")
	prompt.expectExit(0)

	h.open(24, "--sname", "gary", "--bind", other).expectPrompt("gary")
	h.run("--sname", "larry", "--join", own, "--join", other, "-c", "await members 2")
}

// A script must warn that its --join node is down. Otherwise the user couldn't tell that the output may be stale.
func TestScriptReportsMissingJoinNode(t *testing.T) {
	const note = "note: the --join node is down"
	h := newHost(t)
	own, other := "127.0.0.1:"+freePort(t), "127.0.0.1:"+freePort(t)
	check := func(when string, wantNotes int, flags ...string) {
		t.Helper()
		script := []string{"--sname", "larry", "--data", filepath.Join(h.dir, "data"), "-c", "spaces", "-c", "spaces"}
		cmd := exec.Command("parking", append(script, flags...)...)
		cmd.Env = h.env
		var stderr strings.Builder
		cmd.Stderr = &stderr
		stdout, err := cmd.Output()
		if want := strings.Repeat("100 spaces: 1 taken, 99 free\n", 2); err != nil || string(stdout) != want {
			t.Errorf("running a script %s: got %q, %v; want %q", when, stdout, err, want)
		}
		if got := strings.Count(stderr.String(), note); got != wantNotes {
			t.Errorf("running a script %s: got %q %d times in %q, want %d", when, note, got, &stderr, wantNotes)
		}
	}
	h.run("--sname", "larry", "--data", filepath.Join(h.dir, "data"), "--bind", own, "-c", "track_entry ONE 1")

	check("on its own --data", 1, "--join", own)
	check("as the --join node itself", 0, "--join", own, "--bind", own)
	check("without --join", 0)
	h.open(24, "--sname", "gary", "--bind", other).expectPrompt("gary")
	check("with a second --join node that is up", 0, "--join", own, "--join", other)
	check("beside a neighbour", 1, "--join", own)
}

// Reads through a Raft leader are up to date even if the --join node is down, so the note must not cast doubt on them.
func TestScriptTrustsRaftLeader(t *testing.T) {
	h := newHost(t)
	own := "127.0.0.1:" + freePort(t)
	h.run("--sname", "larry", "--bind", own, "-c", "spaces") // larry will reuse this port
	h.open(24, "--sname", "gary", "--ledger", "raft").expectPrompt("gary")
	h.open(24, "--sname", "harry", "--ledger", "raft").expectPrompt("harry")
	h.run("attach", "gary", "-c", "await gates 1 node", "-c", "track_entry ONE 1", "-c", "await converged 2 nodes")

	script := h.open(24, "--sname", "larry", "--ledger", "raft", "--join", own, "-c", "spaces")

	script.expect("note: the --join node is down, so this script gets the lot from the Raft leader")
	script.expect("1 taken")
	script.expectExit(0)
}

// While the --join node is down, a script must not overwrite an existing backup, because its own --data directory
// hasn't been updated since it last ran.
func TestScriptOnItsOwnDataKeepsBackup(t *testing.T) {
	h := newHost(t)
	own := "127.0.0.1:" + freePort(t)
	backup := filepath.Join(h.dir, "lot.json")
	flags := []string{"--sname", "larry", "--join", own, "--data", filepath.Join(h.dir, "data")}
	h.run("--sname", "gary", "-c", "save "+backup) // an empty backup, as if every vehicle had left
	h.run(append(flags, "--bind", own, "-c", "track_entry ONE 1")...)

	script := h.open(24, append(flags, "--format", "json", "-c", "save "+filepath.Join(h.dir, "new.json"), "-c", "save "+backup)...)

	script.expect(`{"ok":true,"stale":true`)
	script.expect("this node found only itself at --join")
	script.expectExit(1)
	if saved, err := os.ReadFile(backup); err != nil || strings.Contains(string(saved), "ONE") {
		t.Errorf("saving an older copy over the backup: got %q (%v), want the empty lot that it had", saved, err)
	}
}

// If its --join node is down, a script may join another local node instead. That node can be stale, say after
// restarting from an old directory, so "save" must refuse to overwrite a backup if vehicles would be lost.
func TestScriptBesideNeighbourKeepsSavedVehicles(t *testing.T) {
	h := newHost(t)
	own := "127.0.0.1:" + freePort(t)
	backup := filepath.Join(h.dir, "lot.json")
	flags := []string{"--sname", "larry", "--join", own}
	h.run(append(flags, "--bind", own, "-c", "track_entry ONE 1", "-c", "track_entry TWO 1", "-c", "save "+backup)...)
	h.open(24, "--sname", "gary").expectPrompt("gary")
	h.run("attach", "gary", "-c", "track_entry ONE 1")

	script := h.open(24, append(flags, "-c", "save "+backup)...)

	script.expect("this node found only itself at --join, so it won't replace a saved lot")
	script.expectExit(1)

	h.run("attach", "gary", "-c", "track_entry TWO 1", "-c", "track_entry THREE 1")
	if got := h.run(append(flags, "-c", "save "+backup)...); !strings.Contains(got, "3 vehicles saved") {
		t.Errorf("saving a lot that has all of the file's vehicles: got %q, want 3 vehicles saved", got)
	}
}
