package ledger

import (
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// Apply carries out a request that a process has added to a replicated log. Every replica applies the same requests in
// the same order, so all of them make the same changes. by is the process that added the request, and at is the time on
// the clock of that process.
//
// Unlike Record, Apply never lets the lot exceed its spaces. It refuses vehicles at a gate that another node has
// claimed since the request was made: the process that made the request may have been frozen, and not know the claim
// yet.
func (l *Ledger) Apply(by lot.Host, at time.Time, r lot.Request) (receipt lot.Receipt, err error) {
	e := event.Applied{Way: event.Log, From: by.Node}
	if by == l.self {
		e = event.Applied{Way: l.wayOf(r)}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.doc.SetAuthor(crdt.ReplicaOf(by))
	_, receipt, err = l.makeChanges(r, at, e, true)
	return receipt, err
}

// Rebuild gives this replica an empty document, and calls fill, which may change the document in any way. A node needs
// this when it reads the lot from its disk, and when its Raft group has ended.
func (l *Ledger) Rebuild(fill func(*crdt.Document)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.doc = crdt.New(crdt.ReplicaOf(l.self), l.logSize)
	fill(l.doc)
	l.announceStep(event.Applied{Way: event.State, Whole: true, Emptied: true, Seen: l.allChanges})
}
