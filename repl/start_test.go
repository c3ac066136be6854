package repl

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// When the limit expires, the context's cause must name the slow operation. If the caller cancels first, the cause must
// be context.Canceled.
func TestTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := WithTimeLimit(t.Context(), "a step", time.Second)
		defer cancel()
		if _, has := ctx.Deadline(); has {
			t.Error("the context has a deadline")
		}
		begin := time.Now()
		<-ctx.Done()
		if cause := context.Cause(ctx); time.Since(begin) != time.Second || cause.Error() != "a step timed out after 1s" {
			t.Errorf("it ended after %v: %v", time.Since(begin), cause)
		}
		early, cancel := WithTimeLimit(t.Context(), "a step", time.Second)
		cancel()
		time.Sleep(time.Minute)
		if cause := context.Cause(early); !errors.Is(cause, context.Canceled) {
			t.Errorf("a step that has ended: %v", cause)
		}
	})
}

func TestCheckNodeFlags(t *testing.T) {
	for flag, isValid := range map[string]bool{"--sname": false, "--sname=larry": false, "--snames": true, "--spaces": true} {
		flags := []string{"--ledger", "raft", flag}
		switch err := CheckNodeFlags(flags); {
		case isValid && err != nil:
			t.Errorf("CheckNodeFlags(%q) = %v, want nil", flags, err)
		case !isValid && err == nil:
			t.Errorf("CheckNodeFlags(%q) = nil, want an error", flags)
		}
	}
}
