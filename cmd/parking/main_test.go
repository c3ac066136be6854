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

	"parking/node/discover/dns/dnstest"
	"parking/node/lab/testkit"
	"parking/repl/console"
	"parking/repl/lab/tmux"
	"parking/repl/prompt"
)

// TestMain makes the test binary run as the program parking if a test starts it under that name. Eight tests run at
// once, because they mostly wait for the processes that they start.
func TestMain(m *testing.M) {
	testkit.SetParallel(8)
	testscript.Main(m, map[string]func(){
		"parking": func() {
			if os.Getenv("TEST_NO_NODE") != "" { // the fake tmux starts no nodes, so lab must not wait for them
				tmux.FirstNodeTimeout = 0
			}
			if os.Getenv("TEST_QUIT_DELAY") == "" {
				console.QuitDelay = 0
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

// stopIgnoringHangup makes sure that SIGHUP ends the processes that a test starts. Otherwise these processes would
// ignore SIGHUP if nohup runs the tests.
func stopIgnoringHangup() {
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
}

// TestScripts runs the scripts in testdata. Each script has its own home directory, runtime directory and nodes. A
// script can use these commands in addition to the standard commands of testscript:
//
//	exits CODE COMMAND...   run a command, which must end with this exit code
//	node NAME [FLAG...]     start a node whose standard input stays open, and wait until it is ready
//	starting NAME [FLAG...] start a node in the same way, but do not wait until it is ready
//	prints NAME REGEXP      wait until the standard error of the node matches; with !, it must not match so far
//	signal SIGNAL NAME      send a signal to the node
//	ended NAME CODE         wait until the node has ended with this exit code
//	removed GLOB            wait until no file name matches
//	addresses IP...         skip the script unless this computer has these addresses
//
// The condition [long] holds with -tags long.
//
// $NAMESERVER is the address of a DNS server. There, lot.test has the addresses 127.0.0.2 and 127.0.0.3, and
// _gossip._tcp.lot.test has an SRV record with the port $PORT for each address. No process listens on $PORT when a
// script starts.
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

// freePort returns a port that stays free for this test.
func freePort(t *testing.T) string {
	t.Helper()
	return strconv.Itoa(testkit.ReservePorts(t))
}

// scriptKey is the key under which the environment of a testscript stores its *script.
type scriptKey struct{}

// script holds the nodes that a test script has started, by name.
type script struct {
	t     testing.TB
	nodes map[string]*runningNode
}

// runningNode is a node whose standard input stays open without any input.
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
