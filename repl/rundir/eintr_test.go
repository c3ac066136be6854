package rundir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"parking/node/testkit/fulldisk"
)

// On CIFS and FUSE, any system call may fail with EINTR, so faccessat and flock must be retried. "1+2" injects EINTR
// into every second call.
func TestInterruptedCalls(t *testing.T) {
	larry := id("larry")
	lock := filepath.Base(pathsOf("", larry.fileStem()).lock)
	fault := fulldisk.Fault{Calls: []string{"faccessat", "flock"}, Error: "EINTR", When: "1+2", Files: []string{"", ".", lock}}
	fulldisk.Inject(t, fault, func(dir string) {
		if _, err := RuntimeDir(dir, ""); err != nil {
			t.Error(err)
		}
		c, err := ReserveName(dir, larry)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Release()
		if err := c.Publish("127.0.0.1:1", 1); err != nil {
			t.Error(err)
		}
		if live, err := List(dir); err != nil || len(live) != 1 {
			t.Errorf("the live nodes are %v, %v; want larry", live, err)
		}
		if _, err := ReserveName(dir, larry); !errors.Is(err, ErrNameTaken) {
			t.Errorf("a second larry: %v", err)
		}
	})
}

// CIFS and FUSE flush a file on close, so close can fail with EINTR. ReplaceFile must still succeed.
func TestInterruptedClose(t *testing.T) {
	fault := fulldisk.Fault{Calls: []string{"close"}, Error: "EINTR", When: "1", Files: []string{"larry.tmp"}}
	fulldisk.Inject(t, fault, func(dir string) {
		path := filepath.Join(dir, "larry.json")
		err := ReplaceFile(path, filepath.Join(dir, "larry.tmp"), []byte("{}"))
		if text, _ := os.ReadFile(path); err != nil || string(text) != "{}" {
			t.Errorf("the file has %q, %v", text, err)
		}
	})
}
