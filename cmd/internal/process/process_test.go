package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/lot"
	"parking/node/testkit"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
)

// TestMain runs a fake node instead of the tests if the first argument is "node".
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "node" {
		os.Exit(runFakeNode(os.Args[2:]))
	}
	os.Exit(m.Run())
}

// runFakeNode runs until SIGTERM or EOF on stdin, and returns the exit code. The last argument selects a misbehaviour:
// "deaf" ignores SIGTERM, "mute" never becomes ready, and "N lines" prints N lines and exits.
func runFakeNode(args []string) int {
	name, last := args[1], args[len(args)-1]
	var lines int
	if _, err := fmt.Sscanf(last, "%d lines", &lines); err == nil {
		for i := range lines {
			fmt.Fprintln(os.Stderr, "line", i+1)
		}
		return 7
	}
	term, ended := make(chan os.Signal, 1), make(chan int, 2)
	signal.Notify(term, syscall.SIGTERM)
	go func() {
		<-term
		if last != "deaf" {
			ended <- 143
		}
	}()
	go func() { _, _ = io.Copy(io.Discard, os.Stdin); ended <- 0 }()
	if last != "mute" {
		id := rundir.ID{Name: name, Cluster: Cluster, Fingerprint: "05dd294a383e66b9"}
		claim, err := rundir.ReserveName(os.Getenv("PARKING_RUNTIME_DIR"), id)
		if err != nil {
			return 1
		}
		socket, err := attach.Listen(claim.Socket())
		if err != nil || claim.Publish("127.0.0.1:7946", uint64(os.Getpid())) != nil {
			return 1
		}
		server := attach.Server{Session: environment{}, Node: name, Cluster: Cluster}
		ctx, cancel := context.WithCancel(context.Background())
		served := make(chan struct{})
		go func() { defer close(served); _ = server.Serve(ctx, socket) }()
		defer func() { cancel(); <-served; _ = claim.Release() }()
	}
	return <-ended
}

// environment is a fake session that replies to any command with the process's arguments and environment.
type environment struct{ repl.Session }

func (environment) Exec(_ context.Context, _ repl.CommandLine, _ repl.Options, out, _ io.Writer) error {
	_, err := fmt.Fprintln(out, strings.Join(append(os.Args, os.Environ()...), "\n"))
	return err
}

func open(t *testing.T, ledger string) *Group {
	t.Helper()
	temp := testkit.ShortDir(t)
	g, err := Open(Config{Exe: os.Args[0], Env: testkit.Env(t, "PARKING_JOIN=elsewhere:1"), Ledger: ledger, Temp: temp})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// Each restart must create a new process with the same flags. The group must track what is running, and leave nothing
// behind on Close.
func TestRestartAgainAndAgain(t *testing.T) {
	g := open(t, "raft")
	started, err := g.Start(t.Context(), []string{"larry", "gary"}, []string{"--spaces", "3"})
	if err != nil || len(started) != 2 {
		t.Fatal(started, err)
	}
	pids := []int{g.Find("larry").PID()}
	for range 3 {
		if err := g.Restart(t.Context(), "larry"); err != nil {
			t.Fatal(err)
		}
		n := g.Find("larry")
		var out strings.Builder
		if err := n.Client.Exec(t.Context(), repl.Parse("status"), repl.Options{Format: repl.Table}, &out, io.Discard); err != nil {
			t.Fatal(err)
		}
		seen := strings.Split(out.String(), "\n")
		for _, want := range []string{"--spaces", "3", "PARKING_LEDGER=raft", "PARKING_UI=off", "PARKING_RUNTIME_DIR=" + g.Dir()} {
			if !slices.Contains(seen, want) {
				t.Errorf("the new process lacks %s", want)
			}
		}
		if strings.Contains(out.String(), "PARKING_JOIN") {
			t.Error("the new process has a variable of this one")
		}
		if slices.Contains(pids, n.PID()) || n.Host != (lot.Host{Node: "larry", Incarnation: uint64(n.PID())}) {
			t.Errorf("after a restart, process %d is %v; before, there were %v", n.PID(), n.Host, pids)
		}
		pids = append(pids, n.PID())
		if running := g.Running(); len(running) != 2 || running[0].Name != "gary" || running[1] != n {
			t.Errorf("%d processes run", len(running))
		}
	}
	if err := g.Restart(t.Context(), "moe"); err == nil || g.Find("moe") != nil {
		t.Error("a node that was never started starts again")
	}
	if err := errors.Join(g.Close(t.Context(), time.Minute), g.Find("gary").CheckExit(0, 143)); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(g.Dir()); !errors.Is(err, os.ErrNotExist) || len(g.Running()) > 0 {
		t.Errorf("the group leaves its directory (%v) or %d processes", err, len(g.Running()))
	}
}

// A node with the longest allowed name must start even if the temporary directory's path is too long for a Unix socket.
// The socket must still be in that directory, and Close must clean up.
func TestLongTemporaryDirectory(t *testing.T) {
	for _, length := range []int{37, 49, 200} {
		temp := testkit.ShortDir(t)
		temp += "/" + strings.Repeat("t", length-len(temp)-1)
		if err := os.Mkdir(temp, 0o700); err != nil {
			t.Fatal(err)
		}
		g, err := Open(Config{Exe: os.Args[0], Env: testkit.Env(t), Temp: temp})
		if err != nil {
			t.Fatal(err)
		}
		_, err = g.Start(t.Context(), []string{strings.Repeat("n", 32)}, nil)
		sockets, _ := filepath.Glob(filepath.Join(temp, "*", "*.sock"))
		if err := errors.Join(err, g.Close(t.Context(), time.Minute)); err != nil || len(sockets) != 1 {
			t.Errorf("%d bytes: the sockets are %q, %v", length, sockets, err)
		}
		for _, path := range []string{g.dir, g.runtimeDir} {
			if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%d bytes: the group leaves %s, %v", length, path, err)
			}
		}
	}
}

// The group must report a node that exits early, never becomes ready or ignores SIGTERM, and must not block for ever.
func TestEndsOfNodes(t *testing.T) {
	g := open(t, "")
	start := func(name, how string) *Node {
		t.Helper()
		n, err := g.Launch(name, []string{how})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	writers := make(map[*Node]string)
	for lines, want := range map[int]string{0: "; it printed nothing", 1: "; its last output:\n  line 1", 20: ":\n  line 1\n  line 2\n", 21: ":\n  line 2\n  line 3\n", 5000: ":\n  line 4981\n"} {
		writers[start(fmt.Sprint("n", lines), fmt.Sprint(lines, " lines"))] = want
	}
	for n, want := range writers {
		err := n.Connect(t.Context())
		if err == nil || !strings.Contains(err.Error(), n.Name+" did not start: exit status 7") || !strings.Contains(err.Error()+"\n", want) {
			t.Errorf("%s: %v, want %q", n.Name, err, want)
		}
		if n.CheckExit(7) != nil || n.CheckExit(0, 143) == nil || n.Signal(syscall.SIGTERM) != nil {
			t.Errorf("%s: its exit code is wrong, or a signal to it fails", n.Name)
		}
	}
	mute := start("mute", "mute")
	ctx, cancel := repl.WithTimeLimit(t.Context(), "a start", 50*time.Millisecond)
	defer cancel()
	if err := mute.Connect(ctx); err == nil || !strings.Contains(err.Error(), "mute is not ready: a start timed out after 50ms") {
		t.Errorf("a mute node: %v", err)
	}
	if err := mute.Wait(ctx); err == nil || mute.Exited() {
		t.Errorf("a running node: %v", err)
	}
	good, deaf := start("good", "good"), start("deaf", "deaf")
	for _, n := range []*Node{good, deaf} {
		if err := n.Connect(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := good.Signal(syscall.SIGSTOP); err != nil { // End must work on a suspended process too
		t.Error(err)
	}
	if err := good.End(t.Context(), syscall.SIGTERM); err != nil || good.CheckExit(143) != nil {
		t.Errorf("a stopped process leaves: %v", err)
	}
	input := start("input", "good")
	if err := errors.Join(input.Connect(t.Context()), input.stdin.Close(), input.Wait(t.Context())); err != nil || input.CheckExit(0) != nil {
		t.Errorf("a node whose input ends: %v", err)
	}
	ended, end := context.WithCancel(t.Context())
	end()
	// If the process has exited and the context is done, Wait must report the exit, or Close would blame nodes that
	// left in time. Repeat the check because select chooses at random.
	for range 50 {
		if err := input.Wait(ended); err != nil {
			t.Fatalf("a node that has ended: %v", err)
		}
	}
	err := g.Close(t.Context(), 200*time.Millisecond)
	if err == nil || !strings.HasSuffix(err.Error(), "after SIGTERM: deaf") || !deaf.Exited() {
		t.Errorf("Close: %v", err)
	}
}
