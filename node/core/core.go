package core

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	mathrand "math/rand/v2"
	"net/http"
	"net/netip"
	"sync/atomic"

	"connectrpc.com/connect"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/join"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/core/replicate"
	"parking/node/event"
	"parking/node/member"
)

// A Node is one member of a cluster. Its methods are safe for concurrent use. If a method changes something, or needs
// other nodes, it waits until the node is ready.
type Node struct {
	cfg Config
	Parts
	handlers    peer.Handlers // answer other nodes; no longer change once Run has begun
	hasLostName atomic.Bool   // this node is about to end, and a later change would end with it
}

// Parts are the parts of a node. Other packages use them to observe the node, to call other nodes, or to change what
// the node does. Invariant: New sets each field but Agent once, and none changes afterwards.
type Parts struct {
	Self        lot.Host
	Bus         *event.Bus // announces everything that happens on the node
	Life        *lifecycle.Lifecycle
	Credentials peer.Credentials      // prove that the node belongs to the cluster
	Mux         *member.Mux           // the network, which gossip and calls share
	View        *cluster.View         // knows which nodes are alive
	Links       *cluster.Links        // has a connection to each of them
	Replica     *replica.Store        // this node's copy of the lot
	Replicator  *replicate.Replicator // exchanges changes with other copies; never runs under raft
	Ledger      Ledger                // records what this node changes: in Replica alone, or together with other nodes
	Controller  *gates.Controller     // decides which gates this node runs, and runs them
	Joiner      *join.Joiner          // finds the cluster, joins it, and keeps this node in it
	Agent       *member.Agent         // Serf; nil until Run starts it
}

// New returns a node that has not started. New takes ownership of cfg.Network, even if it returns an error.
func New(cfg Config) (*Node, error) {
	if err := cfg.validate(); err != nil {
		if cfg.Network != nil {
			_ = cfg.Network.Shutdown()
		}
		return nil, err
	}
	n := &Node{cfg: cfg}
	n.Self = lot.Host{Node: cfg.Name, Incarnation: cfg.Rand.Uint64()}
	n.Bus = event.NewBus(n.Self)
	n.Life = lifecycle.New(cfg.Name)
	n.View = cluster.NewView(n.Self, n.Bus)
	network := cfg.Network
	if cfg.WrapNetwork != nil {
		network = cfg.WrapNetwork(network, n.View.NameAt)
	}
	var err error
	n.Credentials, err = cfg.newCredentials(credential.Identity{Cluster: cfg.Cluster, Name: n.Self.Node, Incarnation: n.Self.Incarnation})
	if err == nil {
		n.Mux, err = member.NewMux(network)
	}
	if err != nil {
		_ = network.Shutdown()
		return nil, err
	}
	n.Links = cluster.NewLinks(n.Mux, n.Credentials, n.View, cfg.Log)
	n.initLedger()
	n.initGates()
	n.initJoiner()
	n.initHandlers()
	return n, nil
}

// newCredentials returns the credentials with which this node proves its identity to other nodes.
func (c *Config) newCredentials(id credential.Identity) (peer.Credentials, error) {
	if c.NewCredentials != nil {
		return c.NewCredentials(id)
	}
	return c.Keys.Certify(id, rand.Reader)
}

// NewRand returns a new random source, and takes its seed from another one. Each goroutine needs its own source,
// because sources are not safe for concurrent use.
func NewRand(from *mathrand.Rand) *mathrand.Rand {
	return mathrand.New(mathrand.NewPCG(from.Uint64(), 0))
}

// initLedger makes the parts that keep the list of vehicles.
func (n *Node) initLedger() {
	n.Replica = replica.New(n.Self, cmp.Or(n.cfg.LogSize, crdt.DefaultLog), n.cfg.Now, n.Bus)
	n.Replicator = replicate.New(replicate.Config{
		Self:        n.Self.Node,
		MaxEvent:    member.MaxEvent,
		Direct:      n.cfg.Push == Fanout,
		Interval:    n.cfg.Pull,
		Rand:        NewRand(n.cfg.Rand),
		DropsPushes: n.cfg.LosesPush,
		Survivors:   func() []lot.Host { return join.Survivors(n.Joiner) },
		Log:         n.cfg.Log,
	}, n.Replica, n.Bus, n.Links)
	n.Ledger = crdtLedger{n.Replica, n.Replicator}
	if n.cfg.NewLedger != nil {
		n.Ledger = n.cfg.NewLedger(&n.Parts)
	}
}

// initJoiner makes the part that joins the cluster.
func (n *Node) initJoiner() {
	n.Joiner = join.New(join.Config{
		Options:     n.cfg.Options,
		Self:        n.Self,
		Addr:        netip.MustParseAddrPort(n.Mux.Addr().String()),
		Network:     n.cfg.Network,
		Dialer:      n.Mux,
		Credentials: n.Credentials,
		View:        n.View,
		Links:       n.Links,
		Replica:     n.Replica,
		Ledger:      n.Ledger,
		Kind:        n.Ledger.Kind(),
		Profile:     cmp.Or(n.cfg.Profile, member.Laptop),
		HasPackets:  func() bool { return n.Agent.HasPackets() }, // Run makes the agent
		Gates:       n.Controller,
		Life:        n.Life,
		Bus:         n.Bus,
		Log:         n.cfg.Log,
	})
}

// initHandlers connects the parts to the calls and pushes of other nodes.
func (n *Node) initHandlers() {
	n.handlers = peer.Handlers{
		Calls: server{
			Server:      replicate.Server{Replicator: n.Replicator},
			gateServer:  gateServer{Gates: n.Controller, Replica: n.Replica, Ledger: n.Ledger, Bus: n.Bus, Log: n.cfg.Log},
			joinServer:  joinServer{Joiner: n.Joiner},
			watchServer: watchServer{Names: joinServer{Joiner: n.Joiner}},
		},
		Pushes:    n.Ledger,
		Refusals:  n.Replicator,
		Services:  make(map[string]http.Handler),
		Protocols: make(map[string]func(*tls.Conn)),
	}
	n.Handle(wireconnect.NewCensusHandler(joinServer{Joiner: n.Joiner}, connect.WithReadMaxBytes(1<<10)))
	if n.cfg.AdmitPush != nil {
		n.handlers.Pushes = admittingReceiver{n.Ledger, n.cfg.AdmitPush}
	}
}

// An admittingReceiver passes on only the messages that Extensions.AdmitPush accepts.
type admittingReceiver struct {
	peer.Receiver
	admit func(context.Context) error
}

func (r admittingReceiver) Receive(ctx context.Context, m *wire.PushRequest) error {
	if err := r.admit(ctx); err != nil {
		return err
	}
	return r.Receiver.Receive(ctx, m)
}
