package replica

import (
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

// View calls f with the document under the read lock. f must not modify or retain the document.
func (s *Store) View(f func(*crdt.Document)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f(s.doc)
}

// Self returns this process's replica ID, which appears in the dots of its mutations.
func (s *Store) Self() crdt.Replica { return s.id }

// OwnChanges returns the sequence number of this replica's latest mutation, without locking. Mutations made by
// [Store.Apply] don't count.
func (s *Store) OwnChanges() uint64 { return s.ownChanges.Load() }

// Digest returns a hash of the whole replica. Replicas that have converged have equal digests.
func (s *Store) Digest() (d crdt.Digest) {
	s.View(func(doc *crdt.Document) { d = doc.Digest() })
	return d
}

// Version returns a copy of the replica's causal context: the set of dots that it has seen.
func (s *Store) Version() (v crdt.Version) {
	s.View(func(doc *crdt.Document) { v = doc.Version() })
	return v
}

// DigestAndVersion reads the digest and the version atomically.
func (s *Store) DigestAndVersion() (d crdt.Digest, v crdt.Version) {
	s.View(func(doc *crdt.Document) {
		d = doc.Digest()
		v = doc.Version()
	})
	return d, v
}

// Covers reports whether this replica has seen every dot in theirs. It ignores forged dots, which bear this replica's
// ID but were never issued by it.
func (s *Store) Covers(theirs crdt.Version) (all bool) {
	s.View(func(doc *crdt.Document) { all = doc.Covers(theirs) })
	return all
}

// occupancy is Spaces for callers that already hold s.mu.
func (s *Store) occupancy() lot.Spaces {
	return lot.Spaces{Total: s.Layout().Spaces, Taken: s.doc.Taken()}
}

// Spaces returns the lot's capacity and occupancy.
func (s *Store) Spaces() (spaces lot.Spaces) {
	s.View(func(*crdt.Document) { spaces = s.occupancy() })
	return spaces
}

// Gates returns the lot's number of gates, or 0 if it has no settings yet.
func (s *Store) Gates() int { return s.Layout().Gates }

// A Reading is a snapshot of the lot. It remains valid as the replica changes.
type Reading struct {
	Ledger string // "crdt" or "raft"
	Digest crdt.Digest
	Spaces lot.Spaces
	Age    time.Duration // under Raft, time since this node last heard from the leader
	crdt.Snapshot
}

// Read takes a consistent snapshot of the replica.
func (s *Store) Read() Reading {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Reading{Ledger: DefaultLedger, Digest: s.doc.Digest(), Spaces: s.occupancy(), Snapshot: s.doc.Snapshot()}
}

// Vehicle looks up a plate and reports whether the vehicle is in the lot.
func (s *Store) Vehicle(p lot.Plate) (v lot.Vehicle, in bool) {
	s.View(func(d *crdt.Document) { v, in = d.Vehicle(p) })
	return v, in
}
