package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"parking/lot"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// askTimeout is generous because "story" can spend half of it collecting other nodes' histories.
const askTimeout = time.Minute

// Ask runs command concurrently on the nodes that [FindNodes] matches and returns the first answer, so a paused node in
// the same lot doesn't hold it up. If there are several lots, Ask fails unless the others refuse the command.
func Ask(ctx context.Context, env settings.Env, name, cluster, command string) (answer string, err error) {
	nodes, err := FindNodes(env, name, cluster)
	if err != nil {
		return "", err
	}
	first, err := askAny(ctx, nodes, command)
	if err != nil {
		return "", err
	}
	strangers := filter(nodes, func(e rundir.LiveNode) bool {
		return !sharesCookie(nodes, first.from, e) || !isJoined(ctx, first.from, e)
	})
	_, err = askAny(ctx, strangers, command)
	if len(strangers) == 0 || errors.Is(err, lot.Refused) {
		return first.text, nil
	}
	choose := "attach NAME -c " + command
	if command == "ui" {
		choose = "ui NAME"
	}
	return "", fmt.Errorf(`several lots are running on this machine; type "%s" at a prompt in the one you want, `+
		"or choose a node: %s %s", command, env.ProgramName(), choose)
}

type reply struct {
	from rundir.LiveNode
	text string
}

func askAny(ctx context.Context, nodes []rundir.LiveNode, command string) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var tries []func(context.Context) (reply, error)
	for _, e := range nodes {
		tries = append(tries, func(ctx context.Context) (reply, error) {
			client, err := attach.Dial(ctx, e.Socket)
			if err != nil {
				return reply{}, fmt.Errorf("cannot connect to %s: %w", e.Name, err)
			}
			defer client.Close()
			var answer bytes.Buffer
			err = client.Exec(ctx, repl.Parse(command), repl.Options{Format: repl.Table}, &answer, os.Stderr)
			if ctx.Err() != nil {
				return reply{}, fmt.Errorf("%s did not respond within %v", e.Name, askTimeout)
			}
			return reply{e, answer.String()}, err
		})
	}
	return wait.First(ctx, 0, tries, nil)
}
