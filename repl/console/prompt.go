package console

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/repl"
	"parking/repl/prompt"
	"parking/repl/settings"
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

// printPaged prints an answer. If the answer is longer than the window, printPaged uses a pager, and then prints the
// first lines again, because the pager may have cleared the screen. Without a pager, it prints only the first line
// again, because this line has scrolled out of the window.
func (c *Console) printPaged(ctx context.Context, answer []byte) {
	_, height := WindowSize()
	rows := bytes.SplitAfter(answer, []byte("\n"))
	count := len(rows) - 1 // the last row is empty, because the answer ends with a newline
	if count < height {
		_, _ = os.Stdout.Write(answer)
		return
	}
	if !runPager(ctx, c.Env, answer) {
		_, _ = os.Stdout.Write(append(answer, firstLine(answer)...))
		return
	}
	shown := max(1, height-3)    // leave room for the command and the next prompt
	const resetColor = "\x1b[0m" // needed if the last row ends in the middle of coloured text
	_, _ = fmt.Fprintf(os.Stdout, "%s%s ... and %s\n", bytes.Join(rows[:shown], nil), resetColor, repl.Count(count-shown, "more line"))
}

// firstLine returns the first line of an answer. A row that begins with two blanks continues the line before it.
func firstLine(answer []byte) []byte {
	end := 0
	for row := range bytes.Lines(answer) {
		if end > 0 && !bytes.HasPrefix(row, []byte("  ")) {
			break
		}
		end += len(row)
	}
	return answer[:end]
}

// runPager shows the answer in $PAGER, a shell command that defaults to less. It returns false if there is no pager or it fails.
func runPager(ctx context.Context, env settings.Env, answer []byte) bool {
	command, ok := env.Lookup("PAGER")
	if _, err := exec.LookPath("less"); !ok && err == nil {
		command = "less"
	}
	args := strings.Fields(command)
	if len(args) == 0 || strings.TrimSpace(command) == "cat" {
		return false
	}
	script := "exec " + command                       // so that SIGTERM reaches the pager
	shown := []byte(text.StripEscape(string(answer))) // most pagers would show colours as escape codes
	variable, _, hasEquals := strings.Cut(args[0], "=")
	setsVariable := hasEquals && !strings.Contains(variable, "/")
	needsShell := strings.ContainsAny(command, "|&;(\n") || args[0] == "exec" || args[0] == "command"
	switch {
	case needsShell:
		// Wait for the user to quit: without its shell, the pager would compete with the prompt for keys.
		ctx = context.WithoutCancel(ctx)
		script = "trap : INT; " + command
	case setsVariable:
		script = "exec env " + command
	case filepath.Base(args[0]) == "less": // -R doesn't go into LESS, because a lesskey file overrides that
		script = "exec " + strings.Replace(command, args[0], args[0]+" -R", 1)
		shown = answer
	}
	r, w, err := os.Pipe()
	if err != nil {
		return false
	}
	defer r.Close()
	go func() {
		defer w.Close()
		_, _ = w.Write(shown)
	}()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", script)
	cmd.Stdin = r
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Env = env
	if _, isSet := env.Lookup("LESS"); !isSet { // without this text, less shows only a colon in the last row
		cmd.Env = append(slices.Clone(cmd.Env), "LESS=-PsPress Space for more, or q to return to the prompt$")
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // SIGTERM lets the pager restore the terminal
	cmd.WaitDelay = time.Second
	err = cmd.Run()                     // the shell or the pager prints the error
	unread, _ := io.Copy(io.Discard, r) // less refuses some bad flags with exit code 0, but then it reads nothing
	succeeded := err == nil && int(unread) < len(shown)
	return succeeded || ctx.Err() != nil
}

// runPlain reads lines as prompt.Run does, but without line editing. It never changes printed text, because screen
// readers and simple terminals (TERM=dumb) cannot follow such changes.
func runPlain(ctx context.Context, cfg prompt.Config) error {
	cfg.Events.Notify(plainDisplay{cfg.Events})
	lines := make(chan string)
	go func() {
		defer close(lines)
		in := bufio.NewScanner(os.Stdin)
		for in.Scan() {
			lines <- in.Text()
		}
	}()
	for {
		text, _ := cfg.Prompt()
		fmt.Print(text)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-cfg.Interrupt:
			fmt.Println()
		case line, ok := <-lines:
			if !ok {
				return nil
			}
			if err := execInterruptible(ctx, cfg, line); err != nil {
				return err
			}
		}
	}
}

// A plainDisplay prints each event at once, wherever the cursor is.
type plainDisplay struct{ events *prompt.Events }

func (d plainDisplay) ShowEvents() { fmt.Print(d.events.Drain()) }

// execInterruptible runs one line. Ctrl-C cancels the command.
func execInterruptible(ctx context.Context, cfg prompt.Config, line string) error {
	if strings.TrimSpace(line) == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-cfg.Interrupt:
			fmt.Println() // end the line on which the terminal has shown ^C
			cancel()
		case <-ctx.Done():
		}
	}()
	cfg.History.Add(line)
	return cfg.Executor.Exec(ctx, line)
}
