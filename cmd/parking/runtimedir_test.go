package main

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

// A node must warn if another user controls its runtime directory, except in a Kubernetes pod, where the directory is a
// private emptyDir volume.
func TestExposedRuntimeDir(t *testing.T) {
	h := newHost(t)
	dir := filepath.Join(h.dir, "run")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	testkit.GiveAway(t, dir, 12345, -1)
	// With --pod-ip, a node won't pick a free port, so pass one. Keeping that port busy makes the node exit right after
	// it has checked the directory.
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for flag, want := range map[string]bool{"--sname=larry": true, "--pod-ip=127.0.0.1": false} {
		c := exec.Command("parking", flag, "--bind", taken.Addr().String(), "-c", "spaces")
		c.Env = h.env
		out, _ := c.CombinedOutput()
		warns := strings.Contains(string(out), "another user can replace files in "+dir)
		if !strings.Contains(string(out), "is already in use") || warns != want {
			t.Errorf("with %s: %s", flag, out)
		}
	}
}
