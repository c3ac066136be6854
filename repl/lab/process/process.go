// Package process runs nodes as processes of this host. The nodes of a group share a runtime directory and a cookie.
// Therefore they find only each other.
package process

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"parking/node/discover"
	"parking/repl"
)

// Cluster is the name of the cluster that the nodes of each group form.
const Cluster = "parking"

// A Config describes how to run the nodes of a group.
type Config struct {
	Exe    string   // the parking program
	Env    []string // the nodes' environment; Start ignores variables that begin with PARKING_
	Ledger string   // the nodes' --ledger, unless their flags have another one
	Temp   string   // parent of the group's directory
}

// A Group is a set of nodes with a runtime directory of their own. Only one goroutine at a time may start and end
// nodes, but any goroutine may call Nodes, Running and Find. If this process is killed, the nodes leave, because their
// standard input ends. The directory then remains.
type Group struct {
	cfg        Config
	dir        string
	runtimeDir string // dir, or a symbolic link to it if dir is too long for sockets

	mu    sync.Mutex
	nodes []*Node // all processes that the group has started, also those that have ended
}

// Open returns a group without nodes. The caller must close it.
func Open(cfg Config) (*Group, error) {
	dir, err := os.MkdirTemp(cfg.Temp, "parking-")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(CookieFile(dir), []byte(rand.Text()+"\n"), 0o600); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &Group{cfg: cfg, dir: dir, runtimeDir: shortPath(dir)}, nil
}

// shortPath returns a path to dir that is short enough for sockets, which a path in the TMPDIR of macOS is not. The files
// stay on the disk that the user has chosen. If /tmp refuses the link, nodes with short names may still fit into dir.
func shortPath(dir string) string {
	target, err := filepath.Abs(dir)
	if err != nil || len(target) <= discover.MaxDirPath {
		return dir
	}
	link := "/tmp/parking-" + rand.Text()
	if err := os.Symlink(target, link); err != nil {
		return dir
	}
	return link
}

// Dir returns the group's directory, which Close removes.
func (g *Group) Dir() string { return g.dir }

// JoinEnv returns the environment variables with which a command in another terminal reaches or joins the group.
func (g *Group) JoinEnv() []string {
	return []string{
		"PARKING_RUNTIME_DIR=" + g.runtimeDir,
		"PARKING_COOKIE_FILE=" + CookieFile(g.dir),
		"PARKING_LEDGER=" + g.cfg.Ledger,
	}
}

// CookieFile returns the path of the cookie in a group's directory.
func CookieFile(dir string) string { return filepath.Join(dir, "cookie") }

// Start starts nodes at the same time, and blocks until all are ready. After an error, some of them may run.
func (g *Group) Start(ctx context.Context, names, flags []string) (started []*Node, err error) {
	for _, name := range names {
		n, err := g.Launch(name, flags)
		if err != nil {
			return nil, err
		}
		started = append(started, n)
	}
	for _, n := range started {
		if err := n.Connect(ctx); err != nil {
			return started, err
		}
	}
	return started, nil
}

// Nodes returns the processes that have become ready, in the order of their start. Some of them may have ended.
func (g *Group) Nodes() []*Node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.nodes), func(n *Node) bool { return !n.isConnected.Load() })
}

// Running returns the processes that have become ready and have not ended.
func (g *Group) Running() []*Node { return slices.DeleteFunc(g.Nodes(), (*Node).Exited) }

// Find returns the latest process of the node with this name, or nil if there is none.
func (g *Group) Find(name string) *Node {
	for _, n := range slices.Backward(g.Nodes()) {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// Restart starts a node again, with the flags of its last start, and blocks until the new process is ready. If the node
// runs, Restart makes it leave first.
func (g *Group) Restart(ctx context.Context, name string) error {
	last := g.Find(name)
	if last == nil {
		return fmt.Errorf("%s was never started", name)
	}
	if err := last.End(ctx, syscall.SIGTERM); err != nil {
		return err
	}
	started, err := g.Start(ctx, []string{name}, last.flags)
	if err != nil {
		return err
	}
	repl.AwaitVotes(ctx, started[0].Client)
	return nil
}

// Close ends all nodes at the same time, and removes the directory. It kills nodes that have not left after grace,
// and names them in its error. If ctx is cancelled first, it kills them at once without an error.
func (g *Group) Close(ctx context.Context, grace time.Duration) error {
	signal := syscall.SIGTERM
	if ctx.Err() != nil { // otherwise the nodes would begin to hand their gates to each other
		signal = syscall.SIGKILL
	}
	for _, n := range g.nodes {
		_ = n.Signal(signal) // if this fails, the node is killed below
	}
	graceCtx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	var killed []string
	for _, n := range g.nodes {
		if n.Wait(graceCtx) != nil {
			killed = append(killed, n.Name)
			_ = n.Signal(syscall.SIGKILL)
			<-n.exited
		}
	}
	err := errors.Join(os.RemoveAll(g.dir), os.RemoveAll(g.runtimeDir))
	if len(killed) > 0 && ctx.Err() == nil {
		err = errors.Join(fmt.Errorf("killed nodes that were still running %v after SIGTERM: %s", grace, strings.Join(killed, " ")), err)
	}
	return err
}
