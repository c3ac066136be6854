package prompt

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"

	"golang.org/x/sys/unix"
)

func TestExec(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say hello\r")
	s.waitPrompt()
	s.waitRows("larry> say hello", "said hello", "larry>")
	s.send("\r")
	s.waitRows("larry> say hello", "said hello", "larry>", "larry>")
	s.send("quit\r")
	s.waitReturn(errQuit)
	s.waitExecuted("say hello", "quit")
}

func TestCtrlCClearsLine(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("say nothing")
	s.waitRow("larry> say nothing", 18)
	s.send(left + "\x03")
	s.waitPrompt()
	s.waitRows("larry> say nothing^C", "larry>")
	s.send("\x03")
	s.waitRows("larry> say nothing^C", "larry> ^C", "larry>")
	s.send("say on\r")
	s.waitReport("exec say on")
	s.checkNoReport("exec say nothing")
}

func TestCtrlCCancelsCommand(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("wait\r")
	s.waitBottom("larry> wait", "waiting")
	s.send("say lost\r") // typeahead, which Ctrl-C must discard
	s.send("\x03")
	s.waitRows("larry> wait", "waiting", "cancelled", "larry>")
	s.waitPrompt()
	s.send("say on\r")
	s.waitReport("exec say on")
	s.checkNoReport("exec say lost")
}

// Ctrl-C must cancel a command that is just starting. Depending on whether the terminal has switched modes yet, it
// arrives as a byte or as SIGINT; the random delays cover both.
func TestCtrlCAsCommandBegins(t *testing.T) {
	seed := testkit.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	s := startHelper(t, 16, 60, "")
	for range 50 {
		s.send("wait\r")
		s.wait("the line's end", func() bool { return s.vt.cursorRow() == "" || s.vt.cursorRow() == "waiting" })
		for until := time.Now().Add(time.Duration(random.IntN(200)) * time.Microsecond); time.Now().Before(until); {
			runtime.Gosched()
		}
		s.send("\x03")
		s.waitPrompt()
		s.send("say on\r")
		s.waitBottom("said on", "larry>")
		s.waitPrompt()
	}
}

func TestCtrlCBetweenPastedCommands(t *testing.T) {
	s := startHelper(t, 16, 60, "")

	s.send("interrupt-after\rsay dropped\r")

	s.waitRows("larry> interrupt-after", "larry>")
	s.waitExecuted("interrupt-after")
}

// Ctrl-C can't get past input that doesn't fit in the terminal's buffer, so a paste must not be left there.
func TestCtrlCDuringLongPaste(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("wait\r" + strings.Repeat("say dropped\r", 1200))
	s.waitBottom("waiting")

	s.send("\x03")

	s.waitPrompt()
	s.waitExecuted("wait")
}

func TestTypeAhead(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("wait\r")
	s.waitBottom("waiting")
	s.send("\x1a\x1c") // Ctrl-Z and Ctrl-\ do nothing
	s.send("say kept\rhalf")
	s.order("event meanwhile")
	s.waitReport("sent meanwhile")
	s.order("release")
	s.waitRows("larry> wait", "waiting", "meanwhile", "larry> say kept", "said kept", "larry> half")
	s.waitRow("larry> half", 11)
}

func TestCommandReadsTerminal(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("ask\r")
	s.waitBottom("name?")
	s.send("larry\r")
	s.waitRows("larry> ask", "name?", `hello "larry\r"`, "larry>")
	s.send("say on\r")
	s.waitReport("exec say on")
}

func TestPanicInExec(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("panic\r")
	s.waitReport("panic as ordered")
	s.waitReturn(nil)
}

func TestPanicInComplete(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("bang")
	s.waitReport("panic no suggestions")
	s.waitReturn(nil)
}

func TestContext(t *testing.T) {
	t.Run("idle", func(t *testing.T) {
		s := startHelper(t, 16, 60, "")
		s.send("ga\t")
		s.waitRow("larry> gate", 11)
		s.order("cancel")
		s.waitReturn(context.Canceled)
		s.waitRows("larry> gate")
	})
	t.Run("command", func(t *testing.T) {
		s := startHelper(t, 16, 60, "")
		s.send("wait\r")
		s.waitBottom("waiting")
		s.order("cancel")
		s.waitReturn(context.Canceled)
		s.waitRows("larry> wait", "waiting", "cancelled")
	})
}

func TestTerminalGone(t *testing.T) {
	t.Run("idle", func(t *testing.T) {
		s := startHelper(t, 16, 60, "")
		s.send("half")
		s.waitRow("larry> half", 11)
		must(t, s.pty.Close())
		s.waitReport("return <nil>, restored true, leak <nil>")
	})
	t.Run("command", func(t *testing.T) {
		s := startHelper(t, 16, 60, "")
		s.send("wait\r")
		s.waitBottom("waiting")
		must(t, s.pty.Close())
		s.order("release")
		s.waitReport("return <nil>, restored true, leak <nil>")
	})
}

func TestRestore(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("ga\t")
	s.waitRow("larry> gate", 11)
	if modes(t, s.pty) == s.before {
		t.Error("the modes at the prompt are those before")
	}
	s.order("die")
	var exit *exec.ExitError
	if err := s.cmd.Wait(); !errors.As(err, &exit) || exit.ExitCode() != 7 {
		t.Errorf("exit: %v", err)
	}
	s.wait("end of bracketed paste", func() bool { return !s.vt.paste && !s.vt.hidden })
	s.waitRows("larry> gate") // the completion menu must be gone
	if modes(t, s.pty) != s.before {
		t.Error("the modes were not restored")
	}
}

func TestRunWithinRun(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("nest\r")
	s.waitReport("nested " + ErrRunning.Error())
	s.waitPrompt()
	s.send("say on\r")
	s.waitReport("exec say on")
}

func TestNotTerminal(t *testing.T) {
	r, w, err := os.Pipe()
	must(t, err)
	defer r.Close()
	defer w.Close()
	defer func(in *os.File) { os.Stdin = in }(os.Stdin)
	os.Stdin = r
	err = Run(t.Context(), Config{
		Executor: execFunc(func(context.Context, string) error { return errQuit }),
		Complete: suggest, History: NewTypedLines(),
	})
	if !errors.Is(err, ErrNotTerminal) {
		t.Errorf("Run: %v", err)
	}
	Restore()
}

// A shell may change the terminal's modes while the program is stopped, so the prompt must reapply its own.
func TestStoppedAndContinued(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	s.send("half")
	s.waitRow("larry> half", 11)
	must(t, s.cmd.Process.Signal(syscall.SIGSTOP))
	var status unix.WaitStatus
	_, err := unix.Wait4(s.cmd.Process.Pid, &status, unix.WUNTRACED, nil)
	must(t, err)
	control(t, s.pty, func(fd int) error { return unix.IoctlSetTermios(fd, setTermios, &s.before) })
	must(t, s.cmd.Process.Signal(syscall.SIGCONT))
	s.send(left + "x")
	s.waitRow("larry> halxf", 11)
	s.send("\r")
	s.waitReport("exec halxf")
	s.waitPrompt()
	s.send("\x04")
	s.waitReturn(nil)
}
