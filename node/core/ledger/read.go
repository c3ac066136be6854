package ledger

import (
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

// View calls f with the document. f must not change the document or keep a reference to it.
func (l *Ledger) View(f func(*crdt.Document)) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	f(l.doc)
}

// Self returns the name and the incarnation under which this replica makes its changes.
func (l *Ledger) Self() crdt.Replica { return l.doc.Self() }

// OwnChanges returns the number of changes that this replica has made.
func (l *Ledger) OwnChanges() uint64 { return l.ownChanges.Load() }

// Digest returns a hash of everything in this replica.
func (l *Ledger) Digest() (d crdt.Digest) {
	l.View(func(doc *crdt.Document) { d = doc.Digest() })
	return d
}

// Version returns the set of changes that this replica has.
func (l *Ledger) Version() (v crdt.Version) {
	l.View(func(doc *crdt.Document) { v = doc.Version() })
	return v
}

// DigestAndVersion returns the digest and the version of this replica at the same moment.
func (l *Ledger) DigestAndVersion() (d crdt.Digest, v crdt.Version) {
	l.View(func(doc *crdt.Document) { d, v = doc.Digest(), doc.Version() })
	return d, v
}

// Covers reports whether this replica has every change in the version theirs. It ignores forged changes,
// which name this replica as their author although it never made them.
func (l *Ledger) Covers(theirs crdt.Version) (all bool) {
	l.View(func(doc *crdt.Document) { all = doc.Covers(theirs) })
	return all
}

// occupancy returns the numbers of spaces and vehicles. The caller must hold l.mu.
func (l *Ledger) occupancy() lot.Spaces {
	return lot.Spaces{Total: l.Site().Spaces, Taken: l.doc.Taken()}
}

// Spaces returns the numbers of spaces and vehicles in this replica's lot.
func (l *Ledger) Spaces() (s lot.Spaces) {
	l.View(func(*crdt.Document) { s = l.occupancy() })
	return s
}

// Gates returns the number of gates that the lot has.
func (l *Ledger) Gates() int { return l.Site().Gates }

// A Reading is a copy of the lot at one moment. Callers can use it without a lock.
type Reading struct {
	Ledger string // the kind of ledger: "crdt" or "raft"
	Digest crdt.Digest
	Spaces lot.Spaces
	Age    time.Duration // with a replicated log, how long ago this node last heard from the leader
	crdt.Snapshot
}

// Read returns the lot as this replica has it now.
func (l *Ledger) Read() Reading {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return Reading{Ledger: Name, Digest: l.doc.Digest(), Spaces: l.occupancy(), Snapshot: l.doc.Snapshot()}
}

// Vehicle returns the vehicle with plate p, and whether it is in the lot.
func (l *Ledger) Vehicle(p lot.Plate) (v lot.Vehicle, in bool) {
	l.View(func(d *crdt.Document) { v, in = d.Vehicle(p) })
	return v, in
}
