package repl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parking/node/wait"
)

// WithTimeLimit is like [context.WithTimeout], with a cause that names the activity, but it sets no deadline. An RPC would
// propagate a deadline to the node, whose own timeout error could then arrive first and hide the cause.
func WithTimeLimit(ctx context.Context, activity string, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(d, func() { cancel(fmt.Errorf("%s timed out after %v", activity, d)) })
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// CheckNodeFlags validates the flags that a launcher passes on to its nodes. The launcher assigns names, so --sname is an error.
func CheckNodeFlags(flags []string) error {
	if slices.ContainsFunc(flags, func(f string) bool { return f == "--sname" || strings.HasPrefix(f, "--sname=") }) {
		return errors.New("--sname is not allowed here, because the nodes have names already; leave it out")
	}
	return nil
}

const (
	// joiningQuery asks a node whether it's still joining its Raft group. Unlike a command, it doesn't appear on live pages.
	joiningQuery = "status joining:"
	// voteTimeout allows for several round trips on the slowest link that Raft tolerates.
	voteTimeout = 5 * time.Second
)

// AwaitVotes waits until newly started nodes have finished joining their Raft group, so that it can survive the loss of
// a voter. It is best effort: it skips nodes that can't join or don't answer, and gives up after voteTimeout.
func AwaitVotes(ctx context.Context, nodes ...Session) {
	ctx, cancel := context.WithTimeout(ctx, voteTimeout)
	defer cancel()
	isJoining := func(s Session) bool {
		var answer strings.Builder
		err := s.Exec(ctx, Parse(joiningQuery), Options{Format: JSON}, &answer, io.Discard)
		return err == nil && answer.String() == "true\n"
	}
	for slices.ContainsFunc(nodes, isJoining) {
		if !wait.For(ctx, awaitInterval) {
			return
		}
	}
}
