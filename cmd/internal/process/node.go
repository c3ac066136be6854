package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parking/lot"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
)

// A Node is a child process and the client connected to it. Only Client, Wait and Exited are safe for concurrent use,
// plus ExitError once the process has exited.
type Node struct {
	Name   string
	Client *attach.Client // set by Connect
	Shell  *repl.Shell    // runs commands through Client; set by Connect
	Host   lot.Host       // name and incarnation; set by Connect
	MayEnd bool           // an exit is expected and shouldn't count as a crash; set by End and AwaitEnd

	group       *Group
	cluster     string      // set by Connect; its flags may override [Cluster]
	isConnected atomic.Bool // Connect has succeeded
	stopEvents  func()      // if non-nil, cancels ShowEvents and waits for it
	flags       []string
	cmd         *exec.Cmd
	stdin       io.Closer     // held open because the node shuts down on EOF
	logPath     string        // file that captures stderr
	exited      chan struct{} // closed once the process has been reaped
	killed      atomic.Value  // the time.Time of the first SIGKILL, if any
}

// Launch starts a node's process without waiting for it to be ready; see [Node.Connect].
func (g *Group) Launch(name string, flags []string) (*Node, error) {
	log, err := os.Create(filepath.Join(g.dir, name+".log")) // unlike a pipe, a file needn't be drained
	if err != nil {
		return nil, err
	}
	defer log.Close()
	args := []string{"node", "--sname", name, "--cookie-file", CookieFile(g.dir), "--cluster", Cluster}
	args = append(args, g.resolveDataFlag(flags)...)
	n := &Node{
		Name:    name,
		group:   g,
		flags:   flags,
		cmd:     exec.Command(g.cfg.Exe, args...),
		logPath: log.Name(),
		exited:  make(chan struct{}),
	}
	n.cmd.Env = append(InheritedEnv(g.cfg.Env), "PARKING_RUNTIME_DIR="+g.runtimeDir, "PARKING_UI=off", "XDG_STATE_HOME="+g.dir)
	if g.cfg.Ledger != "" {
		n.cmd.Env = append(n.cmd.Env, "PARKING_LEDGER="+g.cfg.Ledger)
	}
	if g.cfg.Ack > 0 {
		n.cmd.Env = append(n.cmd.Env, fmt.Sprint("PARKING_ACK=", g.cfg.Ack))
	}
	n.cmd.Stderr = log
	// A separate process group shields the node from Ctrl-C, which leaves this process in charge of the shutdown.
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	n.stdin, err = n.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := n.cmd.Start(); err != nil {
		return nil, fmt.Errorf("cannot start %s: %w", name, err)
	}
	go func() {
		defer close(n.exited)
		_ = n.cmd.Wait() // the exit status is in ProcessState
	}()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.nodes = append(g.nodes, n)
	return n, nil
}

// resolveDataFlag returns a copy of flags with a relative --data path moved into the group's directory, so that each
// group starts with an empty lot and Close deletes it. Paths that start with ~ or $ are left for the node to expand.
func (g *Group) resolveDataFlag(flags []string) []string {
	resolve := func(dir string) string {
		if !filepath.IsLocal(dir) || dir[0] == '~' || dir[0] == '$' {
			return dir
		}
		return filepath.Join(g.dir, "data", dir)
	}
	flags = slices.Clone(flags)
	for i, flag := range flags {
		if dir, ok := strings.CutPrefix(flag, "--data="); ok {
			flags[i] = "--data=" + resolve(dir)
		} else if i > 0 && flags[i-1] == "--data" {
			flags[i] = resolve(flag)
		}
	}
	return flags
}

// PID returns the process ID.
func (n *Node) PID() int { return n.cmd.Process.Pid }

// Connect waits until the node is ready, then sets Client, Shell and Host. It fails if the process exits first.
func (n *Node) Connect(ctx context.Context) error {
	for !n.tryConnect(ctx) {
		if n.Exited() {
			return n.ExitError("did not start")
		}
		if !wait.For(ctx, 5*time.Millisecond) {
			return fmt.Errorf("%s is not ready: %w%s", n.Name, context.Cause(ctx), n.logTail())
		}
	}
	return nil
}

func (n *Node) tryConnect(ctx context.Context) bool {
	entries, _ := rundir.List(n.group.runtimeDir)
	i := slices.IndexFunc(entries, func(e rundir.LiveNode) bool { return e.PID == n.PID() })
	if i < 0 {
		return false
	}
	client, err := attach.Dial(ctx, entries[i].Socket)
	if err != nil {
		return false
	}
	// An empty command serves as a readiness probe.
	if err := client.Exec(ctx, repl.CommandLine{}, repl.Options{Format: repl.Table}, io.Discard, io.Discard); err != nil {
		client.Close()
		return false
	}
	n.Client = client
	n.Host = lot.Host{Node: n.Name, Incarnation: entries[i].Incarnation}
	n.cluster = entries[i].Cluster
	// SaveDir keeps a script's "save" with a relative path from overwriting the user's files.
	n.Shell = &repl.Shell{Session: client, Name: n.Name, SaveDir: n.group.dir}
	n.isConnected.Store(true)
	return true
}

// Wait blocks until the process exits or ctx is done. If both have happened, it returns nil.
func (n *Node) Wait(ctx context.Context) error {
	wait.Until(ctx, n.exited)
	if !n.Exited() {
		return fmt.Errorf("%s still runs: %w", n.Name, context.Cause(ctx))
	}
	return nil
}

// Exited reports whether the process has exited.
func (n *Node) Exited() bool { return wait.IsClosed(n.exited) }

// CheckExit returns an error unless the exit code is one of codes. The process must have exited.
func (n *Node) CheckExit(codes ...int) error {
	if slices.Contains(codes, n.cmd.ProcessState.ExitCode()) {
		return nil
	}
	return n.ExitError("did not leave cleanly")
}

// ExitError builds an error from the node's name, a phrase such as "did not start", the exit status, and the tail of
// stderr. The process must have exited.
func (n *Node) ExitError(how string) error {
	return fmt.Errorf("%s %s: %v%s", n.Name, how, n.cmd.ProcessState, n.logTail())
}

// logTail formats the last lines of stderr as a suffix for an error message.
func (n *Node) logTail() string {
	const maxBytes, maxLines = 8 << 10, 20
	text, err := os.ReadFile(n.logPath)
	if err != nil {
		return ""
	}
	text = bytes.TrimSpace(text[max(0, len(text)-maxBytes):])
	if len(text) == 0 {
		return "; it printed nothing"
	}
	lines := strings.Split(string(text), "\n")
	return "; its last output:\n  " + strings.Join(lines[max(0, len(lines)-maxLines):], "\n  ")
}

// ShowEvents subscribes to the node's events and calls show for each, from a new goroutine, until [Node.Disconnect].
// ctx bounds only the setup of the subscription.
func (n *Node) ShowEvents(ctx context.Context, opt repl.Options, show func(line string)) {
	watching, cancel := context.WithCancel(context.Background())
	stop := context.AfterFunc(ctx, cancel)
	receive := n.Client.Watch(watching, opt)
	stop()
	var receiving sync.WaitGroup
	receiving.Go(func() { _ = receive(show) })
	n.stopEvents = func() {
		cancel()
		receiving.Wait()
	}
}

// Disconnect closes all connections to the node. Left open, they would delay its graceful shutdown.
func (n *Node) Disconnect() {
	if n.stopEvents != nil {
		n.stopEvents()
	}
	if n.Client != nil {
		n.Client.Close()
	}
}

// End stops the process with signal s and waits for it to exit.
func (n *Node) End(ctx context.Context, s syscall.Signal) error {
	if err := n.Signal(s); err != nil {
		return err
	}
	return n.AwaitEnd(ctx)
}

// AwaitEnd marks the process's exit as expected, waits for it, and disconnects. Call it after telling the node to stop.
func (n *Node) AwaitEnd(ctx context.Context) error {
	n.MayEnd = true
	defer n.Disconnect()
	return n.Wait(ctx)
}

// Signal sends s to the process, and returns nil if it has already exited. Any signal but SIGSTOP and SIGCONT is
// assumed to terminate the node, so Signal disconnects first and follows up with SIGCONT in case the node is paused.
func (n *Node) Signal(s syscall.Signal) error {
	if s == syscall.SIGKILL && !n.Exited() {
		n.killed.CompareAndSwap(nil, time.Now())
	}
	terminates := s != syscall.SIGSTOP && s != syscall.SIGCONT
	if terminates {
		n.Disconnect()
	}
	err := n.cmd.Process.Signal(s)
	if terminates && err == nil {
		err = n.cmd.Process.Signal(syscall.SIGCONT)
	}
	if err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("%s: %w", n.Name, err)
	}
	return nil
}

// InheritedEnv returns the part of env that a group's nodes inherit, which is everything but parking's own variables.
func InheritedEnv(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, "PARKING_") })
}
