package e2e

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"
	"parking/repl/rundir"
	"parking/scripts"
)

// parking is the path of the binary under test, which TestMain builds.
var parking string

func TestMain(m *testing.M) {
	testkit.SetParallel(4)
	flag.Parse()
	if testing.Short() && flag.Lookup("test.run").Value.String() == "" {
		return // these tests start processes, so -short skips them unless -run is given
	}
	// Run from the repository root, as the manual's commands do.
	if err := os.Chdir("../../.."); err != nil {
		panic(err)
	}
	os.Exit(runTests(m))
}

func runTests(m *testing.M) int {
	dir, err := os.MkdirTemp("", "parking-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	parking = filepath.Join(dir, "parking")
	// -w omits debug info, which would double the link time.
	build := exec.Command("go", "build", "-ldflags=-w", "-o", parking, "parking/cmd/parking")
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "%v\n%s", err, out)
		return 1
	}
	return m.Run()
}

// A demoProcess runs "parking demo" with its own temporary directory. A typical test calls startDemo, then readUntil
// if it needs to act partway through, and finally awaitExit.
type demoProcess struct {
	*exec.Cmd
	tempDir string
	stdout  io.Closer
	lines   *bufio.Scanner // reads stdout, the transcript
	stderr  strings.Builder

	pids    []int    // the processes that "status" has listed in the transcript so far
	running *os.File // the read end of a pipe that stays open while the demo or any of its descendants runs
}

func startDemo(t *testing.T, args ...string) *demoProcess {
	t.Helper()
	d := newDemo(t, args...)
	d.run(t)
	return d
}

// newDemo is like startDemo, but lets the caller adjust the command before calling run.
func newDemo(t *testing.T, args ...string) *demoProcess {
	t.Helper()
	temp := testkit.ShortDir(t)
	d := &demoProcess{Cmd: exec.Command(parking, append([]string{"demo"}, args...)...), tempDir: temp}
	d.Env = testkit.Env(t, "TMPDIR="+temp)
	d.Stderr = &d.stderr
	return d
}

// run starts the process without waiting for it. It is killed when the test ends.
func (d *demoProcess) run(t *testing.T) {
	t.Helper()
	stdout, err := d.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	d.stdout, d.lines = stdout, bufio.NewScanner(stdout)
	running, inherited, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer inherited.Close()
	t.Cleanup(func() { running.Close() })
	d.running, d.ExtraFiles = running, []*os.File{inherited}
	if err := d.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Process.Kill(); _ = d.Wait() })
}

// readUntil returns the transcript up to and including the next line with the given suffix, and fails the test if there
// is none. An empty suffix reads to EOF. A demo that prints nothing for testkit.Patience is killed.
func (d *demoProcess) readUntil(t *testing.T, end string) string {
	t.Helper()
	silent := time.AfterFunc(testkit.Patience, func() { _ = d.Process.Kill() })
	defer silent.Stop()
	var text strings.Builder
	for d.lines.Scan() {
		silent.Reset(testkit.Patience)
		fmt.Fprintln(&text, d.lines.Text())
		d.pids = append(d.pids, pidsIn(d.lines.Text())...)
		if end != "" && strings.HasSuffix(d.lines.Text(), end) {
			return text.String()
		}
	}
	if end != "" {
		t.Fatalf("the demo ended before %q:\n%s%s", end, text.String(), d.stderr.String())
	}
	return text.String()
}

// awaitExit waits for the demo to exit and returns the rest of the transcript. It checks the exit code, that no
// temporary files or processes remain. Those in d.pids must have exited before the demo did.
func (d *demoProcess) awaitExit(t *testing.T, code int) (transcript string) {
	t.Helper()
	transcript = d.readUntil(t, "")
	_ = d.Wait()
	if got := d.ProcessState.ExitCode(); got != code {
		t.Errorf("exit code %d, want %d\n%s%s", got, code, transcript, d.stderr.String())
	}
	if left, err := os.ReadDir(d.tempDir); err != nil || len(left) > 0 {
		t.Errorf("the demo left %v, %v", left, err)
	}
	for _, pid := range d.pids {
		if !isGone(pid) {
			t.Errorf("the demo exited while process %d was still running, want it to stop its nodes first", pid)
		}
	}
	_ = d.running.SetReadDeadline(time.Now().Add(testkit.Patience))
	if _, err := io.ReadAll(d.running); err != nil {
		t.Errorf("%v after the demo exited, a process that it started is still running (%v), want none", testkit.Patience, err)
	}
	return transcript
}

// pidsIn returns the process IDs that "status" commands printed in a transcript.
func pidsIn(transcript string) (pids []int) {
	for _, m := range regexp.MustCompile(`(?m)^ *process +([0-9]+)$`).FindAllStringSubmatch(transcript, -1) {
		pid, _ := strconv.Atoi(m[1])
		pids = append(pids, pid)
	}
	return pids
}

func isGone(pid int) bool { return errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

func awaitGone(t *testing.T, pid int) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("the process %d ends", pid), func() bool { return isGone(pid) })
}

func sessionFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "test"+scripts.Ext)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func sessionText(t *testing.T, name string) string {
	t.Helper()
	f, err := scripts.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestDemoPlaysWalkthroughByDefault(t *testing.T) {
	t.Parallel()
	title, _, _ := strings.Cut(sessionText(t, "walkthrough"), "\n")
	if got := startDemo(t).awaitExit(t, 0); !strings.HasPrefix(got, strings.TrimPrefix(title, "# ")+"\n") {
		t.Errorf("the transcript is\n%s", got)
	}
}

func TestHelpListsSessions(t *testing.T) {
	t.Parallel()
	help := startDemo(t, "--help").awaitExit(t, 0)
	for _, name := range scripts.Names() {
		title, _, _ := strings.Cut(sessionText(t, name), "\n")
		if want := regexp.MustCompile(name + ` +` + strings.TrimPrefix(title, "# ")); !want.MatchString(help) {
			t.Errorf("no %q with its title in\n%s", name, help)
		}
	}
}

func TestInvalidSessions(t *testing.T) {
	t.Parallel()
	file := sessionFile(t, "start larry\nlary> read\n")
	notes := filepath.Join(t.TempDir(), "notes.md")
	if err := os.WriteFile(notes, []byte("# Notes\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ arg, want string }{
		{file, file + `:2: "lary" is not running at this point`},
		{"nowhere", `no file or built-in session named "nowhere"; the built-in sessions are clock, cookie, crash, disk, failover, `},
		{notes, notes + ": no session found on this page; put the steps in code blocks that start with ```parking"},
		{os.TempDir(), "is a directory"},
	} {
		d := startDemo(t, "walkthrough", c.arg) // one invalid session must keep even "walkthrough" from playing
		if got := d.awaitExit(t, 1); got != "" || !strings.Contains(d.stderr.String(), c.want) || strings.Count(d.stderr.String(), "\n") != 1 {
			t.Errorf("demo %s prints\n%s%s", c.arg, got, d.stderr.String())
		}
	}
}

// waitingSession prints its nodes' process IDs, then blocks for 25 seconds.
const waitingSession = "start larry gary\nlarry> status\ngary> status\nlarry> await vehicle NONE 25s\n"

func TestSignalCleansUp(t *testing.T) {
	t.Parallel()
	for sig, code := range map[syscall.Signal]int{syscall.SIGINT: 130, syscall.SIGTERM: 143} {
		d := startDemo(t, sessionFile(t, waitingSession))
		before := d.readUntil(t, "25s")
		if len(d.pids) != 2 {
			t.Fatalf("the transcript lists the processes %v, want two:\n%s", d.pids, before)
		}
		if err := d.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		if got := before + d.awaitExit(t, code); !strings.Contains(got, ", interrupted\n") {
			t.Errorf("%v: the transcript is\n%s", sig, got)
		}
	}
}

// Ctrl-C must shut down even a node that is suspended by SIGSTOP.
func TestStoppedNodeIsCleanedUp(t *testing.T) {
	t.Parallel()
	d := startDemo(t, sessionFile(t, waitingSession))
	if d.readUntil(t, "25s"); len(d.pids) != 2 {
		t.Fatalf("the transcript lists the processes %v, want two", d.pids)
	}
	if err := errors.Join(syscall.Kill(d.pids[0], syscall.SIGSTOP), d.Process.Signal(os.Interrupt)); err != nil {
		t.Fatal(err)
	}
	d.awaitExit(t, 130)
}

func TestNodesEndWithKilledDemo(t *testing.T) {
	t.Parallel()
	d := startDemo(t, sessionFile(t, waitingSession))
	d.readUntil(t, "25s")
	dirs, err := filepath.Glob(filepath.Join(d.tempDir, "parking-*"))
	if err != nil || len(dirs) != 1 {
		t.Fatal(dirs, err)
	}
	if nodes, err := rundir.List(dirs[0]); err != nil || len(nodes) != 2 {
		t.Fatalf("%v run, %v", nodes, err)
	}
	if err := d.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	until := time.After(testkit.Patience)
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		nodes, err := rundir.List(dirs[0])
		if err != nil {
			t.Fatal(err)
		}
		if len(nodes) == 0 {
			return
		}
		select {
		case <-tick.C:
		case <-until:
			t.Fatalf("these nodes still run: %v", nodes)
		}
	}
}

func TestClosedOutput(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "walkthrough", "failover")
	d.readUntil(t, "larry> gates")
	d.stdout.Close()
	if _ = d.Wait(); d.ProcessState.ExitCode() != 1 || d.stderr.Len() > 0 {
		t.Errorf("the demo ended with %v and stderr %s", d.ProcessState, d.stderr.String())
	}
	if left, err := os.ReadDir(d.tempDir); err != nil || len(left) > 0 {
		t.Errorf("the demo left %v, %v", left, err)
	}
}

// runQuietly runs c. If it fails, the error includes its stderr.
func runQuietly(c *exec.Cmd) error {
	var stderr strings.Builder
	c.Stderr, c.WaitDelay = &stderr, time.Second
	if err := c.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(c.Args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return nil
}
