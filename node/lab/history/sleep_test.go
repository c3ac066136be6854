package history

import (
	"testing"
	"time"
	"unsafe"
)

// ago returns a time that has one age by the wall clock and another by the monotonic clock. It uses unsafe because
// package time can't construct such a value.
func ago(t *testing.T, wall, monotonic time.Duration) time.Time {
	t.Helper()
	now := time.Now()
	then := now.Add(-wall)
	(*struct {
		_         uint64
		monotonic time.Duration
	})(unsafe.Pointer(&then)).monotonic += wall - monotonic
	if now.Sub(then) != monotonic || now.Round(0).Sub(then) != wall {
		t.Fatal("the layout of time.Time has changed")
	}
	return then
}

func TestStallOnEitherClock(t *testing.T) {
	for name, c := range map[string]struct {
		wall, monotonic time.Duration
		records         int
	}{
		"the host has slept":                   {time.Hour, 0, 2},
		"the clock was set back during a stop": {-time.Hour, time.Minute, 2},
		// The monotonic age is negative so that a slow test machine isn't mistaken for a stall.
		"the clock was set back": {-time.Hour, -time.Minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := NewLog(new(Memory), larry, "crdt")
			if err != nil {
				t.Fatal(err)
			}
			l.lastBeat = ago(t, c.wall, c.monotonic)
			l.Segments() // a verdict may read the log first, which must not hide the stall
			l.Heartbeat()
			if h, _ := Read(l.Segments()); h.Records.Len() != c.records {
				t.Errorf("the log has %+v, want %d records", records(h), c.records)
			}
		})
	}
}
