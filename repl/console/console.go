// Package console connects the user's terminal to a node, which may run in this process or, with "parking attach", in
// another. It feeds commands to a [repl.Shell] and prints the resulting errors and the node's events.
//
// Commands come from -c or -f if given, otherwise from a prompt if there is a terminal, and otherwise from stdin.
// Start with runCommands in console.go, which makes that choice.
package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/term"

	"parking/node/wait"
	"parking/repl"
	"parking/repl/prompt"
)

// Node describes the node that a [Console] talks to. See runConsole and runAttach in cmd/parking for the wiring.
type Node struct {
	Name, Cluster string
	Session       repl.Session
	Connect       repl.Connector // dials the node named in a prefix

	// The remaining fields are set only if the node runs in this process.
	Die             func() // exits the process immediately
	GatesInGreeting string // suppresses the first event if it would repeat this text
}

// isAttached reports whether the node runs in another process, as with "parking attach".
func (n *Node) isAttached() bool { return n.Die == nil }

// A Console runs the user's commands on a node.
type Console struct {
	*Terminal
	Node
	Shell      *repl.Shell
	showEvents atomic.Bool
}

// New returns a Console for t and n. It starts no goroutines; see [Console.Run].
func New(t *Terminal, n Node) *Console {
	c := &Console{Terminal: t, Node: n}
	c.Shell = &repl.Shell{
		Session: n.Session,
		Name:    n.Name,
		Connect: n.Connect,
		Options: t.options,
		Out:     os.Stdout,
		Remarks: os.Stderr,
		Events:  c.showEvents.Store,
		Expand:  t.ExpandHome,
	}
	if t.Scripted() && !slices.ContainsFunc(t.Files, repl.IsStdin) {
		c.Shell.Stdin = os.Stdin
	}
	if t.Interactive() {
		c.Shell.IsPrompt = true
	} else {
		c.Shell.ScriptWidth, _, _ = term.GetSize(int(os.Stdout.Fd())) // 0 for a pipe or a file
	}
	return c
}

// Run executes commands until input runs out, the user quits, a script fails or ctx is done. Pass the result to
// [Console.Report].
func (c *Console) Run(ctx context.Context) error {
	return runUntil(ctx, 2*time.Second, func() error { return c.runCommands(ctx) })
}

// runUntil returns run's result, but waits at most grace once ctx is done, since a read from a pipe or terminal may
// block forever. It then restores the terminal and abandons the goroutine.
func runUntil(ctx context.Context, grace time.Duration, run func() error) error {
	err := wait.Abandon(ctx, grace, run)
	if errors.Is(err, wait.ErrAbandoned) {
		prompt.Restore()
		return context.Cause(ctx)
	}
	return err
}

func (c *Console) runCommands(ctx context.Context) error {
	switch {
	case c.Scripted():
		return c.runScript(ctx)
	case !c.Interactive():
		return c.runStdin(ctx)
	case c.Get("TERM") == "dumb":
		return c.prompt(ctx, runPlain)
	}
	c.Shell.Size = WindowSize
	c.Shell.Page = c.printPaged
	err := c.prompt(ctx, RunPrompt)
	c.Shell.Size = nil
	c.Shell.Page = nil
	switch {
	case errors.Is(err, os.ErrNoDeadline): // the terminal can't be polled, which line editing requires
		return c.prompt(ctx, runPlain)
	case errors.Is(err, prompt.ErrNotTerminal):
		return c.runStdin(ctx)
	}
	return err
}

// runScript runs the commands from -c or -f. Few scripts want events, so it doesn't subscribe until "events on".
func (c *Console) runScript(ctx context.Context) error {
	var stop func()
	c.Shell.Events = func(on bool) {
		c.showEvents.Store(on)
		if on && stop == nil {
			_, stop = c.printEvents(ctx)
		}
	}
	defer func() {
		if stop != nil {
			stop()
		}
	}()
	for _, line := range c.Commands {
		if err := c.Shell.Exec(ctx, line); err != nil {
			return err
		}
	}
	for i, f := range c.scriptFiles {
		if f == nil {
			var err error
			f, err = openScript(c.Env, c.Files[i], true)
			if err != nil {
				return err
			}
		}
		if err := c.Shell.Run(ctx, c.Files[i], f); err != nil {
			return err
		}
	}
	return nil
}

func (c *Console) runStdin(ctx context.Context) error {
	watchCtx, stop := c.printEvents(ctx)
	defer stop()
	// On a signal, return immediately rather than wait for more input. If the node stops, give the running command a
	// moment to fail with a more specific error.
	return runUntil(ctx, 0, func() error {
		return runUntil(watchCtx, 200*time.Millisecond, func() error { return c.readStdin(ctx) })
	})
}

// readStdin executes stdin line by line. Redirected input stops at the first error, but a user at a terminal can retry.
func (c *Console) readStdin(ctx context.Context) error {
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		if !c.isAttached() && repl.IsStdin(os.DevNull) {
			fmt.Fprintln(c.Remarks, `note: exiting because standard input is /dev/null; use "parking serve" to run in the background`)
		}
		return c.Shell.Run(ctx, "stdin", c.stdin)
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		err := c.Shell.Exec(ctx, lines.Text())
		sessionOver := errors.Is(err, repl.ErrQuit) || errors.Is(err, repl.ErrDie) || errors.Is(err, repl.ErrGone)
		if sessionOver || ctx.Err() != nil {
			return err
		}
		// Our output's reader has exited. Only an attached console follows suit, since a node has peers to serve.
		if c.isAttached() && errors.Is(err, syscall.EPIPE) {
			return err
		}
		_ = c.Report(err)
	}
	return lines.Err()
}

// lastEventsDelay is how long a script lingers for trailing events. Events and answers are delivered separately, so the
// event that satisfied an "await" may arrive after its answer.
const lastEventsDelay = 50 * time.Millisecond

// printEvents is the non-interactive form of watchEvents. It prints one line per event to stderr.
func (c *Console) printEvents(ctx context.Context) (watchCtx context.Context, stop func()) {
	watchCtx, stopNow := c.watchEvents(ctx, repl.EachEvent, func(line string) { fmt.Fprintln(c.Remarks, line) })
	return watchCtx, func() {
		if c.showEvents.Load() {
			wait.For(watchCtx, lastEventsDelay)
		}
		stopNow()
	}
}

// watchEvents subscribes to the node's events and passes them to show whenever c.showEvents is set. watchCtx is derived
// from ctx, and is cancelled with a [GoneError] if the node stops. stop unsubscribes and waits for show to return.
func (c *Console) watchEvents(ctx context.Context, form repl.EventForm, show func(line string)) (watchCtx context.Context, stop func()) {
	watchCtx, cancel := context.WithCancelCause(ctx)
	node := c.Shell.Name // changes if the user switches to another node's prompt
	opt := c.Shell.Options
	opt.Events = form
	receive := c.Shell.Session.Watch(watchCtx, opt)
	var receiving sync.WaitGroup
	receiving.Go(func() {
		_ = receive(func(line string) {
			repeatsGreeting := c.GatesInGreeting != "" && strings.HasSuffix(line, c.GatesInGreeting)
			c.GatesInGreeting = ""
			if c.showEvents.Load() && !repeatsGreeting {
				show(line)
			}
		})
		cancel(GoneError(node)) // no-op if already cancelled
	})
	return watchCtx, func() {
		cancel(nil)
		receiving.Wait()
	}
}

// A GoneError reports that the named node has stopped. It wraps [repl.ErrGone].
type GoneError string

func (e GoneError) Error() string { return string(e) + " is gone" }

func (e GoneError) Unwrap() error { return repl.ErrGone }

// ErrReported indicates a failure that has already been shown to the user.
var ErrReported = errors.New("the command has printed its error")

// Report prints a command's error and returns [ErrReported]. It returns nil instead after success, "quit", "kill-node"
// or a terminating signal. If "kill-node" targeted this process's node, Report exits the process.
func (c *Console) Report(err error) error {
	var line *repl.LineError
	switch {
	case errors.Is(err, repl.ErrDie) && c.Die != nil:
		c.Die()
		return nil
	case err == nil, errors.Is(err, repl.ErrQuit), errors.Is(err, repl.ErrDie):
		return nil
	case c.signals.EndingSignal() != 0:
		return nil
	case errors.As(err, &line):
		if c.Shell.Options.Format == repl.JSON {
			repl.WriteFailure(line.Err, c.Shell.Options, os.Stdout, io.Discard)
		}
		fmt.Fprintln(os.Stderr, line)
	default:
		repl.WriteFailure(err, c.Shell.Options, os.Stdout, os.Stderr)
	}
	return ErrReported
}
