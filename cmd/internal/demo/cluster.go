package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parking/cmd/internal/host"
	"parking/cmd/internal/page"
	"parking/cmd/internal/process"
	"parking/cmd/internal/slides"
	"parking/lot"
	"parking/node/lab/watch"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/settings"
)

// A demoCluster routes the audience's own commands, from the live page or the --stay prompt, to a session's nodes.
type demoCluster struct {
	group                *process.Group
	*slides.Presentation                  // nil without a page
	server               *host.PageServer // nil without a page

	sessionOver atomic.Bool // once set, users may start and stop nodes
	lifecycleMu sync.Mutex  // serializes starting and stopping nodes
}

func (s *demoCluster) sources() (all []watch.Source) {
	for _, n := range s.group.Nodes() {
		client := watch.NewClient(n.Client.HTTP, attach.BaseURL)
		dead := func() bool {
			// The hub calls this when a connection breaks, which can happen just before the process exits, so wait briefly.
			ending, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
			defer cancel()
			return n.Wait(ending) == nil
		}
		all = append(all, watch.Source{Host: n.Host, Events: client.Events, Dead: dead})
	}
	return all
}

// openPage serves the live page from this process, so that it outlives any node. With awaitBrowser, it blocks until a
// browser connects, so that the audience doesn't miss the first steps. The caller must call stop; open pages keep
// showing what they have received.
func (s *demoCluster) openPage(ctx context.Context, env settings.Env, version string, awaitBrowser bool) (stop func(), err error) {
	l, err := host.ListenUI(netip.MustParseAddrPort(settings.DefaultUI), true)
	if err != nil {
		return nil, err
	}
	var address string
	s.server, address = host.NewPageServer(l, netip.Addr{}, s, page.Info{Node: "parking demo", Version: version, Faults: true})
	serving, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	opened := s.server.Opened()
	running.Go(func() { _ = s.server.Serve(serving) })
	stopHub := s.runHub(ctx)

	hint := "You can follow the lesson in your browser or in this terminal."
	if awaitBrowser {
		hint = "The session starts when you open the page."
	}
	fmt.Fprintln(os.Stderr, "live page", address) // unwrapped, so that the terminal recognizes the link
	printNote(os.Stderr, "%s\n", hint)
	host.OpenPage(ctx, env, address)
	if awaitBrowser {
		wait.Until(ctx, opened)
	}
	return sync.OnceFunc(func() {
		cancel()
		running.Wait()
		stopHub()
	}), nil
}

// runHub merges the nodes' event streams until stop is called. The hub retains events for browsers that connect later.
func (s *demoCluster) runHub(ctx context.Context) (stop func()) {
	s.Presentation.Hub.Sources = s.sources
	running, cancel := context.WithCancel(ctx)
	var hub sync.WaitGroup
	hub.Go(func() { s.Presentation.Hub.Run(running) })
	leave := s.Presentation.Hub.Join()
	return func() {
		leave()
		cancel()
		hub.Wait()
	}
}

// Hub implements [page.Cluster].
func (s *demoCluster) Hub() *watch.Hub { return s.Presentation.Hub }

// ExecOn implements [page.Cluster].
func (s *demoCluster) ExecOn(ctx context.Context, node, typed string) (string, lot.Code) {
	exec := func(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
		return s.exec(ctx, node, line, opt, out, remarks)
	}
	die := func(string) {} // after kill-node, the node's process exits by itself
	return repl.ExecForPage(exec, die)(ctx, typed)
}

// Story returns a session that replays the cluster's history, as told by the first node that responds.
func (s *demoCluster) Story(ctx context.Context) (string, error) {
	text, code := "cannot write the story because no nodes are running", lot.Unreachable
	for _, n := range s.group.Running() {
		text, code = s.ExecOn(ctx, n.Name, "story")
		if code != lot.Unreachable { // skip paused nodes
			break
		}
	}
	if code != "" {
		return "", lot.Refuse(code, "%s", text)
	}
	return text, nil
}

// exec runs a line on the node chosen by [repl.CommandLine.Route]. It handles "restart" and "quit" itself, because the nodes
// are children of this process.
func (s *demoCluster) exec(ctx context.Context, node string, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
	n, err := s.find(node)
	if err != nil {
		return err
	}
	command := line.Name()
	target := strings.Join(line.Args, " ")
	isRunning := !n.Exited()
	switch {
	case command == "restart" && target == node && isRunning:
		return lot.Refuse(lot.Refused, `%s can't restart itself; type "restart %[1]s" at another node`, node)
	case command == "restart" && s.group.Find(target) != nil:
		restart := func(ctx context.Context) error { return s.group.Restart(ctx, target) }
		return s.execLifecycle(ctx, line, out, target+" starts again", restart)
	case command == "quit" && len(line.Args) == 0 && isRunning:
		stop := func(ctx context.Context) error { return n.End(ctx, syscall.SIGTERM) }
		return s.execLifecycle(ctx, line, out, node+" has left", stop)
	case command == "resume" && target == node: // a paused node can't resume itself
		for _, other := range s.group.Running() {
			if other != n {
				n = other
			}
		}
	}
	if n.Exited() {
		return repl.DownError{Err: lot.Refuse(lot.Unreachable, `%s is down; type "restart %[1]s" to bring it back`, node)}
	}
	// Exec has no timeout, because a command can take minutes. Probe first, to avoid hanging on a paused node.
	hello, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if _, err := n.Client.WaitsFor(hello); err != nil {
		return lot.Refuse(lot.Unreachable, `%s is not responding; if it is paused, type "resume %[1]s"`, n.Name)
	}
	err = n.Client.Exec(ctx, line, opt, out, remarks)
	hasNoPage := command == "ui" && errors.Is(err, lot.Refused)
	switch { // the node's own advice doesn't apply to a demo
	case hasNoPage && s.server == nil:
		return lot.Refuse(lot.Refused, `%s has no live page; to get one, run "parking demo" with --ui`, node)
	case hasNoPage:
		return lot.Refuse(lot.Refused, "%s has no live page of its own; use the address that the demo printed when it started", node)
	}
	return err
}

// find returns a node's most recent process, which may have exited.
func (s *demoCluster) find(node string) (*process.Node, error) {
	if n := s.group.Find(node); n != nil {
		return n, nil
	}
	return nil, lot.Refuse(lot.Usage, "this demo has no node named %.40s", node)
}

// execLifecycle calls run to start or stop a node, and prints done if it succeeds. It refuses while the session is playing.
func (s *demoCluster) execLifecycle(
	ctx context.Context, line repl.CommandLine, out io.Writer, done string, run func(context.Context) error,
) error {
	if !s.sessionOver.Load() {
		return lot.Refuse(lot.Refused, "you can't start or stop nodes while the session is playing; when it ends, type: %s", line.Text)
	}
	s.lifecycleMu.Lock()
	defer s.lifecycleMu.Unlock()
	ctx, cancel := repl.WithTimeLimit(ctx, line.Name(), 15*time.Second)
	defer cancel()
	if err := run(ctx); err != nil {
		return lot.Refuse(lot.Refused, "%s", repl.Plain(err))
	}
	_, err := fmt.Fprintln(out, "ok   "+done)
	return err
}
