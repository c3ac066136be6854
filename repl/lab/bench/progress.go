package bench

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"parking/node/core/wait"
)

// barWidth is the width of a progress bar, in characters.
const barWidth = 30

// repeatWithProgress calls the function do several times, shows a progress bar, and stops at the first error. It
// overwrites the bar with blanks, because some terminals have no escape codes.
func (t *trial) repeatWithProgress(label string, times int, do func(i int) error) error {
	width := 0 // of the longest line so far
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

// waitWithProgress waits for the duration d and shows a progress bar.
func (t *trial) waitWithProgress(ctx context.Context, label string, d time.Duration) error {
	const tick = 100 * time.Millisecond
	ticks := int((d + tick - 1) / tick)
	return t.repeatWithProgress(label, ticks, func(i int) error {
		wait.For(ctx, min(tick, d-time.Duration(i)*tick))
		return context.Cause(ctx)
	})
}

// startTimedProgressBar shows a progress bar that fills by itself during d. The caller must call stop, which clears the
// bar.
func (t *trial) startTimedProgressBar(label string, d time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var filling sync.WaitGroup
	filling.Go(func() { _ = t.waitWithProgress(ctx, label, d) })
	return func() {
		cancel()
		filling.Wait()
	}
}
