package bench

import (
	"context"
	"slices"
	"testing"
	"time"

	"parking/cmd/internal/bench/wire"
)

func TestArrivalsOnlyOnce(t *testing.T) {
	a := arrivals{prefix: "~a", first: 10, seen: make([]bool, 3), unsent: &wire.EntriesReply{}}
	for _, number := range []uint64{9, 10, 12, 10, 13} {
		a.add(number, time.Unix(0, int64(number)), false)
	}
	if got := a.takeUnsent(); !slices.Equal(got.Entries, []uint32{0, 2}) || !slices.Equal(got.At, []int64{10, 12}) {
		t.Errorf("arrivals of %v at %v, want the first and the third", got.Entries, got.At)
	}
}

func TestSleepUntil(t *testing.T) {
	due := time.Now().Add(2500 * time.Microsecond)
	timer, err := newPreciseTimer()
	if err != nil {
		t.Fatal(err)
	}
	defer timer.close()
	if !timer.sleepUntil(t.Context(), due) || time.Now().Before(due) || !timer.sleepUntil(t.Context(), due) {
		t.Error("it ended too early, or reports the end of the context")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if timer.sleepUntil(ctx, due.Add(time.Hour)) || timer.sleepUntil(ctx, due) {
		t.Error("it ignores the end of the context")
	}
}
