package bench

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A preciseTimer wakes one goroutine at an exact time. Go's own timers can be up to a millisecond late
// when the process is idle, because Go then waits in epoll(7), which counts in milliseconds. Some
// measured latencies are shorter than a millisecond.
type preciseTimer struct {
	fd   int
	file *os.File // reads from fd without blocking a thread
}

func newPreciseTimer() (*preciseTimer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot create a timer: %w", err)
	}
	return &preciseTimer{fd, os.NewFile(uintptr(fd), "timerfd")}, nil
}

// sleepUntil blocks until the given time. It returns false if ctx ended first.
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
