package history

import (
	"testing"
	"time"
	"unsafe"
)

// ago returns a past time whose age differs between the wall clock and the monotonic clock. Package time can't
// construct one, hence unsafe.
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
		"the clock was set back":               {-time.Hour, -time.Minute, 0}, // the minute is slack for a busy machine
	} {
		t.Run(name, func(t *testing.T) {
			l, err := NewLog(new(Memory), larry, "crdt")
			if err != nil {
				t.Fatal(err)
			}
			l.lastBeat = ago(t, c.wall, c.monotonic)
			l.Segments() // a verdict may read the log before the first heartbeat
			l.Heartbeat()
			if h, _ := Read(l.Segments()); h.Records.Len() != c.records {
				t.Errorf("the log has %+v, want %d records", records(h), c.records)
			}
		})
	}
}
