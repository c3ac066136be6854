//go:build !linux

package bench

import (
	"context"
	"time"

	"parking/node/core/wait"
)

// An alarm wakes one goroutine at a given time.
type alarm struct{}

func newAlarm() (alarm, error) { return alarm{}, nil }

// sleepUntil blocks until the given time. It returns false if ctx ended first.
func (alarm) sleepUntil(ctx context.Context, due time.Time) bool {
	return wait.For(ctx, time.Until(due)) && ctx.Err() == nil
}

func (alarm) close() {}
