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
	"sync/atomic"
	"syscall"
	"time"

	"parking/lot"
	"parking/node/core/wait"
	"parking/node/discover"
	"parking/repl"
	"parking/repl/attach"
)

// A Node is a node that runs as a child process, and a client for its commands. It is not safe for concurrent use, with
// these exceptions: any goroutine can use Client, and can call Wait and Exited. After the process has ended, any
// goroutine can also call ExitError.
type Node struct {
	Name   string
	Client *attach.Client // nil until Connect has returned
	Shell  *repl.Shell    // runs commands through Client; set by Connect
	Host   lot.Host       // the node's name and incarnation; set by Connect
	MayEnd bool           // whether End or AwaitEnd was called; otherwise the end of the process is a failure

	group       *Group
	isConnected atomic.Bool // whether Connect has succeeded
	stopEvents  func()      // ends the stream of events to ShowEvents; nil before ShowEvents
	flags       []string
	cmd         *exec.Cmd
	stdin       io.Closer     // standard input; the node leaves when it is closed
	logPath     string        // path of the file with the node's standard error
	exited      chan struct{} // closed when the process has ended
}

// Launch starts a node, and does not wait until it is ready.
func (g *Group) Launch(name string, flags []string) (*Node, error) {
	log, err := os.Create(filepath.Join(g.dir, name+".log")) // unlike a pipe, a file does not need a reader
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
	env := slices.DeleteFunc(slices.Clone(g.cfg.Env), func(v string) bool { return strings.HasPrefix(v, "PARKING_") })
	n.cmd.Env = append(env, "PARKING_RUNTIME_DIR="+g.runtimeDir, "PARKING_UI=off")
	if g.cfg.Ledger != "" {
		n.cmd.Env = append(n.cmd.Env, "PARKING_LEDGER="+g.cfg.Ledger)
	}
	n.cmd.Stderr = log
	// In its own process group, the node gets no Ctrl-C from the terminal. This process gets it, and ends the node.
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

// resolveDataFlag returns a copy of the flags. If the value of --data is a relative path, resolveDataFlag replaces it by a path
// inside the group's directory. So each group begins with an empty lot, and Close removes the lot.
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

// Connect blocks until the node is ready, and sets Client.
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

// tryConnect tries once to connect to the node. It returns false if the node is not ready yet.
func (n *Node) tryConnect(ctx context.Context) bool {
	entries, _ := discover.List(n.group.runtimeDir)
	i := slices.IndexFunc(entries, func(e discover.LiveNode) bool { return e.PID == n.PID() })
	if i < 0 {
		return false
	}
	client, err := attach.Dial(ctx, entries[i].Socket)
	if err != nil {
		return false
	}
	// The node answers an empty line only when it is ready.
	if err := client.Exec(ctx, repl.CommandLine{}, repl.Options{Format: repl.Table}, io.Discard, io.Discard); err != nil {
		client.Close()
		return false
	}
	n.Client = client
	n.Host = lot.Host{Node: n.Name, Incarnation: entries[i].Incarnation}
	// If a script saves a lot under a relative name, the file goes to SaveDir, where it cannot replace a file of the
	// user.
	n.Shell = &repl.Shell{Session: client, Name: n.Name, SaveDir: n.group.dir}
	n.isConnected.Store(true)
	return true
}

// Wait blocks until the process has ended. If it has ended already, Wait returns nil even after the end of ctx.
func (n *Node) Wait(ctx context.Context) error {
	select {
	case <-n.exited:
	case <-ctx.Done():
		if !n.Exited() {
			return fmt.Errorf("%s still runs: %w", n.Name, context.Cause(ctx))
		}
	}
	return nil
}

// Exited reports whether the process has ended.
func (n *Node) Exited() bool {
	select {
	case <-n.exited:
		return true
	default:
		return false
	}
}

// CheckExit returns an error unless the process has ended with one of the exit codes.
func (n *Node) CheckExit(codes ...int) error {
	if slices.Contains(codes, n.cmd.ProcessState.ExitCode()) {
		return nil
	}
	return n.ExitError("did not leave cleanly")
}

// ExitError returns an error such as "larry did not start" with the exit status and the end of the standard error.
func (n *Node) ExitError(how string) error {
	return fmt.Errorf("%s %s: %v%s", n.Name, how, n.cmd.ProcessState, n.logTail())
}

// logTail returns the last lines of the node's standard error, for the text of an error.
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

// ShowEvents passes the node's events to the function show until the caller calls Disconnect. If ctx ends before the
// node has begun to send events, ShowEvents gives up.
func (n *Node) ShowEvents(ctx context.Context, opt repl.Options, show func(line string)) {
	watching, cancel := context.WithCancel(context.Background())
	stop := context.AfterFunc(ctx, cancel)
	receive := n.Client.Watch(watching, opt)
	stop()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = receive(show)
	}()
	n.stopEvents = func() {
		cancel()
		<-ended
	}
}

// Disconnect closes all connections to the node. Otherwise a leaving node would wait until its terminals have
// disconnected.
func (n *Node) Disconnect() {
	if n.stopEvents != nil {
		n.stopEvents()
	}
	if n.Client != nil {
		n.Client.Close()
	}
}

// End ends the process by a signal, and blocks until it has ended.
func (n *Node) End(ctx context.Context, s syscall.Signal) error {
	if err := n.Signal(s); err != nil {
		return err
	}
	return n.AwaitEnd(ctx)
}

// AwaitEnd blocks until the process has ended. Call it after a signal or a command that ends the node.
func (n *Node) AwaitEnd(ctx context.Context) error {
	n.MayEnd = true
	defer n.Disconnect()
	return n.Wait(ctx)
}

// Signal sends a signal to the process, unless the process has ended. If the signal ends the node, Signal closes the
// client first. After the signal it sends SIGCONT, too, because a stopped process does not react to SIGTERM.
func (n *Node) Signal(s syscall.Signal) error {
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
