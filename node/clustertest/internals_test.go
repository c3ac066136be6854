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
	"parking/node/member"
)

var derived sync.Map // maps each cookie to its *cookie.Keys

// deriveKeys is [cookie.Derive] with a cache, because derivation is slow and many test nodes share a cookie.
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

// RunsHere returns the gates that are actually running on n, whether or not n owns them.
func (n *testNode) RunsHere() []lot.GateID { return n.Controller.Running() }

// AssumeDead makes n mark the named member as failed, as if that member had refused a connection.
func (n *testNode) AssumeDead(name string) {
	if m, ok := n.View.Find(name); ok {
		n.View.MarkFailed(m.Host(), "connection refused")
	}
}

// ReportDeath gossips that the named member is dead, whether or not it is.
func (n *testNode) ReportDeath(name string) error {
	m, _ := n.View.Find(name)
	return n.Agent.ReportDeath(member.Death{Name: name, Incarnation: m.Incarnation})
}

// InSerf returns a member as Serf lists it, which may differ from the node's own view.
func (n *testNode) InSerf(name string) node.Member {
	m, _ := n.View.InSerf(name)
	return m
}

// WrapGossip passes the gossip layer through w before n's ledger uses it. Call it from lab.beforeRun.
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

// Traces returns the entries and exits of p that n's replica knows of. It works even before n is ready or after it has
// exited.
func (n *testNode) Traces(p lot.Plate) (all []crdt.Trace) {
	n.Replica.View(func(d *crdt.Document) { all, _ = d.Traces(p) })
	return all
}

// Register returns the winning value of a CRDT register, or nil if it is unset.
func (n *testNode) Register(key string) (value []byte) {
	n.Replica.View(func(d *crdt.Document) {
		if all := d.Siblings(key); len(all) > 0 {
			value = all[0].Value
		}
	})
	return value
}

// EntryDots returns the dots of the live entries in n's replica, by plate.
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

// DigestAndVersion reads the replica's digest and version vector atomically.
func (n *testNode) DigestAndVersion() (crdt.Digest, crdt.Version) {
	return n.Replica.DigestAndVersion()
}

func (n *testNode) Version() crdt.Version { return n.Replica.Version() }

func (n *testNode) WithLedgerLocked(f func()) {
	n.Replica.Update(func(*crdt.Document) []crdt.Mutation {
		f()
		return nil
	})
}

// ObserveLot calls onFull whenever the lot is full just before or just after an update. Call it from lab.beforeRun.
func (n *testNode) ObserveLot(onFull func()) {
	was := false // no lock needed: updates are emitted one at a time
	n.Bus.Applied.Attach(func(a event.Applied) {
		is := a.Spaces.Free() == 0
		if was || is {
			onFull()
		}
		was = is
	})
}

// RecordFault writes the start or end of a fault into n's history, without injecting anything.
func (n *testNode) RecordFault(id uint64, what string, over bool) {
	f := news.FaultChanged{Transition: news.Injected, ID: id, What: what, Hinders: true}
	if over {
		f.Transition = news.Healed
	}
	event.On[news.FaultChanged](n.Bus).Emit(f)
}

// TrackUnchecked records an entry without validating the plate, as a buggy node might.
func (n *testNode) TrackUnchecked(p lot.Plate) {
	n.Replica.Update(func(d *crdt.Document) []crdt.Mutation {
		return []crdt.Mutation{d.Enter(time.Now(), p, 1)}
	})
}
