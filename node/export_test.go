package node

import (
	"context"
	"sync"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/cookie"
	"parking/node/core"
	"parking/node/core/cluster"
	"parking/node/core/replicate"
	"parking/node/event"
	"parking/node/lab/history"
	"parking/node/member"
)

// Many test nodes have the same cookie, and deriving keys is slow, so the tests cache the keys.
func init() { deriveKeys = DeriveKeys }

var derived sync.Map // maps a cookie to its *cookie.Keys

// DeriveKeys does the same as cookie.Derive, and caches the keys.
func DeriveKeys(text string) (*cookie.Keys, error) {
	if keys, ok := derived.Load(text); ok {
		return keys.(*cookie.Keys), nil
	}
	keys, err := cookie.Derive(text)
	if err == nil {
		derived.Store(text, keys)
	}
	return keys, err
}

// Flags of the simulations, for package node_test.
var (
	SimFull     = simFull
	SimSeed     = simSeed
	SimRounds   = simRounds
	SimDuration = simDuration
)

// RaceEnabled reports whether the race detector is on.
const RaceEnabled = raceEnabled

// RunsHere returns the gates whose processes run on this node. Claims and views may say something
// else.
func (n *Node) RunsHere() []lot.GateID { return n.Controller.Running() }

// AssumeDead makes this node list a live member as failed, as if the member had refused a
// connection.
func (n *Node) AssumeDead(name string) {
	if m, ok := n.View.Find(name); ok {
		n.View.MarkFailed(m.Host(), "connection refused")
	}
}

// MaxWatchAll is the size of the largest cluster in which all nodes watch each other.
const MaxWatchAll = cluster.MaxWatchAll

// WatchedBy returns the nodes that self watches. The others must be sorted.
func WatchedBy(self string, others []string) []string { return cluster.WatchedBy(self, others) }

// ReportDeath tells all nodes that a live member is dead.
func (n *Node) ReportDeath(name string) error {
	m, _ := n.View.Find(name)
	return n.Agent.ReportDeath(member.Death{Name: name, Incarnation: m.Incarnation})
}

// InSerf returns a member as Serf lists it, which may differ from the node's own view.
func (n *Node) InSerf(name string) Member {
	m, _ := n.View.InSerf(name)
	return m
}

// WrapGossip lets w wrap the Serf agent through which the replicator gossips. Call it before Run.
func (n *Node) WrapGossip(w func(replicate.Gossip) replicate.Gossip) {
	n.Ledger = wrappedGossip{n.Ledger, w}
}

type wrappedGossip struct {
	core.Ledger
	wrap func(replicate.Gossip) replicate.Gossip
}

func (l wrappedGossip) Run(ctx context.Context, agent replicate.Gossip) {
	l.Ledger.Run(ctx, l.wrap(agent))
}

// AwaitGateCall makes this node behave as if it waited for the answer of a remote gate about a
// plate, until the test calls answered.
func (n *Node) AwaitGateCall(p lot.Plate) (answered func()) { return n.feed.AwaitAnswer(p) }

// Traces returns all changes of a plate that this replica knows. It works before the node is ready
// and after it has ended.
func (n *Node) Traces(p lot.Plate) (all []crdt.Trace) {
	n.Replica.View(func(d *crdt.Document) { all, _ = d.Traces(p) })
	return all
}

// Register returns the current value of the register with the given key, or nil.
func (n *Node) Register(key string) (value []byte) {
	n.Replica.View(func(d *crdt.Document) {
		if all := d.Siblings(key); len(all) > 0 {
			value = all[0].Value
		}
	})
	return value
}

// EntryDots returns the dots of all entries in this replica's lot, by plate.
func (n *Node) EntryDots() map[lot.Plate][]crdt.Dot {
	in := make(map[lot.Plate][]crdt.Dot)
	n.Replica.View(func(d *crdt.Document) {
		d.State().Compare(&crdt.State{}, func(_ crdt.Side, m crdt.Mutation) {
			if m.Kind == crdt.Entry {
				in[m.Plate] = append(in[m.Plate], m.Dot)
			}
		})
	})
	return in
}

// Mark returns the digest and the version vector that this replica has at the same moment.
func (n *Node) DigestAndVersion() (crdt.Digest, crdt.Version) { return n.Replica.DigestAndVersion() }

// Version returns the version vector of this replica.
func (n *Node) Version() crdt.Version { return n.Replica.Version() }

// WithLedgerLocked calls f while this node's ledger is locked.
func (n *Node) WithLedgerLocked(f func()) {
	n.Replica.Update(func(*crdt.Document) []crdt.Mutation {
		f()
		return nil
	})
}

// SetLogSize makes a node with this configuration keep at most size recent changes for other nodes.
func SetLogSize(c *Config, size int) { c.logSize = size }

// ObserveLot calls onFull for each step before or after which the lot is full. Call ObserveLot before Run.
func (n *Node) ObserveLot(onFull func()) {
	was := false // needs no lock, because the ledger announces one step at a time
	n.Bus.Applied.Attach(func(a event.Applied) {
		is := a.Spaces.Free() == 0
		if was || is {
			onFull()
		}
		was = is
	})
}

// RecordFault writes the start or the end of a fault into the history of this node.
func (n *Node) RecordFault(id uint64, what string, over bool) {
	r := history.Record{Kind: history.FaultBegan, First: id, Text: what}
	if over {
		r.Kind = history.FaultEnded
	}
	n.auditor.History.Add(r)
}

// SetSegmentSize sets the minimum number of bytes that a node appends to its journal between two snapshots.
func SetSegmentSize(c *Config, size int) { c.segmentSize = size }
