package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"

	"parking/cmd/internal/tmux"
	"parking/node/dns/dnstest"
	"parking/node/testkit"
	"parking/repl/console"
	"parking/repl/prompt"
)

// TestMain puts the test binary on PATH as "parking", so tests can run the program without building it. Eight tests run
// in parallel, since they mostly wait for child processes.
//
// A test can adjust the program by setting these variables in its environment:
//
//	TEST_NO_NODE     "parking lab" doesn't wait for its first node
//	TEST_NO_POLLING  line editing fails, as if the terminal couldn't be polled
func TestMain(m *testing.M) {
	testkit.SetParallel(8)
	testscript.Main(m, map[string]func(){
		"parking": func() {
			if os.Getenv("TEST_NO_NODE") != "" { // the fake tmux starts no nodes to wait for
				tmux.FirstNodeTimeout = 0
			}
			if os.Getenv("TEST_NO_POLLING") != "" {
				console.RunPrompt = func(context.Context, prompt.Config) error {
					return fmt.Errorf("prompt: /dev/tty: %w", os.ErrNoDeadline)
				}
			}
			os.Exit(run(context.Background(), os.Args[1:]))
		},
	})
}

// stopIgnoringHangup keeps child processes from inheriting an ignored SIGHUP, as they would if the tests ran under nohup.
func stopIgnoringHangup() {
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
}

// TestScripts runs the scripts in testdata, the easiest place to test anything that doesn't need a terminal. Each has
// its own home directory, runtime directory and nodes. Besides testscript's standard commands, a script can use:
//
//	exits CODE COMMAND...    run a program and check its exit code
//	node NAME [FLAG...]      start a node, keep its stdin open, and wait until it is ready
//	starting NAME [FLAG...]  like node, but don't wait
//	prints NAME REGEXP       wait until the node's stderr matches; with !, check that it hasn't yet
//	signal SIGNAL NAME       send the node a signal, such as TERM
//	ended NAME CODE          wait for the node to exit with CODE (128+N if killed by signal N)
//	removed GLOB             wait until no file matches
//	addresses IP...          skip the script unless this machine has these addresses
//
// The condition [long] is true under -tags long.
//
// $NAMESERVER is the address of a fake DNS server. It resolves lot.test to 127.0.0.2 and 127.0.0.3, and
// _gossip._tcp.lot.test to an SRV record for each, with port $PORT. That port starts out free, but the scripts share it
// and run in parallel, so only one may listen on it.
func TestScripts(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	stopIgnoringHangup()
	names, port := dnstest.Start(t), freePort(t)
	srv := "_gossip._tcp.lot.test. SRV 0 0 " + port
	names.Set("lot.test. A 127.0.0.2", "lot.test. A 127.0.0.3", srv+" a.lot.test.", srv+" b.lot.test.",
		"a.lot.test. A 127.0.0.2", "b.lot.test. A 127.0.0.3")
	testscript.Run(t, testscript.Params{
		Dir:         "testdata",
		WorkdirRoot: testkit.ShortDir(t),
		Setup: func(e *testscript.Env) error {
			home := filepath.Join(e.WorkDir, "home")
			e.Setenv("HOME", home)
			e.Setenv("PARKING_RUNTIME_DIR", filepath.Join(e.WorkDir, "run"))
			e.Setenv("GORACE", "atexit_sleep_ms=0")
			e.Setenv("NAMESERVER", names.Addr)
			e.Setenv("PORT", port)
			s := &script{t: e.T().(testing.TB), nodes: make(map[string]*runningNode)}
			e.Values[scriptKey{}] = s
			e.Defer(s.close)
			return os.MkdirAll(home, 0o700)
		},
		Condition: func(name string) (bool, error) {
			if name != "long" {
				return false, fmt.Errorf("there is no condition %s", name)
			}
			return testkit.Long, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": cmdExits, "node": cmdNode, "starting": cmdStarting, "prints": cmdPrints, "signal": cmdSignal,
			"ended": cmdEnded, "removed": cmdRemoved, "addresses": cmdAddresses,
		},
	})
}

func freePort(t *testing.T) string {
	t.Helper()
	return strconv.Itoa(testkit.ReservePorts(t))
}

type scriptKey struct{}

type script struct {
	t     testing.TB
	nodes map[string]*runningNode
}

// runningNode is a node whose stdin is held open, so that it doesn't exit at EOF.
type runningNode struct {
	*testkit.Process
	input io.Closer
}

func (s *script) close() {
	for _, b := range s.nodes {
		b.Kill()
	}
}

func cmdExits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	err := ts.Exec(args[1], args[2:]...)
	code := 0
	var ended *exec.ExitError
	switch {
	case errors.As(err, &ended):
		code = ended.ExitCode()
	case err != nil:
		ts.Fatalf("%v", err)
	}
	if want, _ := strconv.Atoi(args[0]); code != want {
		ts.Fatalf("the exit code is %d, not %s", code, args[0])
	}
}

func cmdNode(ts *testscript.TestScript, neg bool, args []string) {
	cmdStarting(ts, neg, args)
	cmdPrints(ts, neg, []string{args[0], "^gates? "})
}

func cmdStarting(ts *testscript.TestScript, _ bool, args []string) {
	c := exec.Command("parking", append([]string{"--sname"}, args...)...)
	c.Dir = ts.Getenv("WORK")
	c.Env = []string{"PATH=" + ts.Getenv("PATH"), "GORACE=atexit_sleep_ms=0",
		"HOME=" + ts.Getenv("HOME"), "PARKING_RUNTIME_DIR=" + ts.Getenv("PARKING_RUNTIME_DIR")}
	input, err := c.StdinPipe()
	ts.Check(err)
	p, err := testkit.Launch(c)
	ts.Check(err)
	ts.Value(scriptKey{}).(*script).nodes[args[0]] = &runningNode{p, input}
}

func scriptNode(ts *testscript.TestScript, name string) *runningNode {
	b := ts.Value(scriptKey{}).(*script).nodes[name]
	if b == nil {
		ts.Fatalf("the script has not started %s", name)
	}
	return b
}

func cmdPrints(ts *testscript.TestScript, neg bool, args []string) {
	b, want := scriptNode(ts, args[0]), regexp.MustCompile("(?m)"+args[1])
	if neg {
		if want.MatchString(b.Log.String()) {
			ts.Fatalf("%s has printed %s:\n%s", args[0], want, b.Log.String())
		}
		return
	}
	if !b.Log.Poll(testkit.Patience, want.MatchString) {
		ts.Fatalf("%s has not printed %s, but:\n%s", args[0], want, b.Log.String())
	}
}

func cmdSignal(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(scriptNode(ts, args[1]).Cmd.Process.Signal(unix.SignalNum("SIG" + args[0])))
}

func cmdEnded(ts *testscript.TestScript, _ bool, args []string) {
	b := scriptNode(ts, args[0])
	select {
	case <-b.Ended:
	case <-time.After(testkit.Patience):
		ts.Fatalf("%s still runs:\n%s", args[0], b.Log.String())
	}
	code := b.ProcessState.ExitCode()
	if sig := b.ProcessState.Sys().(syscall.WaitStatus); sig.Signaled() {
		code = 128 + int(sig.Signal())
	}
	if want, _ := strconv.Atoi(args[1]); code != want {
		ts.Fatalf("%s ended with %d, not with %s:\n%s", args[0], code, args[1], b.Log.String())
	}
}

func cmdRemoved(ts *testscript.TestScript, _ bool, args []string) {
	if !testkit.Poll(testkit.Patience, func() bool { there, _ := filepath.Glob(ts.MkAbs(args[0])); return len(there) == 0 }) {
		ts.Fatalf("%s still exists", args[0])
	}
}

func cmdAddresses(ts *testscript.TestScript, _ bool, ips []string) {
	testkit.NeedsAddresses(ts.Value(scriptKey{}).(*script).t, ips...)
}
