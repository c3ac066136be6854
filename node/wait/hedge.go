package wait

import (
	"context"
	"errors"
	"sync"
	"time"
)

// First starts the attempts in order and returns the first successful result, or the joined errors if none succeeds. It
// starts the next attempt after delay, or as soon as one fails, and leaves earlier ones running.
//
// Once an attempt succeeds or ctx is done, First starts no more, cancels the rest and waits for them to return. Surplus
// results are passed to discard, if it is non-nil.
func First[T any](
	ctx context.Context, delay time.Duration, attempts []func(context.Context) (T, error), discard func(T),
) (first T, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex // guards first, done and errs
	var errs []error
	done := false
	var running sync.WaitGroup
	failed := make(chan struct{}, len(attempts))
	for _, attempt := range attempts {
		running.Go(func() {
			value, err := attempt(ctx)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				errs = append(errs, err)
				failed <- struct{}{}
			case !done:
				first = value
				done = true
				cancel()
			case discard != nil:
				discard(value)
			}
		})
		select {
		case <-failed:
		case <-time.After(delay):
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
	}
	running.Wait()
	if done {
		return first, nil
	}
	return first, errors.Join(errs...)
}
