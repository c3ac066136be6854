package bench

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"parking/node/wait"
)

// barWidth is in columns.
const barWidth = 30

// repeatWithProgress calls do repeatedly under a progress bar, stopping at the first error. It erases the bar with
// spaces because not every terminal supports escape codes.
func (t *trial) repeatWithProgress(label string, times int, do func(i int) error) error {
	width := 0 // longest line so far
	defer func() { fmt.Fprintf(t.cfg.Progress, "\r%*s\r", width+len("^C"), "") }()
	begin := time.Now()
	for i := range times {
		line := progressLine(label, i, times, time.Since(begin))
		width = max(width, utf8.RuneCountInString(line))
		fmt.Fprintf(t.cfg.Progress, "\r%-*s", width, line)
		if err := do(i); err != nil {
			return err
		}
	}
	return nil
}

// progressLine returns a line such as "start  25% |███         | 6s left".
func progressLine(label string, done, total int, elapsed time.Duration) string {
	bar := strings.Repeat("█", barWidth*done/total)
	line := fmt.Sprintf("%s %3d%% |%-*s|", label, 100*done/total, barWidth, bar)
	if done == 0 {
		return line
	}
	left := elapsed / time.Duration(done) * time.Duration(total-done)
	return fmt.Sprintf("%s %v left", line, left.Round(time.Second))
}

func (t *trial) waitWithProgress(ctx context.Context, label string, d time.Duration) error {
	const tick = 100 * time.Millisecond
	ticks := int((d + tick - 1) / tick)
	return t.repeatWithProgress(label, ticks, func(i int) error {
		wait.For(ctx, min(tick, d-time.Duration(i)*tick))
		return context.Cause(ctx)
	})
}

// startTimedProgressBar animates a progress bar in the background for d. The caller must call stop, which
// returns once the bar is erased.
func (t *trial) startTimedProgressBar(label string, d time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var filling sync.WaitGroup
	filling.Go(func() { _ = t.waitWithProgress(ctx, label, d) })
	return func() {
		cancel()
		filling.Wait()
	}
}
