package replica

import (
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/phrase"
	"parking/node/event"
)

// Apply executes a committed request from the Raft log. by is the process that proposed it and at is the time on that
// process's clock. Every replica applies the same requests in the same order and derives identical mutations, so
// nothing is pushed.
func (s *Store) Apply(by lot.Host, at time.Time, r lot.Request) (receipt lot.Receipt, err error) {
	e := event.Applied{Via: event.Log, From: by.Node}
	if by == s.self {
		e = event.Applied{Via: s.mechanismOf(r)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if refused, err := s.checkLogged(r, at); err != nil {
		if by == s.self { // every replica refuses the request, but only the proposer reports it
			s.announceRefusal(r, err)
		}
		return lot.Receipt{Refused: refused, Spaces: s.occupancy()}, err
	}
	if s.doc.Author().Host() != by { // the author rarely changes within a batch, and ReplicaOf costs more than this check
		s.doc.SetAuthor(crdt.ReplicaOf(by))
	}
	ms := s.makeChanges(r, at)
	s.announceAll(ms, e)
	return s.receipt(r, ms, e.Via), nil
}

// checkLogged enforces the two rules that require consensus. First, a claim's epoch is a fencing token: once another
// node has claimed a gate, the old owner's requests are refused, even if it was frozen and hasn't seen the new claim.
// Second, the lot never exceeds its capacity, even for entries reported after the fact. The caller must hold s.mu.
func (s *Store) checkLogged(r lot.Request, at time.Time) (refused int, err error) {
	if r.Gate != 0 && lot.HighestEpoch(claims(s.doc, r.Gate)) != r.Epoch {
		return 0, lot.Refuse(lot.Unreachable, "gate %d has moved to another node; "+phrase.TryAgain, r.Gate)
	}
	return s.checkAdmissions(r.Movements, at)
}

// Rebuild replaces the document with an empty one and lets fill populate it. It is used to restore the lot from disk,
// and to discard it when the node abandons its Raft group.
func (s *Store) Rebuild(fill func(*crdt.Document)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	discarded := s.doc.Taken()
	s.doc = crdt.New(s.id, s.logSize)
	fill(s.doc)
	s.announceStep(event.Applied{Via: event.State, IsFullState: true, Emptied: true, Removed: discarded, Seen: s.seenDots})
}
