// Package process runs throwaway clusters of child processes for benchmarks and scripted sessions.
//
// A [Group] has a private runtime directory and cookie, so its nodes discover only each other. Each [Node] is controlled
// with signals and through its Unix socket. Start reading at [Group.Start].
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

	"parking/node/lab/history"
	"parking/repl"
	"parking/repl/rundir"
)

// Cluster is the cluster name that every group uses.
const Cluster = "parking"

// Config describes how a [Group] launches its nodes.
type Config struct {
	Exe    string   // path of the parking executable
	Env    []string // the nodes' environment; PARKING_* variables are dropped
	Ledger string   // default ledger, which a node's flags can override
	Ack    int      // default --ack, likewise
	Temp   string   // where to create the group's directory; empty means os.TempDir
}

// A Group is an isolated cluster of child processes. Nodes, Running and Find are safe for concurrent use, but calls that
// start or stop nodes must be serialized.
//
// If this process is killed, the nodes see EOF on stdin and shut down, but the directory is left behind.
type Group struct {
	cfg        Config
	dir        string
	runtimeDir string // dir, or a symlink to it; see shortPath

	mu    sync.Mutex
	nodes []*Node // every process ever launched, oldest first
}

// Open creates an empty group with a temporary directory and a random cookie. The caller must call [Group.Close].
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

// shortPath returns dir, or a symlink to it in /tmp if dir is too long for Unix socket addresses, as macOS's TMPDIR is.
// A symlink keeps the files on the disk that the user chose. If linking fails, it falls back to dir, which may still
// work for short node names.
func shortPath(dir string) string {
	target, err := filepath.Abs(dir)
	if err != nil || len(target) <= rundir.MaxDirPath {
		return dir
	}
	link := "/tmp/parking-" + rand.Text()
	if err := os.Symlink(target, link); err != nil {
		return dir
	}
	return link
}

// Dir returns the group's temporary directory, which lasts until [Group.Close].
func (g *Group) Dir() string { return g.dir }

// JoinEnv returns the environment that another parking process needs to attach to the group or join it.
func (g *Group) JoinEnv() []string {
	return []string{
		"PARKING_RUNTIME_DIR=" + g.runtimeDir,
		"PARKING_COOKIE_FILE=" + CookieFile(g.dir),
		"PARKING_LEDGER=" + g.cfg.Ledger,
	}
}

// Histories returns the history of every process in [Group.Nodes], or an error if one is gone.
func (g *Group) Histories() (all []history.Stored, err error) {
	for _, n := range g.Nodes() {
		stored, err := history.NewDir(filepath.Join(g.dir, rundir.HistoryDir), n.cluster).Stored()
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(stored, func(s history.Stored) bool { return s.Host == n.Host })
		if i < 0 {
			return nil, fmt.Errorf("%s's history is missing; start at most %d processes, or set TMPDIR to a local disk with free space",
				n.Name, history.MaxProcesses)
		}
		stored[i].Killed, _ = n.killed.Load().(time.Time)
		all = append(all, stored[i])
	}
	return all, nil
}

// CookieFile returns the path of the cookie file, given a [Group.Dir].
func CookieFile(dir string) string { return filepath.Join(dir, "cookie") }

// Start launches the named nodes together and waits until all are ready. On error, it leaves any that it launched
// running.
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

// Nodes returns every process that became ready, in launch order, including those that have since exited.
func (g *Group) Nodes() []*Node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.nodes), func(n *Node) bool { return !n.isConnected.Load() })
}

// Running is like [Group.Nodes] but omits processes that have exited.
func (g *Group) Running() []*Node { return slices.DeleteFunc(g.Nodes(), (*Node).Exited) }

// Find returns the named node's most recent process in [Group.Nodes], or nil.
func (g *Group) Find(name string) *Node {
	for _, n := range slices.Backward(g.Nodes()) {
		if n.Name == name {
			return n
		}
	}
	return nil
}

// Restart stops the named node gracefully if it is running, and starts it with the same flags. It waits until the node
// is ready and, as a best effort, until it has rejoined its Raft group.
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

// Close sends SIGTERM to all nodes, waits for them, and removes the group's directory. Nodes that outlast grace are
// killed and reported in the error. Once ctx is done, nodes are killed immediately, and that is not an error.
func (g *Group) Close(ctx context.Context, grace time.Duration) error {
	signal := syscall.SIGTERM
	if ctx.Err() != nil { // SIGTERM would only set off pointless gate handovers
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
