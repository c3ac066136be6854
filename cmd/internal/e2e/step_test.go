//go:build long

package e2e

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"
	"golang.org/x/term"

	"parking/cmd/internal/demo"
	"parking/node/testkit"
	"parking/scripts"
)

// A session in a terminal pauses to let the user read, and Enter must skip that pause. The introductory session must
// also end by suggesting what to do next.
func TestReaderSkipsPause(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), demo.FirstSession+scripts.Ext)
	// The pause grows with the text, so await will time out unless Enter skips it.
	text := "# " + strings.Repeat("A long text. ", 200) + "\nstart larry\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, keyboard, await := startInTerminal(t, "--no-color", path)
	await("Press Enter to skip a pause")
	await("A long text.\r\n")
	if _, err := io.WriteString(keyboard, "\r"); err != nil {
		t.Fatal(err)
	}
	await(", ok")
	await(" learn 1 ")
}

func TestStepWaitsForEnter(t *testing.T) {
	t.Parallel()
	const text = "start larry\nlarry> status\nlarry> spaces\nlarry> await members 1\n" // the "await" step doesn't wait for Enter
	for name, c := range map[string]struct {
		input  string
		code   int
		stderr string
	}{
		"to the end": {"\nyes\n\n", 0, ""},
		"not at all": {"", 1, ":1: standard input ended before this step; each step needs one line of input\n"},
		"part way":   {"\n\nlast", 1, ":3: standard input ended before this step; each step needs one line of input\n"},
	} {
		t.Run(name, func(t *testing.T) {
			file := sessionFile(t, text)
			d := newDemo(t, file, "--step")
			d.Stdin = strings.NewReader(c.input)
			d.run(t)
			got := d.awaitExit(t, c.code)
			if !strings.HasSuffix(d.stderr.String(), c.stderr) || strings.Count(d.stderr.String(), "\n") != strings.Count(c.stderr, "\n") {
				t.Errorf("stderr has %q", d.stderr.String())
			}
			if c.code == 0 && !strings.HasPrefix(got, "start larry\nlarry> status\n node ") {
				t.Errorf("the transcript is\n%s", got)
			}
		})
	}
}

func TestInterruptDuringStep(t *testing.T) {
	t.Parallel()
	d := newDemo(t, sessionFile(t, "start larry\nlarry> spaces\nlarry> status\n"), "--step")
	keys, err := d.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer keys.Close()
	d.run(t)
	if _, err := io.WriteString(keys, "\n\n"); err != nil {
		t.Fatal(err)
	}
	before := d.readUntil(t, "100 free")
	if err := d.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if got := before + d.awaitExit(t, 130); !strings.HasSuffix(strings.TrimRight(got, "\n"), "s, interrupted") {
		t.Errorf("the transcript is\n%s", got)
	}
}

// With --step, key presses must not be echoed into the transcript. The terminal's settings must be restored on exit,
// even after Ctrl-C or SIGQUIT.
func TestStepsAtATerminal(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux lets the test read a terminal after its session has ended")
	}
	t.Parallel()
	for name, c := range map[string]struct {
		keys     []string // what to type at each step
		code     int
		want     string
		leftDirs int
	}{
		"a clicker":    {[]string{"\x1b[6~", " "}, 0, "start larry\nlarry> spaces\n100 spaces: 0 taken", 0},
		"to the end":   {[]string{"\n", "\n"}, 0, "start larry\nlarry> spaces\n100 spaces: 0 taken, 100 free\ntest: 2 steps, 0 checks, ", 0},
		"end of input": {[]string{"\x04"}, 1, "start larry\n", 0},
		"an interrupt": {[]string{"\x03"}, 130, "start larry", 0},
		"no stop":      {[]string{"\x1a\n", "\n"}, 0, "start larry\nlarry> spaces\n", 0},
		"a dump":       {[]string{"\x1c"}, 2, "start larry", 1},
	} {
		t.Run(name, func(t *testing.T) {
			keyboard, tty, err := pty.Open()
			testkit.Needs(t, "a pseudo-terminal", err)
			defer keyboard.Close()
			defer tty.Close()
			before, err := term.GetState(int(tty.Fd()))
			if err != nil {
				t.Fatal(err)
			}
			d := newDemo(t, sessionFile(t, "start larry\nlarry> spaces\n"), "--step", "--no-color")
			d.Stdin, d.Stdout = tty, tty
			// Run under "sh -m", because Ctrl-Z can suspend the demo only in a shell with job control.
			d.Path, d.Args = "/bin/sh", append([]string{"sh", "-mc", `"$@"; exit $?`, "sh"}, d.Args...)
			d.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
			if err := d.Start(); err != nil {
				t.Fatal(err)
			}
			slow := time.AfterFunc(30*time.Second, func() { _ = d.Process.Kill(); tty.Close() })
			defer slow.Stop()
			var first []byte
			for i, keys := range c.keys {
				step := make([]byte, len([]string{"start larry", "\r\nlarry> spaces"}[i]))
				if _, err := io.ReadFull(keyboard, step); err != nil {
					t.Fatal(err)
				}
				first = append(first, step...)
				if _, err := io.WriteString(keyboard, keys); err != nil {
					t.Fatal(err)
				}
			}
			_ = d.Wait()
			if got := d.ProcessState.ExitCode(); got != c.code {
				t.Errorf("exit code %d, want %d; stderr has %s", got, c.code, d.stderr.String())
			}
			awaitState(t, tty, before)
			if left, err := os.ReadDir(d.tempDir); err != nil || len(left) != c.leftDirs {
				t.Errorf("the demo left %v, %v", left, err)
			}
			tty.Close()
			shown, _ := io.ReadAll(keyboard) // ignore the error that a closed pty returns instead of EOF
			if got := strings.ReplaceAll(string(first)+string(shown), "\r\n", "\n"); !strings.HasPrefix(got, c.want) {
				t.Errorf("the terminal shows\n%s\nwant\n%s", got, c.want)
			}
		})
	}
}

func awaitState(t *testing.T, tty *os.File, want *term.State) {
	t.Helper()
	testkit.Await(t, "the terminal has its old settings again", func() bool {
		now, err := term.GetState(int(tty.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		return reflect.DeepEqual(now, want)
	})
}

// startInTerminal starts a demo on its own pty. The returned await function consumes output up to and including text,
// and fails the test if that takes more than 30 seconds.
func startInTerminal(t *testing.T, args ...string) (d *demoProcess, keyboard io.Writer, await func(text string)) {
	t.Helper()
	d = newDemo(t, args...)
	d.Stderr = nil
	screen, err := pty.StartWithSize(d.Cmd, &pty.Winsize{Rows: 50, Cols: 100})
	testkit.Needs(t, "a pseudo-terminal", err)
	// Close before Wait: on macOS, a session leader can't exit while its terminal has unread output.
	t.Cleanup(func() { _ = d.Process.Kill(); screen.Close(); _ = d.Wait() })
	var shown bytes.Buffer
	return d, screen, func(text string) {
		t.Helper()
		slow := time.AfterFunc(30*time.Second, func() { _ = d.Process.Kill() })
		defer slow.Stop()
		for part := make([]byte, 4096); ; {
			if _, rest, found := strings.Cut(shown.String(), text); found {
				shown.Reset()
				shown.WriteString(rest)
				return
			}
			n, err := screen.Read(part)
			if err != nil {
				t.Fatalf("the terminal shows no %q:\n%s", text, shown.String())
			}
			shown.Write(part[:n])
		}
	}
}
