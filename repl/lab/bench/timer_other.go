//go:build !linux

package bench

import (
	"context"
	"time"

	"parking/node/core/wait"
)

// A preciseTimer wakes one goroutine at a given time.
type preciseTimer struct{}

func newPreciseTimer() (preciseTimer, error) { return preciseTimer{}, nil }

// sleepUntil blocks until the given time. It returns false if ctx ended first.
func (preciseTimer) sleepUntil(ctx context.Context, due time.Time) bool {
	return wait.For(ctx, time.Until(due)) && ctx.Err() == nil
}

func (preciseTimer) close() {}
