package replica

import (
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/node/event"
)

// maxStep is the maximum number of changes in one Applied event. Merge releases the lock after each such batch, so that
// a large delta doesn't stall readers.
const maxStep = 1024

// A Delivery describes how mutations reached this node. It is passed on in the events that merging emits.
type Delivery struct {
	Via   event.Mechanism
	From  string    // the sender or, for gossip, the author
	Asked time.Time // when the pull started; zero if the mutations weren't pulled
	Bytes int       // encoded size
}

// Merge merges a delta from another node. Duplicates and reordering are harmless. Forged mutations are skipped and
// reported in the error, but the rest are still merged, so that one forgery can't prevent convergence.
func (s *Store) Merge(ms []crdt.Mutation, d Delivery) (forged error) {
	if len(ms) == 0 {
		return nil
	}
	merged := event.Merged{Via: d.Via, From: d.From, Bytes: d.Bytes, Changes: ms}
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
		s.announceStep(event.Applied{Via: d.Via, From: d.From, Asked: d.Asked, Mutations: ms})
	}
	return forged
}

// MergeState atomically merges a full state from another node. Like [Store.Merge], it reports forgeries but merges the
// rest.
func (s *Store) MergeState(state *crdt.State, d Delivery) (forged error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	merged := event.Merged{Via: event.State, Bytes: d.Bytes}
	if d.Via != event.Log { // a Raft snapshot can hold our own changes before we apply them, which would look forged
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
	if s.doc.Digest() != before { // m.Changed misses new mutations that were already superseded
		s.announceStep(event.Applied{
			Via:         event.State,
			From:        d.From,
			Asked:       d.Asked,
			IsFullState: true,
			Added:       m.Added,
			Removed:     m.Removed,
			Seen:        s.seenDots,
		})
	}
	s.bus.Merged.Emit(merged)
	return forged
}

// seenDots iterates over the causal context. The caller must hold s.mu.
func (s *Store) seenDots(yield func(lot.Host, spans.Span) bool) {
	for replica, set := range s.doc.Version().Seen() {
		for _, span := range set {
			if !yield(replica.Host(), span) {
				return
			}
		}
	}
}
