package host

import (
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"
	"parking/repl/rundir"
	"parking/repl/settings"
)

func TestSharesCookie(t *testing.T) {
	entry := func(name, cluster, cookie, second string, retired ...string) rundir.LiveNode {
		return rundir.LiveNode{ID: rundir.ID{Name: name, Cluster: cluster, Fingerprint: cookie}, Second: second, Retired: retired}
	}
	nodes := []rundir.LiveNode{
		entry("switched", "parking", "new", "old"),
		entry("waiting", "parking", "old", ""),
		entry("other-cluster", "other", "old", ""),
		entry("rotated", "parking", "y", "", "x"),
		entry("newcomer", "parking", "y", ""),
		entry("away", "parking", "x", ""),
		entry("stranger", "parking", "z", ""),
		entry("left-side", "parking", "l", "", "common"),
		entry("right-side", "parking", "r", "", "common"),
	}
	for _, want := range [][]rundir.LiveNode{nodes[:2], nodes[2:3], nodes[3:6], nodes[6:7], nodes[7:8], nodes[8:]} {
		for _, own := range want {
			got := filter(nodes, func(e rundir.LiveNode) bool { return sharesCookie(nodes, own, e) })
			if !slices.EqualFunc(got, want, func(a, b rundir.LiveNode) bool { return a.ID == b.ID }) {
				t.Errorf("the mates of %s are %s, want %s", own.Name, formatNodeNames(got), formatNodeNames(want))
			}
		}
	}
}

// During a cookie rotation, a node's record in the runtime directory must list both cookies' fingerprints.
func TestEntryDuringRotation(t *testing.T) {
	const old, next = "0123456789abcdef", "fedcba9876543210"
	dir, id := testkit.ShortDir(t), rundir.ID{Name: "larry", Cluster: "parking", Fingerprint: old}
	d := &directory{Reservation: register(t, dir, id), path: dir, ownID: id}
	for _, cookies := range [][]string{{old, next}, {next, old}, {next}} {
		if err := d.Accept(cookies, nil); err != nil {
			t.Fatal(err)
		}
		if all, _ := rundir.List(dir); len(all) != 1 || all[0].Fingerprint+all[0].Second != strings.Join(cookies, "") {
			t.Errorf("with the cookies %s, the entries are %+v", cookies, all)
		}
	}
}

// A node started without XDG_RUNTIME_DIR registers in the default runtime directory, so a user who has that variable
// set looks in the wrong place. FindNode's error must explain how to reach the node.
func TestNodeInDefaultDirectory(t *testing.T) {
	dir, err := rundir.RuntimeDir("", "")
	testkit.Needs(t, "the default runtime directory", err)
	id := rundir.ID{Name: "t" + strings.ToLower(rand.Text()), Cluster: "test", Fingerprint: "0123456789abcdef"}
	t.Cleanup(func() {
		files, _ := filepath.Glob(filepath.Join(dir, id.Name+"-*"))
		for _, f := range files {
			os.Remove(f)
		}
	})
	register(t, dir, id)
	env := settings.Env{"XDG_RUNTIME_DIR=" + testkit.ShortDir(t)}
	if _, err := FindNode(env, id.Name, ""); err == nil || !strings.HasSuffix(err.Error(), "PARKING_RUNTIME_DIR="+dir) {
		t.Errorf("with XDG_RUNTIME_DIR: %v", err)
	}
	if _, err := FindNode(append(env, "PARKING_RUNTIME_DIR="+dir), id.Name, ""); err != nil {
		t.Errorf("after following the advice: %v", err)
	}
	if _, err := FindNode(append(env, "PARKING_RUNTIME_DIR="+testkit.ShortDir(t)), id.Name, ""); err == nil ||
		!strings.HasPrefix(err.Error(), "no node named") {
		t.Errorf("with a directory of the user's choice: %v", err)
	}
}

// register fakes a running node by creating its files in dir.
func register(t *testing.T, dir string, id rundir.ID) *rundir.Reservation {
	t.Helper()
	r, err := rundir.ReserveName(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Release() })
	l, err := net.Listen("unix", r.Socket())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	r.Describe(func(e *rundir.LiveNode) { e.PID = os.Getppid() })
	if err := r.Publish("127.0.0.1:7946", 1); err != nil {
		t.Fatal(err)
	}
	return r
}
