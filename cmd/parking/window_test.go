package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"

	"parking/node/lab/testkit"
)

// testHost is the environment of one test, with its own home directory and runtime directory.
type testHost struct {
	t   *testing.T
	dir string // the home directory; it contains the runtime directory
	env []string
}

func newHost(t *testing.T, env ...string) *testHost {
	t.Helper()
	testkit.NeedsLong(t, "runs nodes in terminals or as services")
	t.Parallel()
	dir := testkit.ShortDir(t)
	env = append([]string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "PARKING_RUNTIME_DIR=" + filepath.Join(dir, "run"),
		"TERM=xterm", "GORACE=atexit_sleep_ms=0",
	}, env...)
	return &testHost{t, dir, env}
}

// run runs parking without a terminal, and returns its standard output.
func (h *testHost) run(args ...string) string {
	h.t.Helper()
	cmd := exec.Command("parking", args...)
	cmd.Env = h.env
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		h.t.Fatalf("parking %s: %v\n%s%s", strings.Join(args, " "), err, &out, &errs)
	}
	return out.String()
}

// signal sends signals to the process of a node.
func (h *testHost) signal(name string, signals ...syscall.Signal) {
	h.t.Helper()
	var status struct {
		PID int `json:"pid"`
	}
	if err := json.Unmarshal([]byte(h.run("attach", name, "--format", "json", "-c", "status")), &status); err != nil || status.PID == 0 {
		h.t.Fatalf("the process of %s: %v", name, err)
	}
	for _, sig := range signals {
		if err := syscall.Kill(status.PID, sig); err != nil {
			h.t.Fatal(err)
		}
	}
}

// window is a pseudo-terminal. Its shell runs parking once, and prints the modes of the terminal before and after.
type window struct {
	*testHost
	pty           *os.File
	shell         *exec.Cmd
	raw           testkit.Output // everything that parking has written
	output        testkit.Output // everything that parking has written, without escape sequences
	partialEscape []byte         // the start of an escape sequence whose end has not arrived yet
	matchedLen    int            // length of the output that expect has already matched
	outputEnded   chan struct{}  // closed when all output has been read
}

const windowScript = `trap : INT HUP TERM; echo "before $(stty -g)"; parking "$@"; code=$?; echo; echo "code $code after $(stty -g)"`

// open runs parking with args in a new window that has the given number of rows.
func (h *testHost) open(rows uint16, args ...string) *window {
	h.t.Helper()
	return h.openScript(windowScript, rows, args...)
}

// openScript is open with a variant of windowScript.
func (h *testHost) openScript(script string, rows uint16, args ...string) *window {
	h.t.Helper()
	w := &window{testHost: h, outputEnded: make(chan struct{})}
	w.shell = exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
	w.shell.Env = h.env
	var err error
	w.pty, err = pty.StartWithSize(w.shell, &pty.Winsize{Rows: rows, Cols: 100})
	testkit.Needs(h.t, "sh in a pseudo-terminal", err)
	go func() {
		defer close(w.outputEnded)
		// When the shell has ended, reads from the pseudo-terminal fail with EIO. Linux may return this error before it
		// has delivered the shell's last line. So the test reads once more after the error.
		_, _ = io.Copy(w, w.pty)
		_, _ = io.Copy(w, w.pty)
	}()
	h.t.Cleanup(func() {
		_ = syscall.Kill(-w.shell.Process.Pid, syscall.SIGKILL)
		_ = w.shell.Wait()
		<-w.outputEnded
		w.pty.Close()
	})
	return w
}

var escapeSequence = regexp.MustCompile(`\x1b\[[0-9;?]*[a-zA-Z]|\x1b\][^\x07]*\x07|\x1b[DM]|\r`)

// Write implements io.Writer. It stores output of the terminal, with and without escape sequences.
func (w *window) Write(p []byte) (int, error) {
	_, _ = w.raw.Write(p)
	w.partialEscape = append(w.partialEscape, p...)
	whole := len(w.partialEscape)
	if esc := bytes.LastIndexByte(w.partialEscape, 0x1b); esc >= 0 && escapeSequence.FindIndex(w.partialEscape[esc:]) == nil {
		whole = esc // the next Write brings the rest of the escape sequence
	}
	_, _ = w.output.Write(escapeSequence.ReplaceAll(w.partialEscape[:whole], nil))
	w.partialEscape = append(w.partialEscape[:0], w.partialEscape[whole:]...)
	return len(p), nil
}

// expect waits until the output after the previous match matches the pattern, and returns the submatches.
func (w *window) expect(pattern string) []string {
	w.t.Helper()
	re := regexp.MustCompile("(?ms)" + pattern)
	var found []string
	if !w.output.Poll(testkit.Patience, func(s string) bool {
		at := re.FindStringSubmatchIndex(s[w.matchedLen:])
		if at == nil {
			return false
		}
		found = re.FindStringSubmatch(s[w.matchedLen:])
		w.matchedLen += at[1]
		return true
	}) {
		w.t.Fatalf("%q did not appear after\n%s\n-- but --\n%s", pattern, w.text()[:w.matchedLen], w.text()[w.matchedLen:])
	}
	return found
}

func (w *window) text() string { return w.output.String() }

// send types some keys.
func (w *window) send(keys string) {
	w.t.Helper()
	if _, err := io.WriteString(w.pty, keys); err != nil {
		w.t.Fatal(err)
	}
}

// expectPrompt waits until the prompt of the node appears.
func (w *window) expectPrompt(name string) { w.t.Helper(); w.expect(name + "> ") }

// expectExit waits until parking has ended. It checks the exit code, and that the terminal has its old modes again.
func (w *window) expectExit(code int) {
	w.t.Helper()
	m := w.expect(`^code (\d+) after (\S+)$`)
	if m[1] != fmt.Sprint(code) {
		w.t.Errorf("exit code %s, not %d:\n%s", m[1], code, w.text())
	}
	before := regexp.MustCompile(`(?m)^before (\S+)$`).FindStringSubmatch(w.text())
	// macOS itself sets PENDIN, 0x20000000, when a terminal returns to canonical mode.
	if before == nil || before[1] != strings.Replace(m[2], ":lflag=20000", ":lflag=", 1) {
		w.t.Errorf("the terminal's modes were %q, and now are %q", before, m[2])
	}
}
