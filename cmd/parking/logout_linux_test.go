package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parking/node/testkit"
	"parking/repl/rundir"
)

// Logging out can delete a running node's runtime directory. "parking attach" must still report that the node is
// running. If a new node then takes the same name, both must warn, and the old node must become reachable again when
// the new one exits.
func TestNodeAfterLogout(t *testing.T) {
	h := newHost(t, "PARKING_UI=off")
	dir := filepath.Join(h.dir, "run")
	older := h.start("larry")
	older.expectAnswer("track_entry ONE 1", "^ok ")
	nodes, err := rundir.List(dir)
	if err != nil || len(nodes) != 1 {
		t.Fatal(nodes, err)
	}
	h.signal("larry", syscall.SIGSTOP) // so that larry can't recreate its runtime files yet
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	h.expectFailure("a node called larry is running, but its files are missing from "+dir, "attach", "larry")
	if _, err := os.Stat(dir); err == nil {
		t.Error("attach has created the runtime directory")
	}
	h.expectFailure("this script has found no lot to join: a node called larry is running, but its files are missing", "-c", "spaces")
	for cluster, name := range map[string]string{"parking": "gary", "other": "larry"} {
		nameless := h.open(24, "--cluster", cluster, "--discover", "none", "-c", "spaces")
		nameless.expect("using the name " + name)
		nameless.expectExit(0)
	}
	newer := h.open(24, "--sname", "larry")
	newer.expect("^note: this node found nobody to join: a node called larry is running, but its files ")
	newer.expectPrompt("larry")
	if err := syscall.Kill(nodes[0].PID, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	older.expect(`this node \(process \d+\) is hidden: `)
	newer.send("quit\r")
	newer.expectExit(0)
	testkit.Await(t, "the older node's return", func() bool { return len(rundir.Peek(dir)) == 1 })
	h.run("attach", "larry", "-c", "await vehicle ONE")
}

// A command prefixed with "larry>" must not go to an unrelated node that took larry's name after a logout.
func TestPrefixAfterLogout(t *testing.T) {
	h := newHost(t, "PARKING_UI=off")
	dir := filepath.Join(h.dir, "run")
	h.start("larry")
	gary := h.start("gary")
	nodes, err := rundir.List(dir)
	if err != nil || len(nodes) != 2 {
		t.Fatal(nodes, err)
	}
	h.signal("larry", syscall.SIGSTOP)
	h.signal("gary", syscall.SIGSTOP)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	h.start("larry")
	for _, e := range nodes {
		if err := syscall.Kill(e.PID, syscall.SIGCONT); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Await(t, "gary's return", func() bool { return len(rundir.Peek(dir)) == 2 })
	gary.expectAnswer("larry> track_entry STRAY 1", "^error: the larry on this computer is not a member of this lot; ")
}
