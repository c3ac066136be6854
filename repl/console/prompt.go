package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"parking/repl"
	"parking/repl/prompt"
)

// RunPrompt is prompt.Run, unless a test replaces it.
var RunPrompt = prompt.Run

// prompt shows a prompt, and runs the commands that the user types. The function run reads the lines: RunPrompt with
// line editing, and runPlain without.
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
	// After a user has paused and resumed this process, it is in the background of its shell. Without this call, the
	// kernel would stop the process when it uses the terminal.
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
	// If the prompt has ended without an error, the user has pressed Ctrl-D.
	for err == nil && ctx.Err() == nil && c.signals.EndingSignal() == 0 {
		if !c.interceptQuit(ctx) {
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

// WindowSize returns the size of the window in which this process writes its standard output.
func WindowSize() (columns, rows int) { return prompt.WindowSize(int(os.Stdout.Fd())) }

// An executor is the prompt.Executor of a console.
type executor struct {
	console *Console
	history *historyWriter
}

// Exec runs one line from the prompt, and prints its answer or its error. If the prompt must end, Exec returns
// repl.ErrQuit or repl.ErrDie.
func (e executor) Exec(ctx context.Context, line string) error {
	e.history.save(line)
	c := e.console
	c.Shell.Out = os.Stdout
	c.Shell.Remarks = os.Stdout
	err := c.Shell.Exec(ctx, line)
	switch {
	case errors.Is(err, repl.ErrQuit):
		if c.interceptQuit(ctx) {
			return nil
		}
		return err
	case errors.Is(err, repl.ErrDie):
		if c.Shell.Return() { // the user has killed another node at its prompt
			return nil
		}
		return err
	case err != nil:
		repl.WriteFailure(err, c.Shell.Options, os.Stdout, os.Stdout)
		if errors.Is(err, repl.ErrGone) {
			c.Shell.Return()
		}
	}
	return nil
}

// interceptQuit handles "quit" or Ctrl-D and reports whether the prompt should stay open. At another node's prompt,
// quitting only switches back to the console's own node.
func (c *Console) interceptQuit(ctx context.Context) bool {
	if c.Shell.Return() {
		return true
	}
	return c.offerToCancelQuit(ctx)
}

// QuitDelay is how long a user who quits the last node of a lot can press Ctrl-C to keep the lot. Tests shorten it.
var QuitDelay = 3 * time.Second

// offerToCancelQuit warns the user who quits the last node of a lot, because the lot then ends. It returns true if the
// user presses Ctrl-C within QuitDelay, and so keeps the prompt and the lot.
func (c *Console) offerToCancelQuit(ctx context.Context) (accepted bool) {
	if c.LotEnds == nil || ctx.Err() != nil {
		return false
	}
	vehicles, digest := c.LotEnds()
	if vehicles == 0 || digest == c.warnedDigest || digest == c.Shell.SavedDigest {
		return false
	}
	c.warnedDigest = digest
	fmt.Printf("%s is the last node. The lot (%s) will be lost when it exits in %v.\n"+
		"To keep the lot, press Ctrl-C and type \"save lot.json\".\n",
		c.Shell.Name, repl.Count(vehicles, "vehicle"), QuitDelay)
	select {
	case <-time.After(QuitDelay):
		return false
	case <-c.signals.Interrupt:
	case <-ctx.Done():
	}
	return true
}
