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

	"parking/node/testkit"
)

// A testHost is one test's private machine: its nodes have their own home and runtime directories, so other tests'
// nodes don't discover them. Use open to run parking in a terminal, run for a one-off command, and serve for a node
// without a prompt.
type testHost struct {
	t   *testing.T
	dir string // HOME; the runtime directory is dir/run
	env []string
}

// newHost marks the test as parallel, and skips it without -tags long. The NAME=VALUE pairs in env override the default
// environment.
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

// run runs parking without a terminal and returns its stdout. It fails the test unless parking exits with 0.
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

// signal sends signals to the named node. It asks the node for its PID, so the node must be responsive.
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

// A window is a pseudo-terminal in which a shell runs parking once. Type with send, wait for output with expect, and
// finish with expectExit. The shell prints the terminal's modes before and after, for expectExit to compare.
type window struct {
	*testHost
	pty           *os.File
	shell         *exec.Cmd
	raw           testkit.Output // all output, including the shell's
	output        testkit.Output // the same, without escape sequences or carriage returns
	partialEscape []byte         // an escape sequence that is still incomplete
	matchedLen    int            // bytes of output that expect has consumed
	outputEnded   chan struct{}
}

const windowScript = `trap : INT HUP TERM; echo "before $(stty -g)"; parking "$@"; code=$?; echo; echo "code $code after $(stty -g)"`

// open starts parking with args in a new window, 100 columns wide. Cleanup kills it if it is still running.
func (h *testHost) open(rows uint16, args ...string) *window {
	h.t.Helper()
	return h.openScript(windowScript, rows, args...)
}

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
		// Reads fail with EIO once the shell has exited, and Linux may return that error before the shell's last line.
		// Copy twice so as not to lose it.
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

// Write records the terminal's output in w.raw and w.output. To type into the window, use send.
func (w *window) Write(p []byte) (int, error) {
	_, _ = w.raw.Write(p)
	w.partialEscape = append(w.partialEscape, p...)
	whole := len(w.partialEscape)
	if esc := bytes.LastIndexByte(w.partialEscape, 0x1b); esc >= 0 && escapeSequence.FindIndex(w.partialEscape[esc:]) == nil {
		whole = esc // hold back an incomplete escape sequence until the rest arrives
	}
	_, _ = w.output.Write(escapeSequence.ReplaceAll(w.partialEscape[:whole], nil))
	w.partialEscape = append(w.partialEscape[:0], w.partialEscape[whole:]...)
	return len(p), nil
}

// expect waits for output that matches pattern, and returns the submatches. Each call resumes where the previous match
// ended. In pattern, ^ and $ match at line boundaries, and a dot matches newlines too.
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

// send types keys: "\r" is Enter, "\x03" is Ctrl-C and "\x04" is Ctrl-D.
func (w *window) send(keys string) {
	w.t.Helper()
	if _, err := io.WriteString(w.pty, keys); err != nil {
		w.t.Fatal(err)
	}
}

func (w *window) expectPrompt(name string) { w.t.Helper(); w.expect(name + "> ") }

// expectExit waits for parking to exit, then checks its exit code and that it restored the terminal's modes.
func (w *window) expectExit(code int) {
	w.t.Helper()
	m := w.expect(`^code (\d+) after (\S+)$`)
	if m[1] != fmt.Sprint(code) {
		w.t.Errorf("exit code %s, not %d:\n%s", m[1], code, w.text())
	}
	before := regexp.MustCompile(`(?m)^before (\S+)$`).FindStringSubmatch(w.text())
	// Ignore the PENDIN flag (0x20000000), which macOS sets by itself when a terminal returns to canonical mode.
	if before == nil || before[1] != strings.Replace(m[2], ":lflag=20000", ":lflag=", 1) {
		w.t.Errorf("the terminal's modes were %q, and now are %q", before, m[2])
	}
}
