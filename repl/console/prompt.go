package console

import (
	"context"
	"errors"
	"os"

	"parking/repl"
	"parking/repl/prompt"
)

// RunPrompt runs the line-editing prompt. It is a variable so that tests can replace it.
var RunPrompt = prompt.Run

// prompt runs an interactive session, with events and log output shown above the input line. run is either [RunPrompt]
// or runPlain.
func (c *Console) prompt(ctx context.Context, run func(context.Context, prompt.Config) error) error {
	history, writer := c.loadHistory()
	c.Shell.History = history.Lines
	events := new(prompt.Events)
	showAbove := func(line string) {
		width, _ := WindowSize()
		events.Add(repl.Wrap(line, 2, width))
	}
	c.showEvents.Store(true)
	c.Remarks.redirect(showAbove)
	// A node that is paused and resumed ends up as a background job, which the kernel would stop again as soon as it
	// touched the terminal.
	c.signals.IgnoreBackground()
	c.signals.Prompting.Store(true)
	ctx, stop := c.watchEvents(ctx, repl.GroupedEvents, showAbove)
	defer func() {
		stop()
		c.signals.Prompting.Store(false)
		c.Remarks.redirect(nil)
		c.showEvents.Store(false)
	}()

	cfg := prompt.Config{
		Prompt:   func() (string, int) { return c.Shell.Name + "> ", int(repl.NodeColor(c.Shell.Name)) },
		NoColor:  !c.Shell.Options.Color,
		Executor: executor{c, writer},
		Complete: func(before string) (word string, all []prompt.Suggestion) {
			return c.Shell.Complete(ctx, before)
		},
		Events:    events,
		Resize:    c.signals.Resize,
		Interrupt: c.signals.Interrupt,
		History:   history,
	}
	err := run(ctx, cfg)
	// A nil error normally means Ctrl-D. Like "quit", it only ends the visit if the prompt is on another node.
	for err == nil && ctx.Err() == nil && c.signals.EndingSignal() == 0 {
		if !c.Shell.Return() {
			break
		}
		err = run(ctx, cfg)
	}
	willFallBack := errors.Is(err, prompt.ErrNotTerminal) || errors.Is(err, os.ErrNoDeadline)
	if !willFallBack {
		c.signals.EndWithoutSignal()
	}
	if errors.Is(err, context.Canceled) {
		return context.Cause(ctx)
	}
	return err
}

// WindowSize returns the size of the terminal on stdout, or 80x24 if it is unknown.
func WindowSize() (columns, rows int) { return prompt.WindowSize(int(os.Stdout.Fd())) }

// An executor adapts a Console to [prompt.Executor].
type executor struct {
	console *Console
	history *historyWriter
}

// Exec saves and runs a line. It prints failures itself, and returns only [repl.ErrQuit] or [repl.ErrDie], to close the
// prompt.
func (e executor) Exec(ctx context.Context, line string) error {
	e.history.save(line)
	c := e.console
	c.Shell.Out = os.Stdout
	c.Shell.Remarks = os.Stdout
	err := c.Shell.Exec(ctx, line)
	switch {
	case errors.Is(err, repl.ErrQuit), errors.Is(err, repl.ErrDie):
		return err
	case err != nil:
		opt := c.Shell.Options      // a copy, because the plain prompt's answers must stay unwrapped
		opt.Width, _ = WindowSize() // the Shell only measures it for valid commands
		repl.WriteFailure(err, opt, os.Stdout, os.Stdout)
		if errors.Is(err, repl.ErrGone) {
			c.Shell.Return()
		}
	}
	return nil
}
