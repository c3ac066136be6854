package bench

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A preciseTimer uses a timerfd to wake one goroutine with sub-millisecond accuracy. An idle Go runtime waits in
// epoll(7), whose timeout is in milliseconds, so its timers can be off by more than the latencies we measure.
type preciseTimer struct {
	fd   int
	file *os.File // wraps fd so that a read doesn't tie up a thread
}

func newPreciseTimer() (*preciseTimer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot create a timer: %w", err)
	}
	return &preciseTimer{fd, os.NewFile(uintptr(fd), "timerfd")}, nil
}

// sleepUntil blocks until due. It returns false if ctx is done or the timer fails.
func (t *preciseTimer) sleepUntil(ctx context.Context, due time.Time) bool {
	wait := time.Until(due)
	if wait <= 0 || ctx.Err() != nil {
		return ctx.Err() == nil
	}
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(wait.Nanoseconds())}
	if err := unix.TimerfdSettime(t.fd, 0, &spec, nil); err != nil {
		return false
	}
	stop := context.AfterFunc(ctx, func() { _ = t.file.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err == nil && ctx.Err() == nil
}

func (t *preciseTimer) close() { _ = t.file.Close() }
