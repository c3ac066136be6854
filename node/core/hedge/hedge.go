// Package hedge asks several sources for the same value and returns the first answer, so that a silent source costs
// only a short delay.
package hedge

import (
	"context"
	"errors"
	"sync"
	"time"
)

// First calls the functions in attempts, one after another. It calls the next function when an earlier one fails, or
// after delay without a result. Earlier calls continue meanwhile. First returns the first successful result, or the
// joined errors if all functions fail.
//
// After the first result, First cancels the context of the other attempts and waits until they have returned. If discard
// is not nil, First calls it with each further result.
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
