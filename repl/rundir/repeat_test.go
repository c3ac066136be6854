package rundir

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/testkit"
)

// changedID returns larry's ID after the nth cookie change.
func changedID(n int) ID { return ID{"larry", "parking", fmt.Sprintf("%016x", n)} }

// However often a node changes its cookie, it must have exactly one entry, one lock and one working socket.
func TestCookieChangesAgainAndAgain(t *testing.T) {
	dir := testkit.ShortDir(t)
	c := publish(t, dir, id("larry"), "127.0.0.1:7946")
	listener, err := net.Listen("unix", c.Socket())
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var retired []string
	for n := range maxRetired + 3 {
		next := changedID(n)
		retired = append(retired, fmt.Sprintf("%016x", 100+n))
		for range 2 { // the second call must be a no-op
			if err := c.ChangeCookie(next.Fingerprint, retired); err != nil {
				t.Fatal(err)
			}
		}
		got, err := List(dir)
		if err != nil {
			t.Fatalf("after cookie change %d, List returned %v, want no error", n, err)
		}
		if len(got) != 1 {
			t.Fatalf("after cookie change %d, List = %+v, want one entry", n, got)
		}
		if got[0].ID != next {
			t.Fatalf("after cookie change %d, the entry has ID = %+v, want %+v", n, got[0].ID, next)
		}
		if want := c.Socket(); got[0].Socket != want {
			t.Fatalf("after cookie change %d, the entry has Socket = %q, want %q", n, got[0].Socket, want)
		}
		if want := "127.0.0.1:7946"; got[0].Addr != want {
			t.Fatalf("after cookie change %d, the entry has Addr = %q, want %q", n, got[0].Addr, want)
		}
		if want := retired[max(0, len(retired)-maxRetired):]; fmt.Sprint(got[0].Retired) != fmt.Sprint(want) {
			t.Errorf("after change %d, these cookies have retired: %v, want %v", n, got[0].Retired, want)
		}
		if files := fileExtensions(t, dir); files != ".json .lock .sock" {
			t.Errorf("after change %d, the directory has %s", n, files)
		}
		conn, err := net.Dial("unix", c.Socket())
		if err != nil {
			t.Fatalf("after change %d: %v", n, err)
		}
		conn.Close()
		if _, err := ReserveName(dir, next); !errors.Is(err, ErrNameTaken) {
			t.Errorf("after change %d, another process can claim the name: %v", n, err)
		}
		if err := reserve(t, dir, id("larry")).Release(); err != nil { // the name must be free under the original cookie
			t.Fatal(err)
		}
	}
}

// A failed cookie change must leave the node listed under the old cookie. Its name must stay free under the new cookie,
// so that a retry can succeed.
func TestFailedChangeOfCookie(t *testing.T) {
	dir := testkit.ShortDir(t)
	c := publish(t, dir, id("larry"), "127.0.0.1:7946")
	listener, err := net.Listen("unix", c.Socket())
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	next := changedID(1)
	obstacle := pathsOf(dir, next.fileStem()).socket // a directory here keeps ChangeCookie from moving the socket
	for range 2 {
		if err := os.MkdirAll(filepath.Join(obstacle, "x"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := c.ChangeCookie(next.Fingerprint, nil); !errors.Is(err, ErrRuntimeDir) {
			t.Errorf("with an obstacle: %v", err)
		}
		if got, err := List(dir); err != nil || len(got) != 1 || got[0].ID != id("larry") || got[0].Socket != c.Socket() {
			t.Errorf("after a failed change: %+v, %v", got, err)
		}
		if _, err := os.Stat(pathsOf(dir, next.fileStem()).lock); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the lock of the new name is left: %v", err)
		}
	}
	if err := os.RemoveAll(obstacle); err != nil {
		t.Fatal(err)
	}
	other, err := ReserveName(dir, next)
	if err != nil {
		t.Fatalf("another process claims the free name: %v", err)
	}
	if err := c.ChangeCookie(next.Fingerprint, nil); !errors.Is(err, ErrNameTaken) {
		t.Errorf("with another process: %v", err)
	}
	if err := errors.Join(other.Release(), c.ChangeCookie(next.Fingerprint, nil)); err != nil {
		t.Error(err)
	}
	if got, err := List(dir); err != nil || len(got) != 1 || got[0].ID != next {
		t.Errorf("at last: %+v, %v", got, err)
	}
}

// Each call to List must prune at most maxPruned dead nodes, leaving the rest to later calls.
func TestEachListRemovesSomeDeadNodes(t *testing.T) {
	dir := testkit.ShortDir(t)
	const dead = 2*maxPruned + 1
	for i := range dead {
		if err := os.WriteFile(pathsOf(dir, id(fmt.Sprint("n", i)).fileStem()).lock, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []int{dead - maxPruned, 1, 0, 0} {
		listedNames(t, dir)
		if left := strings.Count(fileExtensions(t, dir), ".lock"); left != want {
			t.Errorf("%d dead nodes are left, want %d", left, want)
		}
	}
}
