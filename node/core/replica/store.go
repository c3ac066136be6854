// Package replica holds a node's copy of the lot: a [crdt.Document] behind a lock. Vehicles, settings, gate claims and
// gate counters all live in that one document, so a single digest covers them.
//
// There are three main ways to change it. Each emits its changes on the event bus before releasing the lock.
//
//   - [Store.Record] executes a local request for the CRDT ledger.
//   - [Store.Merge] and [Store.MergeState] merge in what other nodes have recorded.
//   - [Store.Apply] executes a committed request for the Raft ledger.
//
// The package starts no goroutines and does no I/O. Moving mutations between nodes is left to package replicate. Start
// with store.go, then read record.go and merge.go.
package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
	"parking/node/wait"
)

// A Store holds this node's replica of the lot. Its methods are safe for concurrent use.
type Store struct {
	self    lot.Host
	id      crdt.Replica     // crdt.ReplicaOf(self)
	logSize int              // capacity of doc's mutation log
	now     func() time.Time // the node's wall clock, core.Config.Now
	bus     *event.Bus
	pusher  Pusher // set by Connect, before the first Record

	// mu guards the fields below. Changes are emitted on the bus while it is held, in the order in which doc applied
	// them, and pushed only afterwards. The journal, a bus listener, therefore sees a change before any peer can.
	mu         sync.RWMutex
	doc        *crdt.Document
	overbooked int            // vehicles over capacity as of the last Applied event
	changes    []lot.Change   // pending for the next Applied event; empty whenever mu is unlocked
	superseded []lot.ChangeID // backing array for the Supersedes slices in changes

	displaced map[lot.GateID]lot.Claim // see RestoreClaims

	// These fields mirror parts of doc for readers that must not wait for mu. They are updated before mu is released.
	layout     atomic.Pointer[lot.Layout] // settings and gate claims
	ownChanges atomic.Uint64              // see OwnChanges
	stamp      atomic.Uint64              // highest timestamp seen; never decreases, even across Rebuild
	changed    wait.Signal                // signalled with every Applied event
}

// New returns an empty replica. It logs up to logSize recent mutations, so that peers that are only slightly behind can
// pull a delta instead of the full state.
func New(self lot.Host, logSize int, now func() time.Time, bus *event.Bus) *Store {
	s := &Store{self: self, id: crdt.ReplicaOf(self), logSize: logSize, now: now, bus: bus}
	s.doc = crdt.New(s.id, logSize)
	s.displaced = make(map[lot.GateID]lot.Claim)
	s.layout.Store(&lot.Layout{})
	return s
}

// WaitUntil blocks until hasArrived returns true, calling it under the read lock after every change. It returns false
// if ctx is done first.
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

// Clock reads the hybrid logical clock without advancing it. The result is the later of the wall time and the highest
// timestamp seen.
func (s *Store) Clock() uint64 {
	return max(s.stamp.Load(), uint64(max(0, s.now().UnixMilli()))<<16)
}
