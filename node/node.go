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
	"net"
	"sync"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire/wireconnect"
	"parking/node/consensus"
	"parking/node/cookie"
	"parking/node/cookie/rotation"
	"parking/node/core"
	"parking/node/core/cluster"
	"parking/node/core/join"
	"parking/node/discover/dns"
	"parking/node/disk"
	"parking/node/disk/persist"
	"parking/node/event/news"
	"parking/node/internal/private"
	"parking/node/lab/audit"
	"parking/node/lab/fault"
	"parking/node/lab/inspect"
	"parking/node/lab/watch"
	"parking/node/member"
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
	n := &Node{cfg: cfg}
	var records []disk.Record
	err := cfg.validate()
	if err == nil {
		n.storage, records, err = cfg.openJournal()
	}
	if err != nil {
		if cfg.Network != nil {
			_ = cfg.Network.Shutdown()
		}
		return nil, err
	}
	clock := fault.NewClock(cfg.Now)
	links := new(fault.Table)
	guard := new(fault.Guard)
	coreCfg := cfg.coreConfig()
	coreCfg.Now = clock.Now
	coreCfg.OnOtherCookie = n.reportOtherCookie
	coreCfg.Faults = guard
	coreCfg.Rotating = func() string { return n.Rotating() }
	coreCfg.Extensions = core.Extensions{
		WrapNetwork: func(t member.Transport, nameAt func(addr string) string) member.Transport {
			return guard.Wrap(fault.Wrap(t, cfg.Name, links, nameAt, core.NewRand(cfg.Rand)))
		},
		NewCredentials: n.newRing,
		WrapListener:   func(l net.Listener) net.Listener { return n.ring.Listen(l) },
		AdmitPush:      guard.Admit,
		LosesPush:      func(from string) bool { return links.DropsPushes(from, cfg.Name) },
		LosesGossip:    func(payload []byte) bool { return links.DropsGossip(payload, cfg.Name) },
	}
	coreCfg.NewLedger = func(p *core.Parts) core.Ledger { return n.newLedger(p, coreCfg.Settings(), clock) }
	if n.Node, err = core.New(coreCfg); err == nil && n.storage != nil {
		if err = n.replayJournal(records); err != nil {
			_ = n.Mux.Shutdown()
		}
	}
	if err != nil {
		if n.storage != nil {
			_ = n.storage.journal.Close()
		}
		return nil, err
	}
	if n.raftLedger != nil {
		n.Controller.RecordTimeout = n.raftLedger.RequestTimeout
	}
	n.feed = news.NewFeed(n.Bus)
	n.reporter = newReporter(n, coreCfg.Settings())
	n.faults = n.newFaults(links, clock, guard)
	n.rotations = rotation.New(rotation.Config{
		Self:    n.Self.Node,
		Ring:    n.ring,
		Store:   cfg.Vault,
		Derive:  private.DeriveKeys,
		Ready:   n.Life.Await,
		Members: n.View.All,
		Client:  n.Parts.Links.Client,
		Changed: n.onCookiesChanged,
		Bus:     n.Bus,
		Log:     cfg.Log,
	})
	n.inspector = inspect.New(inspect.Config{
		Self:        n.Self.Node,
		Replica:     n.Replica,
		Bus:         n.Bus,
		Ready:       n.Life.Await,
		Members:     n.View.All,
		Direct:      n.direct(),
		GossipRoute: func(isWanted func([]byte) bool) (member.Route, bool) { return n.Agent.Route(isWanted) },
		IsRaft:      n.raftLedger != nil,
	})
	n.auditor = &audit.Auditor{
		Self:        n.Self,
		Ready:       n.Life.Await,
		Ledger:      n.Replica,
		Kind:        cfg.Ledger,
		View:        n.View,
		Direct:      n.direct(),
		HasMajority: func() bool { return n.raftLedger != nil && n.raftLedger.HasQuorum() },
		IsHindered:  n.isDegraded,
		Running:     n.Controller.Running,
		Faults:      n.InForce,
		Archive:     cfg.History,
		Log:         cfg.Log,
	}
	if n.storage != nil {
		n.auditor.Data = n.storage.origin
	}
	n.tracer = n.newTracer()
	n.hub = &watch.Hub{From: n.Self.Node, Sources: n.watchSources, Changed: n.View.Changed, Past: n.auditor.Past, Log: cfg.Log}
	n.WrapCalls(func(calls wireconnect.PeerHandler) wireconnect.PeerHandler {
		calls = rotation.Server{PeerHandler: calls, Rotations: n.rotations}
		calls = audit.Server{PeerHandler: calls, Auditor: n.auditor}
		return guard.Calls(inspect.Server{PeerHandler: calls, Inspector: n.inspector})
	})
	roster := &join.Roster{Joiner: n.Joiner, Others: func() []cluster.Member { return append(guard.Processes(), n.durableMembers()...) }}
	n.Handle(wireconnect.NewRosterHandler(roster, connect.WithReadMaxBytes(1<<13)))
	n.Handle(n.WatchService())
	n.HandleProtocol(cookie.Retired, n.refuseRetired)
	for path, h := range n.Handlers() {
		n.Handle(path, h)
	}
	return n, nil
}

// newLedger returns the ledger that the configuration asks for. initial has the settings of a new lot.
func (n *Node) newLedger(p *core.Parts, initial []lot.Setting, clock *fault.Clock) core.Ledger {
	var journal *disk.Journal
	if n.storage != nil {
		journal = n.storage.journal
	}
	switch {
	case n.cfg.Ledger == RaftLedger:
		n.raftLedger = consensus.New(consensus.Config{
			Self:            p.Self,
			Replica:         p.Replica,
			Journal:         journal,
			Initial:         initial,
			View:            p.View,
			Links:           p.Links,
			Bus:             p.Bus,
			Now:             clock.Now,
			Rand:            core.NewRand(n.cfg.Rand),
			Log:             n.cfg.Log,
			QuorumChanged:   p.Bus.SiteChanged.Send,
			IsDialling:      func() bool { return join.IsDialling(n.Joiner) },
			AdviseOnSilence: func() string { return join.AdviseOnSilence(n.Joiner) },
		})
		return n.raftLedger
	case journal != nil:
		n.storage.crdt = persist.New(p, journal)
		return n.storage.crdt
	}
	return p.Ledger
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

func (n *Node) newFaults(links *fault.Table, clock *fault.Clock, guard *fault.Guard) *faults {
	cfg := fault.Config{
		Self:       n.Self.Node,
		Disabled:   n.cfg.NoFaults,
		Table:      links,
		Clock:      clock,
		Guard:      guard,
		Bus:        n.Bus,
		Log:        n.cfg.Log,
		Ready:      n.Life.Await,
		Members:    n.View.All,
		Remember:   n.View.Remember,
		MarkLeft:   n.View.MarkLeft,
		KeepAlive:  n.View.KeepAlive,
		Direct:     n.direct(),
		Reconnect:  n.Joiner.Reconnect,
		Neighbours: func() ([]Neighbour, error) { return nil, nil },
		Signal:     n.cfg.Signal,
		Die:        n.cfg.Die,
	}
	if n.cfg.Directory != nil && n.cfg.Signal != nil {
		cfg.Neighbours = n.cfg.Directory.Neighbours
	}
	cfg.Board, _ = n.cfg.Directory.(fault.Board)
	if processes, ok := n.cfg.Directory.(fault.Processes); ok {
		cfg.IsStopped = processes.IsStopped
	}
	return fault.New(cfg)
}
