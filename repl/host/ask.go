package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"parking/lot"
	"parking/node/core/hedge"
	"parking/node/discover"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/settings"
)

// askTimeout limits how long Ask waits for an answer. The command story may need half of this time, because the node
// waits for the histories of other nodes.
const askTimeout = time.Minute

// Ask runs a command on all nodes that FindNodes finds, at the same time, and returns the first answer. So a paused
// node, which does not answer, delays nothing. If the nodes belong to several lots, Ask returns an error, unless all but
// one of the lots refuse the command.
func Ask(ctx context.Context, env settings.Env, name, cluster, command string) (answer string, err error) {
	nodes, err := FindNodes(env, name, cluster)
	if err != nil {
		return "", err
	}
	first, err := askAny(ctx, nodes, command)
	if err != nil || len(first.strangers) == 0 {
		return first.text, err
	}
	if _, err := askAny(ctx, first.strangers, command); errors.Is(err, lot.Refused) {
		return first.text, nil
	}
	return "", fmt.Errorf("the nodes that run here belong to more than one lot; type %s at a prompt of the lot you mean, "+
		"or choose a node: %s attach NAME -c %[1]s", command, env.ProgramName())
}

// A reply is the answer of one of several nodes.
type reply struct {
	text      string
	strangers []discover.LiveNode // the nodes that belong to other lots
}

func askAny(ctx context.Context, nodes []discover.LiveNode, command string) (reply, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var tries []func(context.Context) (reply, error)
	for _, e := range nodes {
		tries = append(tries, func(ctx context.Context) (reply, error) {
			client, err := attach.Dial(ctx, e.Socket)
			if err != nil {
				return reply{}, fmt.Errorf("%s does not answer: %w", e.Name, err)
			}
			defer client.Close()
			var answer bytes.Buffer
			err = client.Exec(ctx, repl.Parse(command), repl.Options{Format: repl.Table}, &answer, os.Stderr)
			if ctx.Err() != nil {
				return reply{}, fmt.Errorf("%s has not answered after %v", e.Name, askTimeout)
			}
			mates, members := cookieMates(nodes, e), membersOf(ctx, client)
			return reply{answer.String(), filter(nodes, func(o discover.LiveNode) bool {
				return !isJoined(e, o, members) || !slices.ContainsFunc(mates, func(m discover.LiveNode) bool { return m.ID == o.ID })
			})}, err
		})
	}
	return hedge.First(ctx, 0, tries, nil)
}
