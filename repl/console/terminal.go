package console

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/term"

	"parking/repl"
	"parking/repl/settings"
)

// A Terminal is the user's side of a console. A program opens it before it looks for a node, so that a wrong flag or a
// missing file starts nothing.
type Terminal struct {
	settings.TerminalFlags
	Remarks     *remarkWriter
	signals     *Signals
	options     repl.Options
	scriptFiles []*os.File // the files of the flag -f; a nil entry is a named pipe, which runCommands opens later
}

// Open checks the flags of a terminal, and opens its files of commands.
func Open(flags settings.TerminalFlags, sig *Signals) (*Terminal, error) {
	isTerminal := term.IsTerminal(int(os.Stdout.Fd())) && term.IsTerminal(int(os.Stderr.Fd()))
	opt, err := flags.RenderOptions(isTerminal)
	if err != nil {
		return nil, err
	}
	t := &Terminal{TerminalFlags: flags, Remarks: new(remarkWriter), signals: sig, options: opt}
	for _, name := range flags.Files {
		f, err := openScript(flags.Env, name, false)
		if err != nil {
			return nil, err
		}
		t.scriptFiles = append(t.scriptFiles, f)
	}
	return t, nil
}

// openScript opens a file of commands. If wait is false, it returns nil for a named pipe, because opening can block.
func openScript(env settings.Env, name string, wait bool) (*os.File, error) {
	path, err := env.Expand(name)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	isPipe := err == nil && info.Mode()&fs.ModeNamedPipe != 0
	if isPipe && !wait {
		return nil, nil
	}
	return repl.OpenText("the commands", name, path, true)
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
