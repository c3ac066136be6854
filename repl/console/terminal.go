package console

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/term"

	"parking/repl"
	"parking/repl/settings"
)

// A Terminal holds a console's input and output settings. Open it before starting or dialling a node, so that a bad flag
// or missing file fails without side effects.
type Terminal struct {
	settings.TerminalFlags
	Remarks     *remarkWriter
	signals     *Signals
	options     repl.Options
	scriptFiles []*os.File // one per -f flag; nil for a named pipe, which runScript opens later
	stdin       io.Reader  // redirected standard input; see [Terminal.WatchScript]
}

// Open validates flags and opens the files given with -f.
func Open(flags settings.TerminalFlags, sig *Signals) (*Terminal, error) {
	isTerminal := term.IsTerminal(int(os.Stdout.Fd())) && term.IsTerminal(int(os.Stderr.Fd()))
	opt, err := flags.RenderOptions(isTerminal)
	if err != nil {
		return nil, err
	}
	t := &Terminal{TerminalFlags: flags, Remarks: new(remarkWriter), signals: sig, options: opt, stdin: os.Stdin}
	for _, name := range flags.Files {
		f, err := openScript(flags.Env, name, false)
		if err != nil {
			return nil, err
		}
		t.scriptFiles = append(t.scriptFiles, f)
	}
	return t, nil
}

// WatchScript returns nil channels if a user types the commands. Otherwise hasCommand is closed when the script's first
// command is available, and canRun at that point or when the input ends without one. A [Console] must not run until then.
func (t *Terminal) WatchScript() (hasCommand, canRun chan struct{}) {
	if !t.Scripted() && term.IsTerminal(int(os.Stdin.Fd())) {
		return nil, nil
	}
	hasCommand = make(chan struct{})
	if t.Scripted() {
		close(hasCommand)
		return hasCommand, hasCommand
	}
	canRun = make(chan struct{})
	go func() {
		defer close(canRun)
		var found bool
		if t.stdin, found = repl.AwaitCommand(t.stdin); found {
			close(hasCommand)
		}
	}()
	return hasCommand, canRun
}

// openScript opens a -f file. Opening a named pipe can block, so for those it returns a nil file unless wait is set.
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

// Signals is the state shared between the signal handler and the rest of the program. See catchSignals in cmd/parking
// for the handler and the wiring.
type Signals struct {
	Interrupt chan struct{} // delivers SIGINT while Prompting is set
	Resize    chan struct{} // delivers SIGWINCH and SIGCONT

	// A second terminating signal normally exits the process. If HasCleanup is set, it cancels Hurry to cut the cleanup
	// short, and it takes a third to exit.
	Hurry      context.Context
	HasCleanup atomic.Bool

	Prompting atomic.Bool            // a prompt owns the terminal
	Restore   atomic.Pointer[func()] // if set, restores the terminal before a forced exit
	Rescue    atomic.Pointer[func()] // if set, saves what a forced exit would lose
	EndSignal atomic.Int32           // 0 until shutdown, then the signal that caused it or noSignal
	Stop      func()                 // uninstalls the handler

	IgnoreBackground func() // ignores SIGTTIN and SIGTTOU, which would stop a background job
}

const noSignal = -1

// EndWithoutSignal records that a normal shutdown has begun, so that a later signal doesn't change the exit status.
func (s *Signals) EndWithoutSignal() { s.EndSignal.CompareAndSwap(0, noSignal) }

// EndingSignal returns the number of the signal that triggered shutdown, or 0 if none did.
func (s *Signals) EndingSignal() int { return max(0, int(s.EndSignal.Load())) }

// A remarkWriter carries diagnostics to stderr, or above the input line while a prompt is active. It is safe for
// concurrent use.
type remarkWriter struct {
	mu   sync.Mutex
	show func(line string) // nil unless redirected
}

// Write implements [io.Writer]. p must consist of whole lines.
func (w *remarkWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock() // held across the write so that a prompt can't start partway through p
	if w.show == nil {
		return os.Stderr.Write(p)
	}
	for line := range bytes.Lines(p) {
		w.show(string(bytes.TrimRight(line, "\n")))
	}
	return len(p), nil
}

// redirect sends subsequent lines to show, or back to stderr if show is nil. It is a no-op unless stderr is a terminal.
func (w *remarkWriter) redirect(show func(line string)) {
	if show != nil && !term.IsTerminal(int(os.Stderr.Fd())) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.show = show
}
