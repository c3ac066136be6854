// Package wait lets goroutines wait for a time, or for a change that another goroutine has made.
package wait

import (
	"context"
	"sync"
	"time"
)

// For blocks for the duration d. It returns false if ctx ends first.
func For(ctx context.Context, d time.Duration) bool {
	return Until(ctx, time.After(d))
}

// Until blocks until a channel closes or has a value. It returns false if ctx ends first.
func Until[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-ctx.Done():
		return false
	case <-c:
		return true
	}
}

// TrySend sends v to a channel, unless the channel is full.
func TrySend[T any](to chan<- T, v T) {
	select {
	case to <- v:
	default:
	}
}

// A Signal wakes all goroutines that wait for the next change of a value. The zero Signal is ready to use.
type Signal struct {
	mu   sync.Mutex
	next chan struct{} // nil while no goroutine waits
}

// Next returns a channel that closes at the next Send. Call it before you read the value, or you may miss a change.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Send wakes all waiting goroutines. It does not block.
func (s *Signal) Send() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}
