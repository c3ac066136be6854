package show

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

	"parking/lot"
	"parking/node/lab/watch"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/host"
	"parking/repl/lab/page"
	"parking/repl/lab/process"
	"parking/repl/lab/slides"
	"parking/repl/settings"
)

// A demoCluster runs commands on the nodes of a session. Users type them on the live page, or at the prompt that --stay
// shows after the session.
type demoCluster struct {
	group                *process.Group
	*slides.Presentation                  // nil without a page
	server               *host.PageServer // nil without a page

	sessionOver atomic.Bool // the session is over, so users may start and end nodes
	lifecycleMu sync.Mutex  // held while a command starts or ends a node
}

func (s *demoCluster) sources() (all []watch.Source) {
	for _, n := range s.group.Nodes() {
		client := watch.NewClient(n.Client.HTTP, attach.BaseURL)
		dead := func() bool {
			// The hub calls Dead when a connection to the process breaks. Connections can break shortly before the
			// process ends, so wait a little.
			ending, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
			defer cancel()
			return n.Wait(ending) == nil
		}
		all = append(all, watch.Source{Host: n.Host, Events: client.Events, Dead: dead})
	}
	return all
}

// openPage serves the live page. If awaitBrowser is true, it blocks until a browser has opened the page, so that the
// audience sees the session from its first step. This process serves the page, so the page also works after nodes have
// ended. The caller must call stop. Afterwards, open browsers still show the events that they have received.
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
	fmt.Fprintln(os.Stderr, "live page", address) // in one piece, so that the terminal recognizes the link
	printNote(os.Stderr, "%s\n", hint)
	host.OpenPage(ctx, env, address)
	if awaitBrowser {
		select {
		case <-opened:
		case <-ctx.Done():
		}
	}
	return sync.OnceFunc(func() {
		cancel()
		running.Wait()
		stopHub()
	}), nil
}

// runHub merges the events of all nodes until the caller calls stop. The hub keeps the events for browsers that open the
// page later.
func (s *demoCluster) runHub(ctx context.Context) (stop func()) {
	s.Presentation.Hub.Sources = s.sources
	running, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Presentation.Hub.Run(running)
	}()
	leave := s.Presentation.Hub.Join()
	return func() {
		leave()
		cancel()
		<-ended
	}
}

// Hub returns the hub that merges the events of all nodes.
func (s *demoCluster) Hub() *watch.Hub { return s.Presentation.Hub }

// ExecOn implements page.Cluster.
func (s *demoCluster) ExecOn(ctx context.Context, node, typed string) (string, lot.Code) {
	exec := func(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
		return s.exec(ctx, node, line, opt, out, remarks)
	}
	die := func(string) {} // the function is empty, because after kill-node the process of the node ends itself
	return repl.ExecForPage(exec, die)(ctx, typed)
}

// Story returns a scripted session that repeats what has happened in the cluster.
func (s *demoCluster) Story(ctx context.Context) (string, error) {
	text, code := "cannot write the story because no nodes are running", lot.Unreachable
	for _, n := range s.group.Running() {
		text, code = s.ExecOn(ctx, n.Name, "story")
		if code != lot.Unreachable { // otherwise the node is paused
			break
		}
	}
	if code != "" {
		return "", lot.Refuse(code, "%s", text)
	}
	return text, nil
}

// exec runs a line on the node that repl.Reach.Route has chosen. This process has started the nodes, so it runs restart and
// quit itself.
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
	case command == "resume" && target == node: // a paused node cannot run this command, so another node does
		for _, other := range s.group.Running() {
			if other != n {
				n = other
			}
		}
	}
	if n.Exited() {
		return repl.DownError{Err: lot.Refuse(lot.Unreachable, `%s is down; type "restart %[1]s" to bring it back`, node)}
	}
	// A command may take minutes, so the call of Exec has no time limit. First make sure that the node answers at all: a
	// paused node does not.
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

// find returns the latest process of a node.
func (s *demoCluster) find(node string) (*process.Node, error) {
	if n := s.group.Find(node); n != nil {
		return n, nil
	}
	return nil, lot.Refuse(lot.Usage, "this demo has no node named %.40s", node)
}

// execLifecycle runs a command that starts or ends a node, and prints what it has done.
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
