package replica

import (
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

// View calls f with the document. f must not change the document or keep a reference to it.
func (s *Store) View(f func(*crdt.Document)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f(s.doc)
}

// Self returns the name and the incarnation under which this replica makes its changes.
func (s *Store) Self() crdt.Replica { return s.id }

// OwnChanges returns the number of changes that this replica has made.
func (s *Store) OwnChanges() uint64 { return s.ownChanges.Load() }

// Digest returns a hash of everything in this replica.
func (s *Store) Digest() (d crdt.Digest) {
	s.View(func(doc *crdt.Document) { d = doc.Digest() })
	return d
}

// Version returns the set of changes that this replica has.
func (s *Store) Version() (v crdt.Version) {
	s.View(func(doc *crdt.Document) { v = doc.Version() })
	return v
}

// DigestAndVersion returns the digest and the version of this replica at the same moment.
func (s *Store) DigestAndVersion() (d crdt.Digest, v crdt.Version) {
	s.View(func(doc *crdt.Document) {
		d = doc.Digest()
		v = doc.Version()
	})
	return d, v
}

// Covers reports whether this replica has every change in the version theirs. It ignores forged changes,
// which name this replica as their author although it never made them.
func (s *Store) Covers(theirs crdt.Version) (all bool) {
	s.View(func(doc *crdt.Document) { all = doc.Covers(theirs) })
	return all
}

// occupancy returns the numbers of spaces and vehicles. The caller must hold s.mu.
func (s *Store) occupancy() lot.Spaces {
	return lot.Spaces{Total: s.Site().Spaces, Taken: s.doc.Taken()}
}

// Spaces returns the numbers of spaces and vehicles in this replica's lot.
func (s *Store) Spaces() (spaces lot.Spaces) {
	s.View(func(*crdt.Document) { spaces = s.occupancy() })
	return spaces
}

// Gates returns the number of gates that the lot has.
func (s *Store) Gates() int { return s.Site().Gates }

// A Reading is a copy of the lot at one moment. Callers can use it without a lock.
type Reading struct {
	Ledger string // the kind of ledger: "crdt" or "raft"
	Digest crdt.Digest
	Spaces lot.Spaces
	Age    time.Duration // with a replicated log, how long ago this node last heard from the leader
	crdt.Snapshot
}

// Read returns the lot as this replica has it now.
func (s *Store) Read() Reading {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Reading{Ledger: DefaultLedger, Digest: s.doc.Digest(), Spaces: s.occupancy(), Snapshot: s.doc.Snapshot()}
}

// Vehicle returns the vehicle with plate p, and whether it is in the lot.
func (s *Store) Vehicle(p lot.Plate) (v lot.Vehicle, in bool) {
	s.View(func(d *crdt.Document) { v, in = d.Vehicle(p) })
	return v, in
}
