package wait_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/wait"
)

// A try describes an attempt that returns after a delay, or earlier if it is cancelled.
type try struct {
	after time.Duration
	fails bool
}

func TestFirst(t *testing.T) {
	const silent = time.Hour
	for _, c := range []struct {
		what  string
		tries []try
		want  string // the winner's index (or the errors), the time First took, and each try's start time
	}{
		{"one answers", []try{{after: 2 * time.Second}}, "0 after 2s; started 0s"},
		{"the first is quick", []try{{after: 50 * time.Millisecond}, {}}, "0 after 50ms; started 0s"},
		{"the first is silent", []try{{after: silent}, {after: 30 * time.Millisecond}, {}}, "1 after 130ms; started 0s 100ms"},
		{"the first is slow and still wins", []try{{after: 150 * time.Millisecond}, {after: silent}}, "0 after 150ms; started 0s 100ms"},
		{"the first fails", []try{{after: 10 * time.Millisecond, fails: true}, {after: 20 * time.Millisecond}}, "1 after 30ms; started 0s 10ms"},
		{"the last one answers", []try{{after: silent}, {after: silent}, {after: silent}, {}}, "3 after 300ms; started 0s 100ms 200ms 300ms"},
		{"all fail", []try{{fails: true}, {after: 10 * time.Millisecond, fails: true}}, "0 failed, 1 failed after 10ms; started 0s 0s"},
		{"no tries", nil, " after 0s; started"},
	} {
		t.Run(c.what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begin := time.Now()
				var mu sync.Mutex
				var started []time.Duration
				var tries []func(context.Context) (int, error)
				for i, y := range c.tries {
					tries = append(tries, func(ctx context.Context) (int, error) {
						mu.Lock()
						started = append(started, time.Since(begin))
						mu.Unlock()
						select {
						case <-time.After(y.after):
						case <-ctx.Done():
							return i, ctx.Err()
						}
						if y.fails {
							return i, fmt.Errorf("%d failed", i)
						}
						return i, nil
					})
				}
				i, err := wait.First(t.Context(), 100*time.Millisecond, tries, nil)
				got := fmt.Sprint(i)
				if err != nil || len(tries) == 0 {
					got = ""
					if several, ok := err.(interface{ Unwrap() []error }); ok {
						for n, e := range several.Unwrap() {
							if n > 0 {
								got += ", "
							}
							got += e.Error()
						}
					}
				}
				got += fmt.Sprintf(" after %v; started", time.Since(begin))
				mu.Lock()
				defer mu.Unlock()
				for _, at := range started {
					got += " " + at.String()
				}
				if got != c.want {
					t.Errorf("%s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestLateAnswersAreDiscarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ignoresContext := func(i int, d time.Duration) func(context.Context) (int, error) {
			return func(context.Context) (int, error) { time.Sleep(d); return i, nil }
		}
		var late []int
		got, err := wait.First(t.Context(), time.Second, []func(context.Context) (int, error){
			ignoresContext(0, time.Minute), ignoresContext(1, 10*time.Second), ignoresContext(2, 5*time.Second),
		}, func(i int) { late = append(late, i) })
		if got != 2 || err != nil || !slices.Equal(late, []int{1, 0}) {
			t.Errorf("%d, %v; discarded %v", got, err, late)
		}
	})
}

func TestContextEndsAllTries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 250*time.Millisecond)
		defer cancel()
		begin := time.Now()
		silent := func(ctx context.Context) (int, error) { <-ctx.Done(); return 0, ctx.Err() }
		_, err := wait.First(ctx, 100*time.Millisecond, []func(context.Context) (int, error){silent, silent, silent, silent, silent}, nil)
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(begin) != 250*time.Millisecond {
			t.Errorf("%v after %v", err, time.Since(begin))
		}
	})
}
