//go:build !linux

package bench

import (
	"context"
	"time"

	"parking/node/wait"
)

// A preciseTimer falls back to Go's timers on systems without timerfd.
type preciseTimer struct{}

func newPreciseTimer() (preciseTimer, error) { return preciseTimer{}, nil }

// sleepUntil blocks until due. It returns false if ctx is done.
func (preciseTimer) sleepUntil(ctx context.Context, due time.Time) bool {
	return wait.For(ctx, time.Until(due)) && ctx.Err() == nil
}

func (preciseTimer) close() {}
