package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node must recreate its runtime files if they are deleted, so that attach can find it and its name stays reserved.
func TestRemovedFilesAreRestored(t *testing.T) {
	h := newHost(t)
	larry := h.serve("larry").awaitReady()
	files, err := filepath.Glob(filepath.Join(h.dir, "run", "larry-*"))
	if err != nil || len(files) != 3 {
		t.Fatalf("larry has the files %q, %v; want a lock, an entry and a socket", files, err)
	}
	for _, path := range files {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	larry.awaitLog("this node's files are back in the runtime directory; somebody had removed them", "level")
	if out := h.run("attach", "larry", "-c", "members"); !strings.Contains(out, "this node") {
		t.Errorf("members answers %q", out)
	}
	h.startService("larry").expectExit(1)
}
