// Package prompt is an interactive prompt: line editing, history, completion, and events that
// appear above the line while the user types. It does not know what the lines mean.
//
// The library go-prompt edits the line and draws it. For each line, package prompt calls the method
// Input of go-prompt, and connects these three parts to it:
//
//   - The keyboard divides the bytes from the terminal into keys, because go-prompt expects one
//     key per read. It passes on a key only when go-prompt has drawn the effect of the previous
//     one, so that a paste of many lines loses nothing.
//   - The completer returns the entries of the menu, which are suggestions or lines of the history.
//   - The screen receives the texts that go-prompt draws, and places them below the events.
//
// Events and signals wake the keyboard. The code that sends them never waits for a slow terminal or a
// long command.
//
// The package opens the terminal in non-blocking mode. So neither an idle keyboard nor a terminal that
// has stopped reading delays the end of Run.
//
// Known limitation: a line with more rows than the window leaves copies of itself on the screen.
package prompt

import (
	"context"
	"errors"
)

// Errors that Run returns before it changes the terminal.
var (
	ErrNotTerminal = errors.New("prompt: not the controlling terminal")
	ErrRunning     = errors.New("prompt: already running")
)

// A Suggestion is one way to complete the word before the cursor. Text replaces the word, and the
// menu shows Description beside it. The prompt ignores suggestions that have no Text or contain
// unprintable characters.
type Suggestion = struct{ Text, Description string }

// An Executor runs the lines that the user types. console.executor implements it.
type Executor interface {
	// Exec runs one line, which is not blank. If it returns an error, Run returns this error. Exec may
	// write whole lines to the terminal, and read keys from it, which arrive at once and without echo.
	// Keys that it does not read become part of the next line. ctx ends on Interrupt, and when
	// the context of Run ends. Exec should return soon after that, because Run waits for it.
	Exec(ctx context.Context, line string) error
}

// A Config configures a prompt. Only NoColor, Resize and Interrupt are optional. All functions run in the
// goroutine that has called Run.
type Config struct {
	// Prompt returns the text before the next line, and the number of its colour, from 1 to 255. 0 means the default
	// colour. The text must not contain control characters. If a pasted line begins with the same text, Run removes it.
	Prompt func() (text string, color int)

	// NoColor turns off all colours except those in events and in the output of Executor.
	NoColor bool

	Executor Executor

	// Complete returns the last word before the cursor, which may be empty, and the suggestions
	// that can replace it. Run calls Complete at each key, unless the cursor is inside a word.
	// Complete must not block.
	Complete func(textBeforeCursor string) (word string, all []Suggestion)

	// Events appear above the line that the user types, but not while a command runs.
	Events *Events

	// Resize reports that the size of the window has changed (SIGWINCH), or that the process
	// continues after a stop (SIGCONT). It may be nil.
	Resize <-chan struct{}

	// Interrupt reports SIGINT. While Exec runs, a value cancels the context of Exec, and discards the keys that
	// the user has typed since Exec began, such as the rest of a paste. At other times it has no effect. Interrupt
	// may be nil.
	Interrupt <-chan struct{}

	// History has the lines that the user can recall with the arrow keys and search with Ctrl-R.
	// Run adds each line to it.
	History *TypedLines
}

// Run reads lines from the terminal and runs them. It returns nil when the user types Ctrl-D on an empty
// line, or when the terminal is gone. When ctx ends, it returns ctx.Err() as soon as Exec has returned.
//
// Run returns ErrNotTerminal unless standard input and output are the controlling terminal, ErrRunning if
// another Run is in progress, and os.ErrNoDeadline if the system cannot poll the terminal.
//
// Run restores the modes of the terminal before it returns, even if a function of cfg panics. Each
// call leaves a descriptor of /dev/tty open, because go-prompt never closes it.
func Run(ctx context.Context, cfg Config) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	tty, err := openTerminal()
	if err != nil {
		return err
	}
	s := newSession(ctx, cfg, tty)
	s.tty.write(pasteOn)
	s.signalHandler.Go(s.handleSignals)
	cfg.Events.Notify(tty)
	stop := context.AfterFunc(ctx, func() {
		tty.limitWriteTime()
		tty.interruptRead()
	})
	defer stop()
	defer s.close()
	return s.loop(ctx)
}

// Restore restores the modes of the terminal. Call it if the process exits while Run is in progress. At other times
// it does nothing. It is safe for concurrent use, and returns soon even if the terminal has stopped reading.
func Restore() {
	if t := activeTerminal.Load(); t != nil {
		t.restore()
	}
}
