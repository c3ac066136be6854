// Package wait provides cancellable waits, hedged requests, and non-blocking ways to wake goroutines.
package wait

import (
	"context"
	"errors"
	"sync"
	"time"
)

// For sleeps for d. It returns false if ctx is done first.
func For(ctx context.Context, d time.Duration) bool {
	return Until(ctx, time.After(d))
}

// ErrAbandoned is returned by [Abandon] if the function is still running.
var ErrAbandoned = errors.New("gave up waiting")

// Abandon calls run, which may block in a system call that can't be cancelled, and returns its result. Once ctx is done, it
// waits at most grace, and then leaves the goroutine behind.
func Abandon(ctx context.Context, grace time.Duration, run func() error) error {
	done := make(chan error, 1)
	go func() { done <- run() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(grace):
		return ErrAbandoned
	}
}

// Until blocks until it receives from c or c is closed. It returns false if ctx is done first.
func Until[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-ctx.Done():
		return false
	case <-c:
		return true
	}
}

// IsClosed reports whether c has been closed, without blocking. Nothing may ever be sent on c.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// TrySend sends v if it can do so without blocking, and otherwise drops it.
func TrySend[T any](to chan<- T, v T) {
	select {
	case to <- v:
	default:
	}
}

// A Signal broadcasts changes, like a [sync.Cond] that works with select. The zero value is ready to use.
type Signal struct {
	mu   sync.Mutex
	next chan struct{} // created on demand by Next
}

// Next returns a channel that is closed by the next [Signal.Send]. Call it before reading the state you are watching,
// or you may miss a change.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Send wakes all current waiters without blocking.
func (s *Signal) Send() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}
