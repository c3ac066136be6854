package repl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// WithTimeLimit returns a context that is cancelled after d. The cause of the cancellation names the activity. The
// context has no deadline, because a call would send the deadline to the node. The node could then end the command with
// an error of its own, before the caller sees the cause.
func WithTimeLimit(ctx context.Context, activity string, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(d, func() { cancel(fmt.Errorf("%s timed out after %v", activity, d)) })
	return ctx, func() { timer.Stop(); cancel(nil) }
}

// CheckNodeFlags refuses --sname among the flags for nodes, because the program that starts the nodes names them.
func CheckNodeFlags(flags []string) error {
	if slices.ContainsFunc(flags, func(f string) bool { return f == "--sname" || strings.HasPrefix(f, "--sname=") }) {
		return errors.New("--sname is not allowed here, because the nodes have names already; leave it out")
	}
	return nil
}
