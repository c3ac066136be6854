package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/wait"
	"parking/repl/attach"
	"parking/repl/console"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// DialNode connects to a local node and waits until it is ready for commands. It is for subcommands such as "parking
// attach"; prefixes at a prompt go through [ConnectHere]. The node has until start to appear, and then until timeout to get
// ready. A zero timeout means no limit.
func DialNode(
	ctx context.Context, env settings.Env, name, cluster string, start, timeout time.Duration,
) (*attach.Client, rundir.LiveNode, error) {
	begin := time.Now()
	for {
		var client *attach.Client
		e, err := FindNode(env, name, cluster)
		if err == nil {
			client, err = dialReady(ctx, e, timeout)
		}
		mayBeStarting := errors.Is(err, lot.Unreachable) && time.Since(begin) < start
		if !mayBeStarting || !wait.For(ctx, startPoll) {
			return client, e, err
		}
	}
}

func dialReady(ctx context.Context, e rundir.LiveNode, timeout time.Duration) (*attach.Client, error) {
	client, err := attach.Dial(ctx, e.Socket)
	if err != nil {
		return nil, lot.Refuse(lot.Unreachable, "%s does not answer: %v", e.Name, err)
	}
	if err := awaitReady(ctx, client.WaitsFor, e.Name, timeout, os.Stderr); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

const (
	AttachTimeout = 30 * time.Second // how long "parking attach" waits for a node to be ready for a script
	StartTimeout  = 2 * time.Second  // how long it waits for a node that a script may have just started
	attachPoll    = 200 * time.Millisecond
	startPoll     = 20 * time.Millisecond
)

// awaitReady polls waitsFor until it returns "", which means that the node is ready. Any other result is the reason for
// the delay, and is printed at most every five seconds. A zero timeout means no limit.
func awaitReady(ctx context.Context, waitsFor func(context.Context) (string, error), name string,
	timeout time.Duration, remarks io.Writer) error {
	waiting := "waiting (press Ctrl-C to cancel)"
	call := ctx
	begin := time.Now()
	if timeout > 0 {
		waiting = fmt.Sprintf("waiting for up to %v", timeout)
		var cancel context.CancelFunc
		call, cancel = context.WithTimeout(ctx, timeout) // a paused node never answers
		defer cancel()
	}
	var printed string
	var printedAt time.Time
	for ; ctx.Err() == nil; wait.For(ctx, attachPoll) {
		why, err := waitsFor(call)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil && why == "":
			return nil
		case timeout > 0 && time.Since(begin) >= timeout:
			return lot.Refuse(lot.Unreachable, "%s is not ready after %v: %s", name, timeout, cmp.Or(why, "it does not answer"))
		case err != nil:
			return console.GoneError(name)
		case why != printed && time.Since(begin) >= attachPoll && time.Since(printedAt) >= 5*time.Second:
			fmt.Fprintf(remarks, "%s is not ready: %s; %s\n", name, why, waiting)
			printed = why
			printedAt = time.Now()
		}
	}
	return ctx.Err()
}

// FindNodes returns the local nodes with the given name and cluster, either of which may be empty to match any. It fails
// if nothing matches, if the matches span several clusters, or if the name is ambiguous.
func FindNodes(env settings.Env, name, cluster string) (found []rundir.LiveNode, err error) {
	all, err := RunningNodes(env)
	if err != nil {
		return nil, err
	}
	want := rundir.ID{Name: name, Cluster: cluster}
	found = filter(all, want.Matches)
	if len(found) == 0 {
		if why := explainUnlisted(env, want); why != "" {
			return nil, lot.Refuse(lot.Unreachable, "%s", why)
		}
	}
	wanted := "node"
	start := env.ProgramName() + " --sname " + cmp.Or(name, "larry")
	if name != "" {
		wanted += " named " + name
	}
	if cluster != "" {
		wanted += " in cluster " + cluster
		start += " --cluster " + cluster
	}
	inSeveralClusters := slices.ContainsFunc(found, func(e rundir.LiveNode) bool { return e.Cluster != found[0].Cluster })
	switch {
	case len(all) == 0:
		return nil, lot.Refuse(lot.Unreachable, "no %s is running on this machine%s; to start one, run: %s",
			wanted, whereLooked(env), start)
	case len(found) == 0:
		return nil, lot.Refuse(lot.Unreachable, "no %s is running on this machine%s; found %s",
			wanted, whereLooked(env), formatNodeNames(all))
	case inSeveralClusters && name == "":
		return found, lot.Refuse(lot.Usage, "several clusters are running on this machine: %s; choose one with --cluster",
			formatNodeNames(found))
	case inSeveralClusters:
		return found, lot.Refuse(lot.Usage, "several nodes are named %s: %s; choose one with --cluster",
			name, formatNodeNames(found))
	case name != "" && len(found) > 1:
		return found, lot.Refuse(lot.Usage, "several nodes in cluster %s are named %s but have different cookies; "+
			`stop one (the newest is process %d), or type "%[2]s>" at another node's prompt in the lot you want`,
			found[0].Cluster, name, slices.MaxFunc(found, byStart).PID)
	}
	return found, nil
}

// FindNode is like FindNodes, but returns an error unless exactly one node matches.
func FindNode(env settings.Env, name, cluster string) (rundir.LiveNode, error) {
	found, err := FindNodes(env, name, cluster)
	if name == "" && len(found) > 1 {
		err = lot.Refuse(lot.Usage, "several nodes are running on this machine: %s; specify one by name", formatNodeNames(found))
	}
	if err != nil {
		return rundir.LiveNode{}, err
	}
	return found[0], nil
}

func byStart(a, b rundir.LiveNode) int { return a.Started.Compare(b.Started) }

func filter(nodes []rundir.LiveNode, keep func(rundir.LiveNode) bool) []rundir.LiveNode {
	return slices.DeleteFunc(slices.Clone(nodes), func(e rundir.LiveNode) bool { return !keep(e) })
}

func formatNodeNames(entries []rundir.LiveNode) string {
	var names []string
	for _, e := range entries {
		names = append(names, e.Name+" (cluster "+e.Cluster+")")
	}
	return strings.Join(names, ", ")
}

// RunningNodes returns every node registered in the runtime directory.
func RunningNodes(env settings.Env) ([]rundir.LiveNode, error) {
	dir, _, err := env.RuntimeDir()
	if err != nil {
		return nil, err
	}
	return rundir.List(dir)
}
