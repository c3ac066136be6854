package host

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// The history directory must stay locked until the last node releases it, because the lock keeps systemd-tmpfiles from
// deleting its files.
func TestLockSharedStopsCleaners(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "history")
	first, err := lockShared(dir)
	if err != nil {
		t.Fatal(err)
	}
	second, err := lockShared(dir)
	if err != nil {
		t.Fatal(err)
	}
	cleaner, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer cleaner.Close()
	canClean := func() bool {
		err := syscall.Flock(int(cleaner.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err != nil && !errors.Is(err, syscall.EWOULDBLOCK) {
			t.Fatal(err)
		}
		return err == nil
	}
	first.Close()
	if canClean() {
		t.Error("a cleaner can lock the directory while a node runs")
	}
	second.Close()
	if !canClean() {
		t.Error("a cleaner cannot lock the directory after the last node has ended")
	}
}
