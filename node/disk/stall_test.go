package disk

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A sync that hangs is an error after Timeout. But an hour in which the process does not run is no reason for it.
func TestHangingSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := new(Memory)
		j, _ := mustOpen(t, fs)
		j.OnStall = func(time.Duration) { time.Sleep(time.Hour) } // stops the count of the time, as a pause does
		fs.BeforeSync = func() error { time.Sleep(time.Hour + 10*time.Second); return nil }
		fill(t, j, 1, 1)
		j.OnStall = nil
		began := time.Now()
		_ = j.Append(numberRecord('+', 2))
		if err := errors.Join(j.Sync(), j.Close()); !errors.Is(err, errHangs) || time.Since(began) != j.Timeout {
			t.Errorf("after %v, the error is %v", time.Since(began), err)
		}
		time.Sleep(2 * time.Hour) // the sync that has stayed behind ends
	})
}

// Append does not wait for the syncs with which Compact begins a segment. Its record reaches the new segment.
func TestAppendDuringCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := new(Memory)
		j, _ := mustOpen(t, fs)
		fill(t, j, 1, 2)
		fs.BeforeSync = func() error { time.Sleep(5 * time.Second); return nil }
		go compact(j, 2)
		synctest.Wait()
		if err := j.Append(numberRecord('+', 3)); err != nil || j.AwaitWritten(time.Second) || !j.AwaitWritten(time.Minute) {
			t.Errorf("the record is written too early or never: %v", err)
		}
		killed := fs.AfterKill()
		killed.BeforeSync = nil
		if _, count := mustOpen(t, killed); count != 3 {
			t.Errorf("the count is %d", count)
		}
		time.Sleep(time.Minute) // the snapshot is complete
	})
}
