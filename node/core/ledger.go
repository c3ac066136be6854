package core

import (
	"context"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/gaterpc"
	"parking/node/core/join"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/core/replicate"
)

// A Ledger records changes to the lot, and exchanges them with the other nodes. The kinds of ledger differ in what they
// guarantee when they confirm a change. There are three implementations:
//
//   - crdtLedger, below, is the default,
//   - persist.Ledger adds a journal to it, with --data,
//   - consensus.Ledger replaces it, with --ledger raft.
type Ledger interface {
	lot.Ledger     // for the commands of users, and for gates
	join.Puller    // for a node that joins the cluster
	gaterpc.Merger // for requests to gates of other nodes

	// Kind returns the name of this kind of ledger. All nodes of a cluster have the same kind.
	Kind() string
	// Check refuses a request that this kind of ledger can never carry out.
	Check(r lot.Request) error
	// Found gives a new lot its settings, from the configuration of its first node. It changes nothing in an older lot.
	Found(settings []lot.Setting)
	// Run exchanges changes with the other nodes until ctx ends.
	Run(ctx context.Context, agent replicate.Gossip)
	// Receive handles a message that another node has pushed.
	Receive(ctx context.Context, m *wire.PushRequest) error
	// HasQuorum returns false while another node may have claimed this node's gates, and this node cannot learn of it.
	HasQuorum() bool
	// CheckQuorum returns an error while the cluster cannot record changes from this node. The error says what is missing.
	CheckQuorum() error
	// Confirm blocks until the given number of other nodes has confirmed that they have the changes in a receipt.
	Confirm(ctx context.Context, r lot.Receipt, nodes int) error
	// HandOver makes sure that the other nodes have all changes and can go on without this node, which is leaving. It
	// reports whether it has succeeded within a few seconds.
	HandOver(ctx context.Context) bool
}

// pushTimeout limits the time to merge one pushed message.
const pushTimeout = 1500 * time.Millisecond

// A crdtLedger answers as soon as this node has recorded a change, and sends the change to the other nodes afterwards.
// So it works on every node at any time, and the nodes agree later. The Store has the methods that change this
// replica, such as Record, and the Replicator has those that need other nodes.
type crdtLedger struct {
	*replica.Store
	*replicate.Replicator
}

func (crdtLedger) Kind() string              { return replica.DefaultLedger }
func (crdtLedger) Check(r lot.Request) error { return replica.CheckRequest(r) }
func (crdtLedger) HasQuorum() bool           { return true }
func (crdtLedger) CheckQuorum() error        { return nil }

func (l crdtLedger) Found(settings []lot.Setting) {
	_, _ = l.Record(context.Background(), lot.Request{Settings: settings}) // succeeds, because it needs no other node
}

func (l crdtLedger) Receive(ctx context.Context, m *wire.PushRequest) error {
	ctx, cancel := context.WithTimeout(ctx, pushTimeout)
	defer cancel()
	return l.Replicator.Receive(ctx, peer.Caller(ctx).Name, m)
}
