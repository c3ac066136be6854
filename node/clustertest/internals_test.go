package clustertest

import (
	"context"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node"
	"parking/node/cookie"
	"parking/node/core"
	"parking/node/core/replicate"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/internal/private"
	"parking/node/member"
)

// Many test nodes have the same cookie, and deriving keys is slow, so the tests cache the keys.
func init() { private.DeriveKeys = deriveKeys }

var derived sync.Map // maps a cookie to its *cookie.Keys

// deriveKeys does the same as cookie.Derive, and caches the keys.
func deriveKeys(text string) (*cookie.Keys, error) {
	if keys, ok := derived.Load(text); ok {
		return keys.(*cookie.Keys), nil
	}
	keys, err := cookie.Derive(text)
	if err == nil {
		derived.Store(text, keys)
	}
	return keys, err
}

// RunsHere returns the gates whose processes run on this node. Claims and views may say something
// else.
func (n *testNode) RunsHere() []lot.GateID { return n.Controller.Running() }

// AssumeDead makes this node list a live member as failed, as if the member had refused a
// connection.
func (n *testNode) AssumeDead(name string) {
	if m, ok := n.View.Find(name); ok {
		n.View.MarkFailed(m.Host(), "connection refused")
	}
}

// ReportDeath tells all nodes that a live member is dead.
func (n *testNode) ReportDeath(name string) error {
	m, _ := n.View.Find(name)
	return n.Agent.ReportDeath(member.Death{Name: name, Incarnation: m.Incarnation})
}

// InSerf returns a member as Serf lists it, which may differ from the node's own view.
func (n *testNode) InSerf(name string) node.Member {
	m, _ := n.View.InSerf(name)
	return m
}

// WrapGossip lets w wrap the Serf agent through which the replicator gossips. Call it before Run.
func (n *testNode) WrapGossip(w func(replicate.Gossip) replicate.Gossip) {
	n.Ledger = wrappedGossip{n.Ledger, w}
}

type wrappedGossip struct {
	core.Ledger
	wrap func(replicate.Gossip) replicate.Gossip
}

func (l wrappedGossip) Run(ctx context.Context, agent replicate.Gossip) {
	l.Ledger.Run(ctx, l.wrap(agent))
}

// Traces returns all changes of a plate that this replica knows. It works before the node is ready
// and after it has ended.
func (n *testNode) Traces(p lot.Plate) (all []crdt.Trace) {
	n.Replica.View(func(d *crdt.Document) { all, _ = d.Traces(p) })
	return all
}

// Register returns the current value of the register with the given key, or nil.
func (n *testNode) Register(key string) (value []byte) {
	n.Replica.View(func(d *crdt.Document) {
		if all := d.Siblings(key); len(all) > 0 {
			value = all[0].Value
		}
	})
	return value
}

// EntryDots returns the dots of all entries in this replica's lot, by plate.
func (n *testNode) EntryDots() map[lot.Plate][]crdt.Dot {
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

// DigestAndVersion returns the digest and the version vector that this replica has at the same moment.
func (n *testNode) DigestAndVersion() (crdt.Digest, crdt.Version) {
	return n.Replica.DigestAndVersion()
}

// Version returns the version vector of this replica.
func (n *testNode) Version() crdt.Version { return n.Replica.Version() }

// WithLedgerLocked calls f while this node's ledger is locked.
func (n *testNode) WithLedgerLocked(f func()) {
	n.Replica.Update(func(*crdt.Document) []crdt.Mutation {
		f()
		return nil
	})
}

// ObserveLot calls onFull for each step before or after which the lot is full. Call ObserveLot before Run.
func (n *testNode) ObserveLot(onFull func()) {
	was := false // needs no lock, because the ledger announces one step at a time
	n.Bus.Applied.Attach(func(a event.Applied) {
		is := a.Spaces.Free() == 0
		if was || is {
			onFull()
		}
		was = is
	})
}

// RecordFault announces the start or the end of a fault on this node, so that its history has it.
func (n *testNode) RecordFault(id uint64, what string, over bool) {
	f := news.FaultChanged{Transition: news.Injected, ID: id, What: what, Hinders: true}
	if over {
		f.Transition = news.Healed
	}
	event.On[news.FaultChanged](n.Bus).Emit(f)
}

// TrackUnchecked records an entry without checking the plate, as a faulty program could.
func (n *testNode) TrackUnchecked(p lot.Plate) {
	n.Replica.Update(func(d *crdt.Document) []crdt.Mutation {
		return []crdt.Mutation{d.Enter(time.Now(), p, 1)}
	})
}
