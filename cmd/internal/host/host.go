// Package host runs a node as an operating system process, and finds the other nodes on the same machine.
//
// A [node.Node] takes its network, storage and local discovery as dependencies. Start with [New] in host.go, which
// supplies the real ones, and [Node.Start], which adds the servers for "parking attach", the live page and metrics. A
// node without --sname first goes through [RunUnderFreeName].
//
// Each node registers itself and a Unix socket in the runtime directory (see [rundir]). Subcommands look nodes up there
// with [FindNodes]. A prompt uses [ConnectHere] to resolve a prefix such as "gary>" to a node in its own lot.
package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"syscall"

	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/bench"
	"parking/node"
	"parking/node/disk"
	"parking/node/disk/mapped"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/history"
	"parking/node/member"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// A Node is a [node.Node] together with its files, sockets and servers.
type Node struct {
	node.Internals
	Program
	settings    *settings.Settings
	fingerprint string // of the cookie that the node started with
	log         *slog.Logger
	Engine      *repl.Engine
	directory   *directory
	socket      *attach.Socket // for "parking attach"
	historyLock io.Closer      // held until the process exits; see lockShared
	data        *disk.Dir      // nil without --data
	hadData     bool           // the data directory existed before this start
	isDataNew   bool           // it had no journal
	hasLot      bool           // CheckLot has accepted a script's lot
	Address     *addressMonitor
	page        *PageServer // nil without a live page
	pages       *pageKeeper
	pageAddress string
	Web         *webServer // serves probes and metrics; may be nil
}

// New reserves the node's name, opens its files and ports, and builds the node without starting it. Messages for the user
// go to note. ctx bounds the DNS lookups that determine the node's address.
func New(ctx context.Context, s *settings.Settings, p Program, log *slog.Logger, note func(string)) (_ *Node, err error) {
	cookies, keys, err := openCookie(s, note)
	if err != nil {
		return nil, err
	}
	debug.FreeOSMemory() // an idle process would hold on to cookie.Derive's 19 MiB for minutes
	local, err := reserveName(s, keys.Fingerprint(), note)
	if err != nil {
		return nil, err
	}
	h := &Node{
		Program:     p,
		settings:    s,
		fingerprint: keys.Fingerprint(),
		log:         log,
		Engine:      new(repl.Engine),
		directory:   local,
	}
	var network member.Transport
	defer func() {
		if err != nil && network != nil {
			err = errors.Join(err, network.Shutdown())
		}
		if err != nil {
			err = errors.Join(err, h.release())
		}
	}()
	if err = h.openData(); err != nil {
		return nil, err
	}

	address := func() (netip.Addr, error) { return listenAddress(ctx, *s, h.directory) }
	if s.Addr, err = address(); err != nil {
		return nil, err
	}
	if network, err = listenForNodes(s, local.Port(), log); err != nil {
		return nil, err
	}
	if network, h.Address, err = newAddressMonitor(s.Name, network, address, log); err != nil {
		return nil, err
	}
	if s.Addr.IsUnspecified() && h.Address.ip.IsLoopback() {
		note("note: this computer has no network, so nodes on other computers cannot join this one; " +
			"connect it to a network, and start the node again")
	}

	histories := filepath.Join(local.path, rundir.HistoryDir)
	cfg := h.nodeConfig()
	cfg.Keys = keys
	cfg.Vault = cookies
	cfg.Network = network
	cfg.History = history.NewDir(histories, s.Cluster)
	if h.historyLock, err = lockShared(histories); err != nil {
		log.Warn("a cleaner of temporary directories may remove the histories of nodes that run", "err", err)
	}
	n, err := node.New(cfg)
	if err != nil {
		return nil, h.wrapDataError(err)
	}
	h.Internals = n.Internals()
	h.Joiner.RequirePeer(s.HasCommand)
	if h.hadRemoteMembers() {
		h.Joiner.ExpectRedial()
	}
	h.Address.notice = h.Events().Notice
	h.Address.life = h.Life

	if err = h.listenPage(ctx); err != nil {
		return nil, err
	}
	if err = h.listenMetrics(note); err != nil {
		return nil, err
	}
	if h.socket, err = attach.Listen(local.Socket()); err != nil {
		return nil, fmt.Errorf(`cannot create the socket for "parking attach": %w`, err)
	}
	*h.Engine = repl.Engine{
		Node:    h.Internals,
		Restart: h.restart,
		Typed:   event.On[news.Typed](h.Events()),
	}
	return h, nil
}

// nodeConfig translates the settings into a node.Config. Its callbacks use h.Internals, h.Engine and h.pageAddress, which New
// fills in later, before the node runs.
func (h *Node) nodeConfig() node.Config {
	s := h.settings
	cfg := node.DefaultConfig()
	cfg.Name = s.Name
	cfg.Cluster = s.Cluster
	cfg.Log = h.log

	cfg.Directory = h.directory
	cfg.Join = s.Join
	cfg.MustJoin = mustJoin(s)
	cfg.Guest = s.IsGuest()
	cfg.Apart = !s.JoinLocal
	cfg.Seeds = s.Seeds

	cfg.Gates = node.Setting{Value: s.Gates, Given: s.IsSet("gates")}
	cfg.Spaces = node.Setting{Value: s.Spaces, Given: s.IsSet("spaces")}
	cfg.Ledger = s.Ledger
	cfg.Push = node.Push(s.Push)
	cfg.Profile = node.Profile(s.Profile)
	cfg.Ack = s.Ack
	if h.data != nil {
		cfg.Data = h.data
	}

	cfg.NoFaults = s.NoFaults
	cfg.Signal = pauseOrResume(h.directory.path)
	die := h.Die
	cfg.Die = func() { die(fmt.Sprintf(`%s was killed: someone typed "kill-node %[1]s" at another node`, h.Name())) }
	cfg.Exec = repl.ExecForPage(h.Engine.Exec, die)
	cfg.Page = func() string { return h.pageAddress }
	return cfg
}

// release unlocks the node's data directory and name.
func (h *Node) release() error {
	if h.data != nil {
		_ = h.data.Close()
	}
	return h.directory.Release()
}

// lockShared creates dir if necessary and takes a shared lock on it, which closing the result releases. The lock stops
// systemd-tmpfiles from deleting files that look stale because they are written through mmap.
func lockShared(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	return f, os.NewSyscallError("lock "+dir, mapped.Flock(f, syscall.LOCK_SH|syscall.LOCK_NB))
}

// Start runs the node and its servers in the background. When ctx is done or one of them fails, life is cancelled and the
// node leaves the cluster. wait blocks until they have all stopped, and then releases the node's name and data.
func (h *Node) Start(ctx context.Context) (life context.Context, wait func() error) {
	group, life := errgroup.WithContext(ctx)
	probing, stopProbes := context.WithCancel(context.WithoutCancel(ctx))
	benchPath, benchService := bench.Handler(h.Internals, h.Line())
	watchPath, watchService := h.WatchService()
	server := &attach.Server{
		Session:  h.Engine,
		Node:     h.Name(),
		Cluster:  h.Cluster(),
		Die:      func() { h.Die("") },
		WaitsFor: h.waitsFor,
		Members:  h.memberAddresses,
		Services: map[string]http.Handler{benchPath: benchService, watchPath: watchService},
	}
	group.Go(func() error {
		defer stopProbes() // keep answering probes while the node leaves
		return h.Run(life)
	})
	group.Go(func() error { return server.Serve(life, h.socket) })
	group.Go(func() error { return h.Address.run(life) })
	group.Go(func() error {
		h.refreshFiles(life)
		return nil
	})
	group.Go(func() error {
		h.recordRemoteMembers(life)
		return nil
	})
	if h.page != nil {
		group.Go(func() error { return h.pages.serve(life, h.page, false) })
		group.Go(func() error {
			h.pages.takeOver(life)
			return nil
		})
	}
	if h.Web != nil {
		group.Go(func() error { return h.Web.Serve(probing) })
	}
	return life, func() error { return errors.Join(group.Wait(), h.release()) }
}

// waitsFor says why the node can't run commands yet, or returns "" if it can.
func (h *Node) waitsFor() string {
	if wait.IsClosed(h.Ready()) {
		return ""
	}
	_, why := h.Readiness()
	return cmp.Or(why, "starting")
}

// LimitCores restricts a node with the laptop profile to a third of the cores, unless GOMAXPROCS is set. A laptop
// typically runs three nodes, and fewer threads also use less CPU when idle.
func LimitCores(s *settings.Settings) {
	if s.Profile == string(node.Laptop) && s.Get("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(max(1, runtime.GOMAXPROCS(0)/3))
	}
}
