package show

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kballard/go-shellquote"

	"parking/repl"
	"parking/repl/attach"
	"parking/repl/console"
	"parking/repl/lab/process"
	"parking/repl/lab/session"
)

// playAndStay plays a session, and then keeps the nodes running, so that the audience can type commands.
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
		stopPage() // before the nodes end, so that the page keeps its last picture
	}
	s.lifecycleMu.Lock()                                   // no command may start a node any more
	if err := player.Close(); err != nil && r.Err == nil { // if a step has failed, this error is only a consequence
		fmt.Fprintln(os.Stderr, err)
		failed = console.ErrReported
	}
	return failed
}

// keepNodes keeps the nodes running after a session. With --stay, it shows a prompt on the first node that is not paused.
// When this node ends, the prompt continues on the next one, until the user quits it. Without a prompt, a signal ends
// the demo.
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
			if strings.Contains(err.Error(), "parking --sname") {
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

// connect connects a prompt to another node of the demo. It implements repl.Connector.
func (s *demoCluster) connect(_ context.Context, node string) (repl.Session, func(), error) {
	n, err := s.find(node)
	if err != nil {
		return nil, nil, err
	}
	return demoSession{n.Client, s}, func() {}, nil
}

// A demoSession connects a prompt to a node of a demo.
type demoSession struct {
	*attach.Client
	cluster *demoCluster
}

// Exec implements repl.Session.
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
