package fulldisk

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// Fill must really fill the disk, and Fail must break only the chosen system call. This test also shows whether a
// machine can run the other tests that call Run.
func TestDisk(t *testing.T) {
	for _, failing := range []Syscall{"", Sync, Close, Rename} {
		t.Run("step "+string(failing), func(t *testing.T) {
			Run(t, 1<<16, func(d *Disk) {
				path := filepath.Join(d.Dir, "x")
				f, err := os.Create(path)
				if err != nil {
					t.Fatal(err)
				}
				d.Fill()
				if _, err := f.WriteString("x"); !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("a write to a full disk: %v", err)
				}
				d.Free()
				if _, err := f.WriteString("x"); err != nil {
					t.Errorf("a write after Free: %v", err)
				}
				if failing != "" {
					d.Fail(failing)
				}
				for step, err := range map[Syscall]error{Sync: f.Sync(), Rename: os.Rename(path, path+"2"), Close: f.Close()} {
					switch isFull := errors.Is(err, syscall.ENOSPC); {
					case step == failing && !isFull:
						t.Errorf("after Fail(%q), %s returned %v, want ENOSPC", failing, step, err)
					case step != failing && isFull:
						t.Errorf("%s returned %v, want no ENOSPC from a step that wasn't set to fail", step, err)
					}
				}
			})
		})
	}
}
