// Package replica keeps this node's copy of the lot: a crdt.Document behind a lock. One document holds the vehicles, the
// settings, the gate claims and the gates' counters, so that one digest covers all of them.
//
// Each change comes in by one of three methods, and is announced on the bus before the lock is released:
//
//   - [Store.Record] carries out a request by the rules of the ledger "crdt",
//   - [Store.Apply] carries out a request by the rules of the ledger "raft",
//   - [Store.Merge] merges what another node has recorded.
//
// The package has no goroutine and uses no network: package replicate brings changes from node to node.
package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/wait"
	"parking/node/event"
)

// A Store holds this node's replica of the lot. Its methods are safe for concurrent use.
type Store struct {
	self    lot.Host
	id      crdt.Replica     // crdt.ReplicaOf(self)
	logSize int              // the number of recent changes that doc keeps
	now     func() time.Time // the node's wall clock: core.Config.Now
	bus     *event.Bus
	pusher  Pusher // nil until Connect; does not change after the first Record

	// mu orders the changes of this replica: the bus announces them in the order in which doc has joined them, and pusher
	// gets a change only after the bus. So the journal, which listens on the bus, has a change before any other node.
	mu         sync.RWMutex
	doc        *crdt.Document
	overbooked int            // the vehicles without a space after the latest step
	changes    []lot.Change   // the current step. Invariant: empty while mu is free
	superseded []lot.ChangeID // the memory of the Supersedes slices in changes

	displaced map[lot.GateID]lot.Claim // see RestoreClaims; guarded by mu

	// These fields copy parts of doc for readers that must not wait for mu. Invariant: while mu is free, they agree with doc.
	site       atomic.Pointer[lot.Site] // the settings and the gate claims
	ownChanges atomic.Uint64            // the sequence number of the latest change that pusher got from id
	stamp      atomic.Uint64            // the highest stamp so far; it never falls, not even in Rebuild
	changed    wait.Signal              // sent after each step
}

// New returns an empty replica. It keeps up to logSize recent changes, so that nodes which are slightly
// behind can pull just the changes that they lack.
func New(self lot.Host, logSize int, now func() time.Time, bus *event.Bus) *Store {
	s := &Store{self: self, id: crdt.ReplicaOf(self), logSize: logSize, now: now, bus: bus}
	s.doc = crdt.New(s.id, logSize)
	s.displaced = make(map[lot.GateID]lot.Claim)
	s.site.Store(&lot.Site{})
	return s
}

// WaitUntil blocks until hasArrived returns true for the document. It returns false if ctx ends first.
func (s *Store) WaitUntil(ctx context.Context, hasArrived func(*crdt.Document) bool) (ok bool) {
	for {
		changed := s.changed.Next()
		s.View(func(d *crdt.Document) { ok = hasArrived(d) })
		if ok {
			return true
		}
		if !wait.Until(ctx, changed) {
			return false
		}
	}
}

// Clock returns a reading of the hybrid logical clock: the latest stamp, or the wall time if that is later.
func (s *Store) Clock() uint64 {
	return max(s.stamp.Load(), uint64(max(0, s.now().UnixMilli()))<<16)
}
