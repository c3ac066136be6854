// Package console runs the commands of a user on a node.
package console

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/term"

	"parking/node/core/wait"
	"parking/repl"
	"parking/repl/prompt"
)

// A Node is the node's side of a console.
type Node struct {
	Name, Cluster string
	Session       repl.Session
	Connect       repl.Connector // reaches the other nodes; only a prompt uses it

	// The other fields are zero if the node runs in another process.
	Die             func()                               // ends this process
	LotEnds         func() (vehicles int, digest string) // what gets lost if this node ends, and the digest of its list
	GatesInGreeting string                               // if the first event says the same, the prompt omits it
}

// isAttached reports whether the node runs in another process, as with "parking attach".
func (n *Node) isAttached() bool { return n.Die == nil }

// A Console runs commands on a node. The commands come from flags, files, standard input or a prompt.
type Console struct {
	*Terminal
	Node
	Shell        *repl.Shell
	showEvents   atomic.Bool
	warnedDigest string // the digest of the lot when offerToCancelQuit last warned the user
}

// New returns a console that connects a terminal to a node.
func New(t *Terminal, n Node) *Console {
	c := &Console{Terminal: t, Node: n}
	c.Shell = &repl.Shell{
		Session: n.Session,
		Name:    n.Name,
		Options: t.options,
		Out:     os.Stdout,
		Remarks: os.Stderr,
		Events:  c.showEvents.Store,
		Expand:  t.ExpandHome,
	}
	if t.Interactive() {
		c.Shell.Connect = n.Connect
	}
	return c
}

// Run runs commands until there are no more or ctx ends. The caller must pass the error to Report.
func (c *Console) Run(ctx context.Context) error {
	return runUntil(ctx, 2*time.Second, func() error { return c.runCommands(ctx) })
}

// runUntil calls run and returns its error. If ctx ends first, runUntil waits for run only for the time grace, because
// a command that reads a pipe or a terminal may never end. Its goroutine then runs until the process ends.
func runUntil(ctx context.Context, grace time.Duration, run func() error) error {
	done := make(chan error, 1)
	go func() { done <- run() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(grace):
		prompt.Restore()
		return context.Cause(ctx)
	}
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
	case errors.Is(err, os.ErrNoDeadline): // line editing needs read deadlines, which this terminal does not support
		return c.prompt(ctx, runPlain)
	case errors.Is(err, prompt.ErrNotTerminal):
		return c.runStdin(ctx)
	}
	return err
}

// runScript runs the commands of -c or -f. Most scripts want no events, so it subscribes only at "events on".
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
	// After a signal, do not wait for the next line, which may never come. But when the node ends, wait a moment for the
	// running command, because its error may contain details.
	return runUntil(ctx, 0, func() error {
		return runUntil(watchCtx, 200*time.Millisecond, func() error { return c.readStdin(ctx) })
	})
}

// readStdin runs the lines of standard input. A script stops at its first error, but a person at a terminal can try again.
func (c *Console) readStdin(ctx context.Context) error {
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		in, _ := os.Stdin.Stat()
		null, _ := os.Stat(os.DevNull)
		if !c.isAttached() && os.SameFile(in, null) {
			fmt.Fprintln(c.Remarks, `note: exiting because standard input is /dev/null; use "parking serve" to run in the background`)
		}
		return c.Shell.Run(ctx, "stdin", os.Stdin)
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		err := c.Shell.Exec(ctx, lines.Text())
		sessionOver := errors.Is(err, repl.ErrQuit) || errors.Is(err, repl.ErrDie) || errors.Is(err, repl.ErrGone)
		if sessionOver || ctx.Err() != nil {
			return err
		}
		// Nobody reads the answers any more. An attached terminal can exit, but a node would take its lot with it.
		if c.isAttached() && errors.Is(err, syscall.EPIPE) {
			return err
		}
		_ = c.Report(err)
	}
	return lines.Err()
}

// lastEventsDelay is how long a script that shows events waits at its end. Events travel apart from answers, so the one
// that has ended an await may arrive after the answer.
const lastEventsDelay = 50 * time.Millisecond

// printEvents is watchEvents for scripts. It prints a line for each event to standard error.
func (c *Console) printEvents(ctx context.Context) (watchCtx context.Context, stop func()) {
	watchCtx, stopNow := c.watchEvents(ctx, repl.EachEvent, func(line string) { fmt.Fprintln(c.Remarks, line) })
	return watchCtx, func() {
		if c.showEvents.Load() {
			wait.For(watchCtx, lastEventsDelay)
		}
		stopNow()
	}
}

// watchEvents passes events to the function show while c.showEvents is set. The context watchCtx ends when ctx ends, or
// when the node ends. In the second case, its cause is a GoneError. The function stop ends watchCtx, and waits until show
// has returned.
func (c *Console) watchEvents(ctx context.Context, form repl.EventForm, show func(line string)) (watchCtx context.Context, stop func()) {
	watchCtx, cancel := context.WithCancelCause(ctx)
	node := c.Shell.Name // a user can change c.Shell.Name later
	done := make(chan struct{})
	opt := c.Shell.Options
	opt.Events = form
	receive := c.Shell.Session.Watch(watchCtx, opt)
	go func() {
		defer close(done)
		_ = receive(func(line string) {
			repeatsGreeting := c.GatesInGreeting != "" && strings.HasSuffix(line, c.GatesInGreeting)
			c.GatesInGreeting = ""
			if c.showEvents.Load() && !repeatsGreeting {
				show(line)
			}
		})
		cancel(GoneError(node)) // has no effect if watchCtx has ended before the node
	}()
	return watchCtx, func() {
		cancel(nil)
		<-done
	}
}

// A GoneError contains the name of a node that has ended. It wraps repl.ErrGone.
type GoneError string

func (e GoneError) Error() string { return string(e) + " is gone" }

func (e GoneError) Unwrap() error { return repl.ErrGone }

// ErrReported is the error of a command that has already printed its error.
var ErrReported = errors.New("the command has printed its error")

// Report prints the error of a command and returns ErrReported. If the command was kill-node, and the node runs in this
// process, Report does not return, but ends the process.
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
