package rundir

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parking/node/testkit/fulldisk"
)

// Rewriting a node's JSON file on a full disk must leave the old contents intact.
func TestEntryOnFullDisk(t *testing.T) {
	fulldisk.TestWriter(t, "larry.json", func(path string) error {
		if err := ReplaceFile(path, path+".tmp", []byte("{}")); err != nil {
			return fmt.Errorf("%s: %w", path, err) // TestWriter expects the path in the error; real callers add it too
		}
		return nil
	}, fulldisk.Close, fulldisk.Rename)
}

// On a full disk, reserving and publishing must fail with a clear error, and succeed under the same name once space is freed.
func TestClaimOnFullDisk(t *testing.T) {
	fulldisk.Run(t, 1<<20, func(d *fulldisk.Disk) {
		dir, id := filepath.Join(d.Dir, "parking"), ID{Cluster: "parking", Name: "larry", Fingerprint: strings.Repeat("0", 16)}
		mustFail := func(what string, err error) {
			if err == nil {
				t.Errorf("writing %s to a full disk succeeded, want an error", what)
				return
			}
			for _, want := range []string{dir, syscall.ENOSPC.Error()} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("writing %s to a full disk: got %v, want an error containing %q", what, err, want)
				}
			}
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("writing %s to a full disk: got %q, want a one-line error", what, err)
			}
		}
		d.Fill()
		_, err := ReserveName(dir, id)
		mustFail("the name", err)
		d.Free()
		c, err := ReserveName(dir, id)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Release()
		d.Fill()
		mustFail("the entry", c.Publish("127.0.0.1:1", 1))
		d.Free()
		if err := c.Publish("127.0.0.1:1", 1); err != nil {
			t.Error(err)
		}
	})
}
