package ledger

import (
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/node/event"
)

// maxStep is the maximum number of changes that the ledger announces together, as one step. Between two steps, Merge
// releases the lock, so that readers do not wait long.
const maxStep = 1024

// A Delivery says how mutations have reached this node.
type Delivery struct {
	Way   event.Way
	From  string    // the node that sent them; for gossip, the node that made them
	Asked time.Time // when this node began to pull them; zero if it did not ask for them
	Bytes int       // the size of the encoded mutations
}

// Merge merges mutations that another node has sent. If some mutations are forged, Merge returns an error but
// still merges the rest, so that one forgery cannot keep two replicas from converging.
func (l *Ledger) Merge(ms []crdt.Mutation, d Delivery) (forged error) {
	if len(ms) == 0 {
		return nil
	}
	merged := event.Merged{Way: d.Way, From: d.From, Bytes: d.Bytes, Changes: ms}
	for part := range slices.Chunk(ms, maxStep) {
		if err := l.merge(part, d, &merged); err != nil {
			forged = err
		}
	}
	l.bus.Merged.Emit(merged)
	return forged
}

func (l *Ledger) merge(ms []crdt.Mutation, d Delivery, merged *event.Merged) (forged error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range ms {
		if err := l.doc.Check(&ms[i]); err != nil {
			forged = err
			merged.Forged++
			continue
		}
		outcome := l.doc.Join(ms[i])
		if outcome == crdt.Known {
			merged.Known++
			continue
		}
		merged.New++
		l.addChange(&ms[i], outcome)
	}
	if len(l.changes) > 0 {
		l.announceStep(event.Applied{Way: d.Way, From: d.From, Asked: d.Asked, Mutations: ms})
	}
	return forged
}

// MergeState merges a whole state from another node. If parts of the state are forged, MergeState returns an
// error but still merges the rest.
func (l *Ledger) MergeState(state *crdt.State, d Delivery) (forged error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	merged := event.Merged{Way: event.State, Bytes: d.Bytes}
	if d.Way != event.Log { // a Raft snapshot may have this node's own changes, which CheckState would call forged
		if forged = l.doc.CheckState(state); forged != nil {
			merged.Forged = 1
		}
	}
	before := l.doc.Digest()
	m := l.doc.JoinState(state)
	if m.Changed() {
		merged.New = 1
	} else {
		merged.Known = 1
	}
	if l.doc.Digest() != before { // unlike m.Changed, also true if all new changes were superseded already
		l.announceStep(event.Applied{
			Way: event.State, From: d.From, Asked: d.Asked, Whole: true, Added: m.Added, Removed: m.Removed, Seen: l.allChanges,
		})
	}
	l.bus.Merged.Emit(merged)
	return forged
}

// allChanges yields all changes that this replica has. The caller must hold l.mu.
func (l *Ledger) allChanges(yield func(lot.Host, spans.Span) bool) {
	for replica, set := range l.doc.Version().Seen() {
		for _, span := range set {
			if !yield(replica.Host(), span) {
				return
			}
		}
	}
}
