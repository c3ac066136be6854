package session

import (
	"context"
	"fmt"
	"time"
)

// A stepTimer is a [parking/repl.WithTimeLimit] that can be extended. A command's limit isn't known in advance, because
// source may run any number of awaits.
type stepTimer struct {
	began, deadline time.Time
	timer           *time.Timer
	cancel          context.CancelCauseFunc
}

// startStepTimer returns a context that is cancelled when the limit is reached. The caller must stop the timer.
func startStepTimer(ctx context.Context, limit time.Duration) (context.Context, *stepTimer) {
	ctx, cancel := context.WithCancelCause(ctx)
	now := time.Now()
	t := &stepTimer{began: now, deadline: now, cancel: cancel}
	t.extend(limit)
	return ctx, t
}

func (t *stepTimer) extend(d time.Duration) {
	if t.timer != nil {
		t.timer.Stop()
	}
	t.deadline = t.deadline.Add(d)
	cause := fmt.Errorf("the step timed out after %v", t.deadline.Sub(t.began))
	t.timer = time.AfterFunc(time.Until(t.deadline), func() { t.cancel(cause) })
}

func (t *stepTimer) stop() {
	t.timer.Stop()
	t.cancel(nil)
}
