package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"parking/node/wait"
	"parking/repl/console"
	"parking/repl/prompt"
)

// debounceWindow is how long to ignore repeats after the first terminating signal. Tools such as timeout(1) signal both
// the process and its group, so one request can arrive twice.
const debounceWindow = 100 * time.Millisecond

// catchSignals installs the signal handler and returns a context that the first SIGINT, SIGTERM or SIGHUP cancels. A
// further SIGINT or SIGTERM forces an exit (but see withCleanup). While a prompt is active, SIGINT goes to the prompt
// instead. The caller must call Stop when done.
func catchSignals(parent context.Context) (context.Context, *console.Signals) {
	ctx, cancel := context.WithCancel(parent)
	hurryCtx, hurry := context.WithCancel(context.Background())
	s := &console.Signals{
		Interrupt:        make(chan struct{}, 1),
		Resize:           make(chan struct{}, 1),
		Hurry:            hurryCtx,
		IgnoreBackground: func() { signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU) },
	}
	// Writing to a closed pipe must not kill a node. Use Notify rather than Ignore, which child processes would inherit.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	in := make(chan os.Signal, 4)
	signal.Notify(in, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGWINCH, syscall.SIGCONT)
	if !signal.Ignored(syscall.SIGHUP) { // respect nohup
		signal.Notify(in, syscall.SIGHUP)
	}
	var handler sync.WaitGroup
	handler.Go(func() {
		var first time.Time // when a signal cancelled ctx
		for sig := range in {
			num, _ := sig.(syscall.Signal)
			switch {
			case num == syscall.SIGWINCH || num == syscall.SIGCONT:
				wait.TrySend(s.Resize, struct{}{})
				// A process resumed in the background, as by "bg", can't read the terminal, so its prompt would seem to hang.
				if num == syscall.SIGCONT && s.Prompting.Load() && prompt.IsBackgroundJob(int(os.Stdin.Fd())) {
					fmt.Fprintln(os.Stderr, "\n"+`the node is running in the background; run "fg" to return to its prompt`)
				}
			case num == syscall.SIGINT && s.Prompting.Load():
				wait.TrySend(s.Interrupt, struct{}{})
			case num == syscall.SIGQUIT: // re-raise for the runtime's stack dump
				signal.Reset(num)
				go forceExit(s, func() { _ = syscall.Kill(os.Getpid(), num) })
			case ctx.Err() == nil:
				first = time.Now()
				s.EndSignal.CompareAndSwap(0, int32(num))
				cancel()
			case time.Since(first) < debounceWindow:
			case num == syscall.SIGHUP: // closing a window sends two: one from the terminal and one from the shell
			case s.HasCleanup.Load() && s.Hurry.Err() == nil:
				hurry()
			default:
				go forceExit(s, func() { os.Exit(128 + int(num)) })
			}
		}
	})
	s.Stop = func() {
		signal.Stop(in)
		close(in)
		handler.Wait()
		cancel()
		hurry()
	}
	return ctx, s
}

// withSignals calls run under catchSignals. If a signal interrupted it, an exitError replaces its result.
func withSignals(parent context.Context, run func(context.Context, *console.Signals) error) error {
	ctx, sig := catchSignals(parent)
	defer sig.Stop()
	return exitResult(sig, run(ctx, sig))
}

// withCleanup is like withSignals, but a second signal only hurries the cleanup; it takes a third to force an exit.
func withCleanup(parent context.Context, run func(context.Context, *console.Signals) error) error {
	return withSignals(parent, func(ctx context.Context, sig *console.Signals) error {
		sig.HasCleanup.Store(true)
		return run(ctx, sig)
	})
}

// forceExit calls exit, which skips deferred calls, after the cleanup that can't be skipped. If the rescue hangs, another
// signal gets past it.
func forceExit(s *console.Signals, exit func()) {
	if rescue := s.Rescue.Swap(nil); rescue != nil {
		(*rescue)()
	}
	prompt.Restore()
	if restore := s.Restore.Load(); restore != nil {
		(*restore)()
	}
	exit()
}

// exitResult returns an exitError if a signal triggered the shutdown, and err otherwise.
func exitResult(s *console.Signals, err error) error {
	if num := s.EndingSignal(); num != 0 {
		return exitError(128 + num)
	}
	return err
}

// die simulates kill -9. It exits without any cleanup beyond restoring the terminal and printing why, if non-empty.
func die(why string) {
	prompt.Restore()
	if why != "" {
		time.AfterFunc(30*time.Millisecond, func() { os.Exit(exitKilled) }) // in case the write blocks on a stalled terminal
		fmt.Fprintln(os.Stderr, why)
	}
	os.Exit(exitKilled)
}
