package replica

import (
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/node/event"
)

// maxStep is the maximum number of changes that a Store announces together, as one step. Between two steps, Merge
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
func (s *Store) Merge(ms []crdt.Mutation, d Delivery) (forged error) {
	if len(ms) == 0 {
		return nil
	}
	merged := event.Merged{Way: d.Way, From: d.From, Bytes: d.Bytes, Changes: ms}
	for part := range slices.Chunk(ms, maxStep) {
		if err := s.merge(part, d, &merged); err != nil {
			forged = err
		}
	}
	s.bus.Merged.Emit(merged)
	return forged
}

func (s *Store) merge(ms []crdt.Mutation, d Delivery, merged *event.Merged) (forged error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range ms {
		if err := s.doc.Check(&ms[i]); err != nil {
			forged = err
			merged.Forged++
			continue
		}
		outcome := s.doc.Join(ms[i])
		if outcome == crdt.Known {
			merged.Known++
			continue
		}
		merged.New++
		s.addChange(&ms[i], outcome)
	}
	if len(s.changes) > 0 {
		s.announceStep(event.Applied{Way: d.Way, From: d.From, Asked: d.Asked, Mutations: ms})
	}
	return forged
}

// MergeState merges a whole state from another node. If parts of the state are forged, MergeState returns an
// error but still merges the rest.
func (s *Store) MergeState(state *crdt.State, d Delivery) (forged error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	merged := event.Merged{Way: event.State, Bytes: d.Bytes}
	if d.Way != event.Log { // a Raft snapshot may have this node's own changes, which CheckState would call forged
		forged = s.doc.CheckState(state)
		if forged != nil {
			merged.Forged = 1
		}
	}
	before := s.doc.Digest()
	m := s.doc.JoinState(state)
	if m.Changed() {
		merged.New = 1
	} else {
		merged.Known = 1
	}
	if s.doc.Digest() != before { // unlike m.Changed, also true if all new changes were superseded already
		s.announceStep(event.Applied{
			Way:     event.State,
			From:    d.From,
			Asked:   d.Asked,
			Whole:   true,
			Added:   m.Added,
			Removed: m.Removed,
			Seen:    s.seenDots,
		})
	}
	s.bus.Merged.Emit(merged)
	return forged
}

// seenDots yields all changes that this replica has. The caller must hold s.mu.
func (s *Store) seenDots(yield func(lot.Host, spans.Span) bool) {
	for replica, set := range s.doc.Version().Seen() {
		for _, span := range set {
			if !yield(replica.Host(), span) {
				return
			}
		}
	}
}
