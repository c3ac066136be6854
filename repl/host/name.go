package host

import (
	"context"
	"errors"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/core/wait"
	"parking/node/discover"
	"parking/repl"
	"parking/repl/settings"
)

// joinInterval is the interval at which a node without a name tries to reach the node in --join.
const joinInterval = 2 * time.Second

// RunUnderFreeName sets s.Name to a free name, and calls run, which runs the node. A node must join the cluster to
// learn whether another node has the same name. If another node has it, RunUnderFreeName calls run again with the next
// free name. If the node in --join does not answer, RunUnderFreeName tries again until it answers. But if the node has
// commands from -c or -f, RunUnderFreeName returns the error.
func RunUnderFreeName(ctx context.Context, s *settings.Settings, note func(string), run func() error) error {
	var taken []string
	printed := ""
	for {
		s.Name = lot.FreeName(taken)
		err := run()
		refusal, isTaken := errors.AsType[*node.NameTakenError](err)
		unreachable, isUnreachable := errors.AsType[*node.UnreachableError](err)
		switch {
		case ctx.Err() != nil:
			return err
		case isTaken:
			taken = append(append(taken, s.Name), refusal.Members...)
		case errors.Is(err, discover.ErrNameTaken): // a node of this host has the name
			taken = append(taken, s.Name)
		case isUnreachable && !s.Scripted():
			if text := repl.Plain(unreachable); text != printed {
				note("note: " + text + "; trying again, Ctrl-C gives up")
				printed = text
			}
			if !wait.For(ctx, joinInterval) {
				return err
			}
		default:
			return err
		}
	}
}
