package main

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"
	"parking/repl/console"
)

// A signal must set the exit code only if it arrives before a normal shutdown has begun.
func TestFirstReasonSetsExitCode(t *testing.T) {
	ended := func(order func(s *console.Signals, interrupt func())) error {
		ctx, s := catchSignals(t.Context())
		defer s.Stop()
		order(s, func() {
			if err := syscall.Kill(syscall.Getpid(), syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
			<-ctx.Done()
		})
		return exitResult(s, nil)
	}
	if err := ended(func(s *console.Signals, interrupt func()) { s.EndWithoutSignal(); interrupt() }); err != nil {
		t.Errorf("a late signal sets the exit code: %v", err)
	}
	if err := ended(func(s *console.Signals, interrupt func()) { interrupt(); s.EndWithoutSignal() }); !errors.Is(err, exitError(130)) {
		t.Errorf("the first signal does not set the exit code: %v", err)
	}
}

// A second signal must cut the cleanup short by cancelling Signals.Hurry, but the first signal must still determine the
// exit code.
func TestSecondSignalHurriesCleanup(t *testing.T) {
	err := withCleanup(t.Context(), func(ctx context.Context, s *console.Signals) error {
		if err := syscall.Kill(syscall.Getpid(), syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		<-ctx.Done()
		time.Sleep(debounceWindow) // any sooner, a second signal would be ignored as a duplicate
		if s.Hurry.Err() != nil {
			t.Error("the first signal cancels Hurry")
		}
		if err := syscall.Kill(syscall.Getpid(), syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		select {
		case <-s.Hurry.Done():
		case <-time.After(testkit.Patience):
			t.Error("the second signal does not cancel Hurry")
		}
		return nil
	})
	if !errors.Is(err, exitError(130)) {
		t.Errorf("the result is %v", err)
	}
}

// After "quit", Ctrl-D, SIGTERM, SIGHUP or "kill-node", a node must restore the terminal's modes, and its peers must be
// able to tell a leave from a crash.
func TestNodeRestoresTerminal(t *testing.T) {
	stopIgnoringHangup()
	for what, c := range map[string]struct {
		end    func(w *window)
		code   int
		others string // what gary reports about larry
	}{
		"quit":      {func(w *window) { w.send("quit\r") }, 0, "left"},
		"ctrl-d":    {func(w *window) { w.send("\x04") }, 0, "left"},
		"term":      {func(w *window) { w.signal("larry", syscall.SIGTERM) }, 143, "left"},
		"hup":       {func(w *window) { w.signal("larry", syscall.SIGHUP) }, 129, "left"},
		"many hups": {func(w *window) { w.signal("larry", slices.Repeat([]syscall.Signal{syscall.SIGHUP}, 1000)...) }, 129, "left"},
		"not int": {func(w *window) {
			w.signal("larry", syscall.SIGINT)
			w.send("await members 2\r")
			w.expect("^ok   after")
			w.send("quit\r")
		}, 0, "left"},
		"kill-node": {func(w *window) { w.send("kill-node\r") }, 137, "failed"},
		"in await": {func(w *window) {
			w.send("await members 9 1h\r")
			w.expect("1h")
			w.signal("larry", syscall.SIGTERM)
		}, 143, "left"},
		"half a line": {func(w *window) { w.send("track_en"); w.expect("track_en"); w.signal("larry", syscall.SIGTERM) }, 143, "left"},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHost(t)
			larry := h.open(24, "--sname", "larry")
			larry.expectPrompt("larry")
			gary := h.open(24, "--sname", "gary")
			gary.expectPrompt("gary")
			larry.expect("gary joined")
			c.end(larry)
			larry.expectExit(c.code)
			gary.expect("larry " + c.others)
			gary.send("await gates 1 node\r")
			gary.expect("^ok   after")
			gary.send("\x04")
			gary.expectExit(0)
		})
	}
}

// Ctrl-C must clear the line or cancel the running command, but never stop the node.
func TestCtrlC(t *testing.T) {
	h := newHost(t)
	larry := h.open(24, "--sname", "larry")
	larry.expectPrompt("larry")
	larry.send("\x03")
	larry.expectPrompt("larry")
	larry.send("track_entry X 1\x03")
	larry.expect(`\^C\n.*?larry> `)
	larry.send("await members 9 1h\r")
	larry.expect("1h\n")
	larry.send("\x03")
	larry.expect("^error: interrupted$")
	larry.expectPrompt("larry")
	larry.send("watch 50ms spaces\r")
	larry.expect(`^every 50ms: spaces   [0-9:]{8}   \(Ctrl-C ends\)$.*^every 50ms: spaces`)
	larry.send("\x03")
	larry.expectPrompt("larry")
	larry.send("spaces\r")
	larry.expect("^100 spaces: 0 taken, 100 free$")
	larry.send("\x04")
	larry.expectExit(0)
}

// SIGTERM must make a node leave even while it is blocked on a FIFO with no writer.
func TestTermEndsBlockedCommand(t *testing.T) {
	h := newHost(t)
	pipe := filepath.Join(h.dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	gary := h.open(24, "--sname", "gary")
	gary.expectPrompt("gary")
	larry := h.open(24, "--sname", "larry", "-f", pipe)
	gary.expect("larry joined")
	h.signal("larry", syscall.SIGTERM)
	larry.expectExit(143)
	gary.expect("larry left")
	gary.send("\x04")
	gary.expectExit(0)
}
