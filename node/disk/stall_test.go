package disk

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A hung sync must fail after Timeout, but time during which the process is suspended must not count.
func TestHangingSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := new(Memory)
		j, _ := mustOpen(t, fs)
		j.OnStall = func(time.Duration) { time.Sleep(time.Hour) } // blocks the loop that counts towards Timeout, as a suspension would
		fs.BeforeSync = func() error { time.Sleep(time.Hour + 10*time.Second); return nil }
		fill(t, j, 1, 1)
		j.OnStall = nil
		began := time.Now()
		_ = j.Append(numberRecord('+', 2))
		if err := errors.Join(j.Sync(), j.Close()); !errors.Is(err, errTimedOut) || time.Since(began) != j.Timeout {
			t.Errorf("after %v, the error is %v", time.Since(began), err)
		}
		time.Sleep(2 * time.Hour) // let the abandoned sync finish
	})
}

// Compact syncs the disk before it starts a new segment. A concurrent Append must not wait for that sync, and its
// record must be written once the segment is ready.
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
		time.Sleep(time.Minute) // let the snapshot finish
	})
}

// A frozenFile is a segment whose writes hang for an hour.
type frozenFile struct{ File }

func (f frozenFile) writeDirectly(b []byte, offset int64) (int, error) {
	time.Sleep(time.Hour)
	return f.WriteAt(b, offset)
}

// With AwaitsWrites set, a hung write must trigger OnStall and time out, like a hung sync. If the write completes
// later, it must store the original record, even though another Append has been called since.
func TestHangingWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := new(Memory)
		j, _ := mustOpen(t, fs)
		fill(t, j, 1, 18) // stop at 18, since records 19 and 20 are small enough to share Append's buffer
		var warned time.Duration
		j.AwaitsWrites, j.file, j.OnStall = true, frozenFile{j.file}, func(d time.Duration) { warned = d }
		began := time.Now()
		err := j.Append(numberRecord('+', 19))
		_ = j.Append(numberRecord('+', 20))
		if !errors.Is(err, errTimedOut) || !errors.Is(j.Close(), errTimedOut) || warned != stallDelay || time.Since(began) != j.Timeout {
			t.Errorf("after %v and a warning after %v, the error is %v", time.Since(began), warned, err)
		}
		time.Sleep(time.Hour)
		if _, count := mustOpen(t, fs); count != 19 {
			t.Errorf("the count is %d", count)
		}
	})
}
