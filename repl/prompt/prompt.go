// Package prompt implements an interactive prompt with line editing, history and completion. Asynchronous events are
// printed above the input line without disturbing it. The package knows nothing about parking's commands.
//
// Line editing comes from go-prompt, with three parts of our own plugged in:
//
//   - keyboard splits terminal input into keys, since go-prompt expects one key per read. It holds each key until the
//     previous one has been rendered, so that nothing is lost from a multi-line paste.
//   - completer builds the menu, from either suggestions or a history search.
//   - screen takes the text that go-prompt renders and lays it out below the events.
//
// Events and signals only wake the keyboard, so their senders never block on a slow terminal or a long command. The
// terminal is non-blocking, which lets [Run] return promptly even if it is waiting for input or output has stalled.
//
// Start with session.go, which connects the parts and contains the main loop.
//
// Known limitation: an input line taller than the window leaves copies of itself on the screen.
package prompt

import (
	"context"
	"errors"
)

// [Run] returns these errors without having changed the terminal.
var (
	ErrNotTerminal = errors.New("prompt: not the controlling terminal")
	ErrRunning     = errors.New("prompt: already running")
)

// A Suggestion is a completion candidate. Text replaces the word before the cursor, and Description appears next to it
// in the menu. Suggestions with empty Text or unprintable characters are skipped.
type Suggestion = struct{ Text, Description string }

// An Executor runs the lines entered at the prompt. See console.executor for the implementation.
type Executor interface {
	// Exec runs a non-blank line. A non-nil error stops [Run], which returns it.
	//
	// Exec may write whole lines to the terminal and read keys from it, unbuffered and without echo. Unread input
	// carries over to the next line. ctx is cancelled on [Config.Interrupt] or when Run's context is done, and Exec
	// should then return promptly because Run waits for it.
	Exec(ctx context.Context, line string) error
}

// Config holds a prompt's dependencies. All fields are required except NoColor, Resize and Interrupt. Callbacks run on
// the goroutine that called [Run]. See console.Console.prompt for how they are wired up.
type Config struct {
	// Prompt returns the prompt string for the next line and its colour in the 256-colour palette, or 0 for the default.
	// The string must not contain control characters. It is stripped from the start of pasted lines.
	Prompt func() (text string, color int)

	// NoColor disables the prompt's own colours. Events and command output are unaffected.
	NoColor bool

	Executor Executor

	// Complete returns the possibly empty word before the cursor and the candidates to replace it. It is called on
	// almost every keystroke, so it must not block.
	Complete func(textBeforeCursor string) (word string, all []Suggestion)

	// Events are printed above the input line. They queue up while a command is running.
	Events *Events

	// Resize triggers a redraw. Send on it after SIGWINCH or SIGCONT.
	Resize <-chan struct{}

	// Interrupt delivers SIGINT. It cancels the running command and discards any typeahead, such as the rest of a paste.
	// It is ignored at an idle prompt.
	Interrupt <-chan struct{}

	// History backs the arrow keys and Ctrl-R. [Run] adds each entered line to it.
	History *TypedLines
}

// Run reads and executes lines until the user presses Ctrl-D on an empty line or the terminal hangs up, and then returns
// nil. If ctx is done first, it waits for the running command and returns ctx.Err().
//
// Run fails with [ErrNotTerminal] unless stdin and stdout are both the controlling terminal, with [ErrRunning] if
// another Run is active, and with [os.ErrNoDeadline] if the terminal can't be polled.
//
// The terminal is always restored, even if a callback panics. Each call leaks one descriptor for /dev/tty, which
// go-prompt opens and never closes.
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

// Restore puts the terminal back the way [Run] found it, for a process that must exit before Run returns. It is a no-op
// if Run isn't active. It may be called from any goroutine, and returns promptly even if output has stalled.
func Restore() {
	if t := activeTerminal.Load(); t != nil {
		t.restore()
	}
}
