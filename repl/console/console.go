// Package console runs the commands of a user on a node.
package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"parking/repl"
	"parking/repl/prompt"
	"parking/repl/settings"
)

// A Console runs commands on a node. The commands come from flags, files, standard input or a prompt.
type Console struct {
	settings.TerminalFlags
	signals         *Signals
	Shell           *repl.Shell
	scriptFiles     []*os.File // the files of the flag -f; a nil entry is a named pipe, which runCommands opens later
	Remarks         *remarkWriter
	showEvents      atomic.Bool
	GatesInGreeting string // the greeting's line about gates; if the first event says the same, the prompt omits the event

	Cluster string
	Die     func() // ends this process; nil if the node runs in another process
	// LotEnds returns the number of vehicles that get lost if this node ends, and the digest of its list. LotEnds is
	// nil in an attached terminal.
	LotEnds      func() (vehicles int, digest string)
	warnedDigest string // the digest of the lot when offerToKeepLot last warned the user
}

// New returns a console that is not connected to a node yet.
func New(t settings.TerminalFlags, sig *Signals) (*Console, error) {
	c := &Console{TerminalFlags: t, Remarks: new(remarkWriter), signals: sig}
	opt, err := c.RenderOptions(term.IsTerminal(int(os.Stdout.Fd())) && term.IsTerminal(int(os.Stderr.Fd())))
	if err != nil {
		return nil, err
	}
	for _, name := range c.Files {
		f, err := openScript(t.Env, name, false)
		if err != nil {
			return nil, err
		}
		c.scriptFiles = append(c.scriptFiles, f)
	}
	c.Shell = &repl.Shell{Options: opt, Out: os.Stdout, Remarks: os.Stderr, Events: c.showEvents.Store, Expand: t.ExpandHome}
	return c, nil
}

// openScript opens a file of commands. If wait is false, it returns nil for a named pipe, because opening can block.
func openScript(env settings.Env, name string, wait bool) (*os.File, error) {
	path, err := env.Expand(name)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); !wait && err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		return nil, nil
	}
	return repl.OpenText("the commands", name, path, true)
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
	for _, line := range c.Commands {
		if err := c.Shell.Exec(ctx, line); err != nil {
			return err
		}
	}
	for i, f := range c.scriptFiles {
		if f == nil {
			var err error
			if f, err = openScript(c.Env, c.Files[i], true); err != nil {
				return err
			}
		}
		if err := c.Shell.Run(ctx, c.Files[i], f); err != nil {
			return err
		}
	}
	switch {
	case c.Scripted():
		return nil
	case !c.Interactive():
		return c.runStdin(ctx)
	case c.Get("TERM") == "dumb":
		return c.prompt(ctx, runPlain)
	}
	c.Shell.Size, c.Shell.Page = WindowSize, c.printPaged
	err := c.prompt(ctx, RunPrompt)
	c.Shell.Size, c.Shell.Page = nil, nil
	switch {
	case errors.Is(err, os.ErrNoDeadline): // line editing needs read deadlines, which this terminal does not support
		return c.prompt(ctx, runPlain)
	case errors.Is(err, prompt.ErrNotTerminal):
		return c.runStdin(ctx)
	}
	return err
}

func (c *Console) runStdin(ctx context.Context) error {
	life, stop := c.watchEvents(ctx, repl.EachEvent, func(line string) { fmt.Fprintln(c.Remarks, line) })
	defer stop()
	// After a signal, do not wait for the next line, which may never come. But when the node ends, wait a moment for the
	// running command, because its error may contain details.
	return runUntil(ctx, 0, func() error {
		return runUntil(life, 200*time.Millisecond, func() error { return c.Shell.Run(ctx, "stdin", os.Stdin) })
	})
}

// watchEvents passes events to the function show while c.showEvents is set. The context life ends when ctx ends, or
// when the node ends. In the second case, its cause is a GoneError. The function stop ends life, and waits until show
// has returned.
func (c *Console) watchEvents(ctx context.Context, form repl.EventForm, show func(line string)) (life context.Context, stop func()) {
	life, end := context.WithCancelCause(ctx)
	node := c.Shell.Name // a user can change c.Shell.Name later
	ended := make(chan struct{})
	opt := c.Shell.Options
	opt.Events = form
	receive := c.Shell.Session.Watch(life, opt)
	go func() {
		defer close(ended)
		_ = receive(func(line string) {
			known := c.GatesInGreeting != "" && strings.HasSuffix(line, c.GatesInGreeting)
			c.GatesInGreeting = ""
			if c.showEvents.Load() && !known {
				show(line)
			}
		})
		end(GoneError(node)) // has no effect if life has ended before the node
	}()
	return life, func() { end(nil); <-ended }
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
	case err == nil, errors.Is(err, repl.ErrQuit), errors.Is(err, repl.ErrDie), c.signals.EndingSignal() != 0:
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

// Signals tells the parts of the program which signals have arrived. cmd/parking creates it.
type Signals struct {
	Interrupt chan struct{} // receives a value for each SIGINT at a prompt
	Resize    chan struct{} // receives a value when the size of the window may have changed

	// If HasCleanup is set, the second signal cancels Hurry instead of ending the process. The program
	// then cleans up faster. The third signal ends the process.
	Hurry      context.Context
	HasCleanup atomic.Bool

	Prompting atomic.Bool            // whether a prompt reads the terminal
	Restore   atomic.Pointer[func()] // restores terminal modes that parking or tmux has changed; may be nil
	EndSignal atomic.Int32           // 0 while the program runs, then the signal that ends it, or noSignal
	Stop      func()                 // ends the handling of signals

	IgnoreBackground func() // lets this process use its terminal while it is in the background of its shell
}

// noSignal is the value of EndSignal if the program ends without a signal.
const noSignal = -1

// EndWithoutSignal records that the program ends by itself, so that a later signal does not change the exit code.
func (s *Signals) EndWithoutSignal() { s.EndSignal.CompareAndSwap(0, noSignal) }

// EndingSignal returns the signal that ends the program, or 0.
func (s *Signals) EndingSignal() int { return max(0, int(s.EndSignal.Load())) }

// A remarkWriter writes to standard error, or above the prompt if a prompt uses the same terminal. It is safe for
// concurrent use.
type remarkWriter struct {
	mu   sync.Mutex
	show func(line string) // shows a line above the prompt; nil without a prompt
}

// Write implements io.Writer. p must consist of whole lines.
func (w *remarkWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock() // keep the lock until the end, so that no prompt appears in the middle of p
	if w.show == nil {
		return os.Stderr.Write(p)
	}
	for line := range bytes.Lines(p) {
		w.show(string(bytes.TrimRight(line, "\n")))
	}
	return len(p), nil
}

// redirect makes Write pass each line to the function show instead of standard error. redirect(nil) makes it use
// standard error again. If standard error is not a terminal, redirect has no effect.
func (w *remarkWriter) redirect(show func(line string)) {
	if show != nil && !term.IsTerminal(int(os.Stderr.Fd())) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.show = show
}
