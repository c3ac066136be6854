package replica

import (
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// Apply carries out a request by the rules of the ledger "raft". Every replica applies the requests of the replicated log
// in the same order, so all of them make the same changes, and none pushes them. by is the process that added the
// request to the log, and at is the time on the clock of that process.
func (s *Store) Apply(by lot.Host, at time.Time, r lot.Request) (receipt lot.Receipt, err error) {
	e := event.Applied{Way: event.Log, From: by.Node}
	if by == s.self {
		e = event.Applied{Way: s.wayOf(r)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if refused, err := s.checkLogged(r, at); err != nil {
		if by == s.self { // the other replicas refuse the request too, but only one announces that
			s.announceRefusal(r, err)
		}
		return lot.Receipt{Refused: refused, Spaces: s.occupancy()}, err
	}
	if s.doc.Author().Host() != by { // mostly false within a batch, and cheaper than ReplicaOf
		s.doc.SetAuthor(crdt.ReplicaOf(by))
	}
	ms := s.makeChanges(r, at)
	s.announceAll(ms, e)
	return s.receipt(r, ms, e.Way), nil
}

// checkLogged has the two rules that only a replicated log can keep. The lot never exceeds its spaces, even for an entry
// that a user only reports. And the epoch of a claim is a fencing token: a gate admits nothing after another node has
// claimed it, even if its own node was frozen and does not know that claim yet. The caller must hold s.mu.
func (s *Store) checkLogged(r lot.Request, at time.Time) (refused int, err error) {
	if r.Gate != 0 && lot.HighestEpoch(claims(s.doc, r.Gate)) != r.Epoch {
		return 0, lot.Refuse(lot.Unreachable, "gate %d has moved to another node; try again in a moment", r.Gate)
	}
	return s.checkAdmissions(r.Movements, at)
}

// Rebuild gives this replica an empty document, and calls fill, which may change the document in any way. A node needs
// this when it reads the lot from its disk, and when its Raft group has ended.
func (s *Store) Rebuild(fill func(*crdt.Document)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.doc = crdt.New(s.id, s.logSize)
	fill(s.doc)
	s.announceStep(event.Applied{Way: event.State, Whole: true, Emptied: true, Seen: s.seenDots})
}
