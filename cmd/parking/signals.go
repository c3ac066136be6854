package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"parking/repl/console"
	"parking/repl/prompt"
)

// debounceWindow is the time after the first signal during which this program ignores further signals. Programs
// such as timeout send each signal twice: to the process and to its group.
const debounceWindow = 100 * time.Millisecond

// catchSignals returns a context that ends at the first SIGINT, SIGTERM or SIGHUP. While a prompt reads the terminal,
// SIGINT does not end the context. The second signal ends the process at once. But if HasCleanup is set, the second
// signal cancels Hurry, which makes the clean-up faster, and the third signal ends the process.
func catchSignals(parent context.Context) (context.Context, *console.Signals) {
	ctx, cancel := context.WithCancel(parent)
	hurryCtx, hurry := context.WithCancel(context.Background())
	s := &console.Signals{
		Interrupt:        make(chan struct{}, 1),
		Resize:           make(chan struct{}, 1),
		Hurry:            hurryCtx,
		IgnoreBackground: func() { signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU) },
	}
	// A node must not end when it writes to a closed pipe. Notify turns off the default action of SIGPIPE. Unlike
	// Ignore, it does not affect the programs that this process starts.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	in := make(chan os.Signal, 4)
	signal.Notify(in, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGWINCH, syscall.SIGCONT)
	if !signal.Ignored(syscall.SIGHUP) { // nohup ignores SIGHUP
		signal.Notify(in, syscall.SIGHUP)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		var first time.Time // the time of the signal that has ended ctx
		for sig := range in {
			num, _ := sig.(syscall.Signal)
			switch {
			case num == syscall.SIGWINCH || num == syscall.SIGCONT:
				trySend(s.Resize)
				// After Ctrl-Z, the user can continue this process with the shell command bg. It then runs in the
				// background, where its prompt cannot read the terminal.
				if num == syscall.SIGCONT && s.Prompting.Load() && prompt.IsBackgroundJob(int(os.Stdin.Fd())) {
					fmt.Fprintln(os.Stderr, "\n"+`the node is running in the background; run "fg" to return to its prompt`)
				}
			case num == syscall.SIGINT && s.Prompting.Load():
				trySend(s.Interrupt)
			case num == syscall.SIGQUIT: // the Go runtime prints the stacks, which needs normal terminal modes
				restoreTerminal(s)
				signal.Reset(num)
				_ = syscall.Kill(os.Getpid(), num)
			case ctx.Err() == nil:
				first = time.Now()
				s.EndSignal.CompareAndSwap(0, int32(num))
				cancel()
			case time.Since(first) < debounceWindow:
			case num == syscall.SIGHUP: // ignored: if a window closes, the shell and the terminal both send SIGHUP
			case s.HasCleanup.Load() && s.Hurry.Err() == nil:
				hurry()
			default:
				restoreTerminal(s)
				os.Exit(128 + int(num))
			}
		}
	}()
	s.Stop = func() {
		signal.Stop(in)
		close(in)
		<-done
		cancel()
		hurry()
	}
	return ctx, s
}

// withSignals calls run with a context that ends at the first signal. After a signal, withSignals returns an exitError.
func withSignals(parent context.Context, run func(context.Context, *console.Signals) error) error {
	ctx, sig := catchSignals(parent)
	defer sig.Stop()
	return exitResult(sig, run(ctx, sig))
}

// withCleanup is like withSignals, but the second signal only makes the clean-up faster.
func withCleanup(parent context.Context, run func(context.Context, *console.Signals) error) error {
	return withSignals(parent, func(ctx context.Context, sig *console.Signals) error {
		sig.HasCleanup.Store(true)
		return run(ctx, sig)
	})
}

func trySend(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// restoreTerminal restores the terminal modes that a prompt or another part of the program has changed.
func restoreTerminal(s *console.Signals) {
	prompt.Restore()
	if restore := s.Restore.Load(); restore != nil {
		(*restore)()
	}
}

// exitResult returns an exitError with the code for the signal that ends the program. Without such a signal, it returns
// err.
func exitResult(s *console.Signals, err error) error {
	if num := s.EndingSignal(); num != 0 {
		return exitError(128 + num)
	}
	return err
}

// die ends the process at once, as kill -9 does, but restores the terminal. If the text why is not empty, die prints it
// first.
func die(why string) {
	prompt.Restore()
	if why != "" {
		time.AfterFunc(30*time.Millisecond, func() { os.Exit(exitKilled) }) // in case a stopped terminal blocks the output
		fmt.Fprintln(os.Stderr, why)
	}
	os.Exit(exitKilled)
}
