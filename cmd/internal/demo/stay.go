package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/kballard/go-shellquote"

	"parking/cmd/internal/process"
	"parking/cmd/internal/session"
	"parking/lot"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/console"
)

// playAndStay plays a session for --ui or --stay, and keeps its nodes running for the audience to experiment with.
func (d *Demo) playAndStay(
	ctx context.Context, sig *console.Signals, script *session.Script, screen *session.Screen, restoreEcho func(),
) error {
	player, err := session.Open(d.Config, script)
	if err != nil {
		return err
	}
	s := &demoCluster{group: player.Group, Presentation: d.presentation, server: d.server}
	stopPage := func() {}
	if d.server != nil {
		stopPage = s.runHub(ctx)
		d.server.StartSession(s)
	} else if d.UI {
		awaitBrowser := d.lesson == nil
		stopPage, err = s.openPage(ctx, d.Env, d.Version, awaitBrowser)
		if err != nil {
			return errors.Join(err, player.Close())
		}
	}
	defer stopPage()
	r := player.Play(ctx)
	var failed error
	advice := ""
	if d.lesson == nil || r.Err != nil {
		_ = printReport(os.Stdout, os.Stderr, r)
	}
	if d.lesson != nil && !r.Interrupted() {
		advice, failed = d.lesson.finish(r.Err == nil)
	}
	if d.UI {
		d.presentation.Finish(r, len(player.Group.Running()) > 0, advice)
	}
	if r.Err != nil {
		failed = console.ErrReported
	}
	if ctx.Err() == nil && !errors.Is(r.Err, syscall.EPIPE) {
		restoreEcho()
		s.sessionOver.Store(true)
		if d.afterSession != nil {
			err = d.afterSession(ctx, s, screen)
		} else {
			err = d.keepNodes(ctx, sig, s, script)
		}
		failed = cmp.Or(failed, err)
		stopPage() // before the nodes stop, so that the page keeps its final picture
	}
	s.lifecycleMu.Lock()                                   // never unlocked: no node may start from here on
	if err := player.Close(); err != nil && r.Err == nil { // after a failed step, this error is just fallout
		fmt.Fprintln(os.Stderr, err)
		failed = console.ErrReported
	}
	return failed
}

// keepNodes blocks until the user is done with the nodes. With --stay, it opens a prompt on the first node that isn't
// paused, and fails over to the next if that one exits. If there is only the live page, it waits until ctx is done.
func (d *Demo) keepNodes(ctx context.Context, sig *console.Signals, s *demoCluster, script *session.Script) error {
	d.Format = string(repl.Table)
	for d.KeepNodes {
		n := session.FirstAwake(ctx, s.group)
		if n == nil {
			break
		}
		t, err := console.Open(d.TerminalFlags, sig)
		if err != nil {
			return err
		}
		if t.Interactive() {
			fmt.Printf("\nYou are now at %s's prompt. Type \"quit\" to stop all nodes.\n", n.Name)
		}
		c := console.New(t, console.Node{
			Name:    n.Name,
			Cluster: process.Cluster,
			Session: demoSession{n.Client, s},
			Connect: s.connect,
		})
		c.Shell.FallbackDirs = []string{s.group.Dir(), filepath.Dir(script.File)}
		c.Shell.OnFailure = func(err error) {
			if r, ok := errors.AsType[*lot.Refusal](err); ok && r.NodeToStart != "" {
				s.explainOtherTerminal(c.Shell.Remarks)
			}
		}
		err = c.Run(ctx)
		isGone := errors.Is(err, repl.ErrGone) || errors.Is(err, repl.ErrDie)
		if !isGone || !c.Interactive() {
			return c.Report(err)
		}
		ending, cancel := context.WithTimeout(ctx, 5*time.Second)
		_ = n.Wait(ending)
		cancel()
	}
	if d.KeepNodes {
		fmt.Fprintln(os.Stderr, "all nodes have stopped")
	}
	if d.UI {
		fmt.Fprintln(os.Stderr, "Press Ctrl-C to stop the live page and its nodes.")
		<-ctx.Done()
	}
	return nil
}

// explainOtherTerminal completes the advice to run parking in a shell, where it wouldn't find the demo's private cluster.
func (s *demoCluster) explainOtherTerminal(w io.Writer) {
	fmt.Fprintln(w, "note: to reach this demo from another terminal, first run: export", shellquote.Join(s.group.JoinEnv()...))
}

// connect is the [repl.Connector] that lets the prompt switch nodes.
func (s *demoCluster) connect(_ context.Context, node string) (repl.Session, func(), error) {
	n, err := s.find(node)
	if err != nil {
		return nil, nil, err
	}
	return demoSession{n.Client, s}, func() {}, nil
}

// A demoSession is a [repl.Session] that sends the prompt's commands through demoCluster.exec.
type demoSession struct {
	*attach.Client
	cluster *demoCluster
}

// Exec runs a line, adjusting advice that wouldn't work in a demo.
func (s demoSession) Exec(ctx context.Context, line repl.CommandLine, opt repl.Options, out, remarks io.Writer) error {
	switch line.Name() {
	case "pause", "resume":
		if len(line.Args) > 0 && s.cluster.group.Find(line.Args[0]) != nil {
			opt.Width = 0 // omits the advice to type fg, because the demo's own nodes have no terminals
		}
	case "help":
		if slices.Contains(line.Args, "story") { // which recommends "parking story"
			defer s.cluster.explainOtherTerminal(remarks)
		}
	}
	return s.cluster.exec(ctx, s.Node, line, opt, out, remarks)
}
