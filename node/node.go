// Package node puts the parts of a node together: the core, which is one member of a cluster, and the parts with which
// people study and operate the cluster. These parts inject faults, record histories and check them, explain how changes
// travelled, serve the live page, replace the cookie, run the Raft group, and keep the lot on disk.
//
// New starts nothing. Run works until its context ends, and returns when everything that it started has stopped. The
// caller provides the network, the directory and the random source, so that the same code runs on a real network and,
// in tests, on a network in memory with virtual time.
package node

import (
	"cmp"
	"context"
	"sync"

	"parking/node/consensus"
	"parking/node/cookie"
	"parking/node/cookie/rotation"
	"parking/node/core"
	"parking/node/discover/dns"
	"parking/node/event/news"
	"parking/node/lab/audit"
	"parking/node/lab/fault"
	"parking/node/lab/inspect"
	"parking/node/lab/watch"
)

// A Node is one member of a cluster. Its methods are safe for concurrent use. Methods that change something or call
// other nodes first block until the node is ready.
type Node struct {
	*core.Node
	*faults
	*rotations
	*inspector
	cfg        Config
	ring       *cookie.Ring      // the cookies that the node accepts
	raftLedger *consensus.Ledger // nil unless Config.Ledger is "raft"
	storage    *storage          // nil without Config.Data
	auditor    *audit.Auditor
	tracer     *watch.Tracer
	hub        *watch.Hub
	liveness   livenessCheck
	feed       *news.Feed
	reporter   *reporter
}

// Node embeds these controllers, so that their methods are methods of Node.
type (
	faults    = fault.Controller
	rotations = rotation.Controller
	inspector = inspect.Inspector
)

// New returns a node that has not started. It reads the lot from cfg.Data, if there is one. New takes ownership of
// cfg.Network, even if it returns an error.
func New(cfg Config) (*Node, error) {
	cfg.Ledger = cmp.Or(cfg.Ledger, Ledger)
	if cfg.Lookup == nil {
		cfg.Lookup = dns.Lookup
	}
	if err := cfg.validate(); err != nil {
		cfg.closeNetwork()
		return nil, err
	}
	n := &Node{cfg: cfg}
	records, err := n.openStorage()
	if err != nil {
		cfg.closeNetwork()
		return nil, err
	}
	hooks := newFaultHooks(cfg.Now)
	if err := n.buildCore(hooks, records); err != nil { // buildCore has closed the network
		n.closeStorage()
		return nil, err
	}
	n.attachLab(hooks)
	n.registerHandlers(hooks.guard)
	return n, nil
}

// Run joins the cluster and stays in it until ctx ends. Then it hands the gates over and leaves, which takes a few
// seconds at most. Run returns when everything that it started has stopped, except for a sync that hangs. If the node
// cannot start, the error says in one line why, and what the user can do.
func (n *Node) Run(ctx context.Context) error {
	defer n.feed.Close()
	n.auditor.OpenHistory(n.Bus)
	defer n.auditor.Close()
	// The pauses that this node has begun end when it begins to leave. Everything else ends when it has left.
	work, stop := context.WithCancel(context.WithoutCancel(ctx))
	leaving, stopFaults := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	defer stopFaults()
	running.Go(func() { n.auditor.Run(work) })
	running.Go(func() { n.hub.Run(work) })
	running.Go(func() { n.rotations.Run(work) })
	running.Go(func() { n.reporter.run(work) })
	running.Go(func() { n.faults.Run(leaving) })
	if n.storage != nil {
		return n.runWithJournal(ctx)
	}
	return n.Node.Run(ctx)
}

// Err returns the error that has ended the node, or nil while the node runs without an error.
func (n *Node) Err() error {
	if n.storage != nil {
		return cmp.Or(n.storage.journal.Err(), n.Life.Err())
	}
	return n.Life.Err()
}

// isDegraded reports whether this node may need long to claim a gate or to take a change: see history.Hindered.
func (n *Node) isDegraded() bool {
	if !n.Life.IsReady() || n.Joiner.IsJoining() {
		return true
	}
	if n.raftLedger == nil {
		return false
	}
	return !n.raftLedger.HasQuorum() || n.raftLedger.IsSlow()
}

// direct returns a fault.Direct, whose calls to other nodes ignore injected faults.
func (n *Node) direct() fault.Direct {
	return fault.Direct{Network: n.cfg.Network, Credentials: n.ring}
}
