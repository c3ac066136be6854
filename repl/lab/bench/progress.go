package bench

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"parking/node/core/wait"
)

// barWidth is the width of a progress bar, in characters.
const barWidth = 30

// repeatWithProgress calls the function do several times, shows a progress bar, and stops at the first error.
func (t *trial) repeatWithProgress(label string, times int, do func(i int) error) error {
	const clearLine = "\r\x1b[K"
	defer fmt.Fprint(t.cfg.Progress, clearLine)
	begin := time.Now()
	for i := range times {
		fmt.Fprint(t.cfg.Progress, clearLine+progressLine(label, i, times, time.Since(begin)))
		if err := do(i); err != nil {
			return err
		}
	}
	return nil
}

// progressLine returns a line such as "start  25% |███         | 6s left".
func progressLine(label string, done, total int, elapsed time.Duration) string {
	line := fmt.Sprintf("%s %3d%% |%-*s|", label, 100*done/total, barWidth, strings.Repeat("█", barWidth*done/total))
	if done == 0 {
		return line
	}
	left := elapsed / time.Duration(done) * time.Duration(total-done)
	return fmt.Sprintf("%s %v left", line, left.Round(time.Second))
}

// waitWithProgress waits for the duration d and shows a progress bar.
func (t *trial) waitWithProgress(ctx context.Context, label string, d time.Duration) error {
	const part = 100 * time.Millisecond
	return t.repeatWithProgress(label, int((d+part-1)/part), func(i int) error {
		wait.For(ctx, min(part, d-time.Duration(i)*part))
		return context.Cause(ctx)
	})
}

// startTimedProgressBar shows a progress bar that fills by itself during d. The caller must call stop, which clears the
// bar.
func (t *trial) startTimedProgressBar(label string, d time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var filling sync.WaitGroup
	filling.Go(func() { _ = t.waitWithProgress(ctx, label, d) })
	return func() { cancel(); filling.Wait() }
}
