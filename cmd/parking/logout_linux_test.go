package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parking/node/discover"
	"parking/node/lab/testkit"
)

// A node whose files were removed is reported as running. If a newer node takes its name, both say so, and the older one
// returns when the newer one exits.
func TestNodeAfterLogout(t *testing.T) {
	h := newHost(t, "PARKING_UI=off")
	dir := filepath.Join(h.dir, "run")
	older := h.start("larry")
	older.expectAnswer("track_entry ONE 1", "^ok ")
	nodes, err := discover.List(dir)
	if err != nil || len(nodes) != 1 {
		t.Fatal(nodes, err)
	}
	h.signal("larry", syscall.SIGSTOP) // so that it can't restore its files too early
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	h.expectFailure("larry is running, but its files in "+dir+" were removed", "attach", "larry")
	if _, err := os.Stat(dir); err == nil {
		t.Error("attach has created the runtime directory")
	}
	nameless := h.open(24, "-c", "spaces")
	nameless.expect("this node is called gary")
	nameless.expectExit(0)
	newer := h.open(24, "--sname", "larry")
	newer.expect("^note: this node has a lot of its own: larry is running, but its files ")
	newer.expectPrompt("larry")
	if err := syscall.Kill(nodes[0].PID, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	older.expect("this node is hidden: ")
	newer.send("quit\r")
	newer.expectExit(0)
	testkit.Await(t, "the older node's return", func() bool { return len(discover.Peek(dir)) == 1 })
	h.run("attach", "larry", "-c", "await vehicle ONE")
}
