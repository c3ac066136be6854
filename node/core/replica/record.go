package replica

import (
	"context"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// DefaultLedger names the ledger that records with Store.Record in flags, histories and messages.
const DefaultLedger = "crdt"

// ackTimeout limits how long a request waits for other nodes to confirm that they have its changes.
const ackTimeout = 2 * time.Second

// A Pusher sends the changes that this node makes to the other nodes. replicate.pusher implements it.
type Pusher interface {
	// Push gets all changes in the order in which they were made, under the lock of the Store. It must not block. If
	// acks is above 0, a call of Confirm with the same changes follows.
	Push(ms []crdt.Mutation, acks int)
	// Confirm sends the changes, and blocks until the given number of nodes has confirmed them or ctx ends. It returns
	// how many nodes have confirmed.
	Confirm(ctx context.Context, ms []crdt.Mutation, nodes int) (confirmed int)
}

// Connect makes s hand its changes to p. Call it before Record. It is no method, because programs can reach those.
func Connect(s *Store, p Pusher) { s.pusher = p }

// Record implements lot.Ledger by the rules of the ledger "crdt": this replica decides alone, and waits for other nodes
// only if the request asks for acks. A full lot refuses vehicles at its gates, but not entries that a user reports,
// because those have already happened.
func (s *Store) Record(ctx context.Context, r lot.Request) (receipt lot.Receipt, err error) {
	if err := CheckRequest(r); err != nil {
		return receipt, err
	}
	ms, receipt, err := s.record(r)
	if err == nil {
		err = s.AwaitAcks(ctx, ms, r.Acks)
	}
	return receipt, err
}

// record is the part of Record that holds the lock.
func (s *Store) record(r lot.Request) (ms []crdt.Mutation, receipt lot.Receipt, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	var refused int
	if r.Gate == 0 {
		refused, err = s.checkMovements(r.Movements, now)
	} else {
		refused, err = s.checkAdmissions(r.Movements, now)
	}
	if err != nil {
		s.announceRefusal(r, err)
		return nil, lot.Receipt{Refused: refused, Spaces: s.occupancy()}, err
	}
	e := event.Applied{Way: s.wayOf(r)}
	ms = s.makeChanges(r, now)
	s.announceAll(ms, e)
	s.push(ms, r.Acks)
	return ms, s.receipt(r, ms, e.Way), nil
}

// Update calls f, which may change the document, and returns these changes. Update does not check the changes. It
// announces them on the event bus, and sends them to the other nodes.
func (s *Store) Update(f func(*crdt.Document) []crdt.Mutation) []crdt.Mutation {
	s.mu.Lock()
	defer s.mu.Unlock()
	ms := f(s.doc)
	s.announceAll(ms, event.Applied{Way: event.Own})
	s.push(ms, 0)
	return ms
}

// push hands new changes to the Pusher. acks is the number of nodes that must confirm them. The caller must hold s.mu.
func (s *Store) push(ms []crdt.Mutation, acks int) {
	if len(ms) == 0 {
		return
	}
	if last := ms[len(ms)-1].Dot; last.Replica == s.id {
		s.ownChanges.Store(last.Seq)
	}
	if s.pusher != nil {
		s.pusher.Push(ms, acks)
	}
}

// Confirm blocks until enough other nodes have confirmed that they have the changes in r.Delta. If too few
// confirm in time, the error has the code Unknown, because this replica keeps the changes and the other
// nodes may still get them.
func (s *Store) Confirm(ctx context.Context, r lot.Receipt, nodes int) error {
	if nodes == 0 {
		return nil
	}
	ms, err := crdt.Decode(r.Delta)
	if !crdt.Joinable(err) {
		return err
	}
	return s.AwaitAcks(ctx, ms, nodes)
}

// AwaitAcks blocks until the given number of other nodes has confirmed the changes. If too few confirm in time, the
// error has the code Unknown.
func (s *Store) AwaitAcks(ctx context.Context, ms []crdt.Mutation, nodes int) error {
	if nodes == 0 || len(ms) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	if have := s.pusher.Confirm(ctx, ms, nodes); have < nodes {
		return lot.Refuse(lot.Unknown,
			"unknown: it is recorded on %s, but only %d of %d other nodes have confirmed it (ack %[3]d); read shows the lot",
			s.self.Node, have, nodes)
	}
	return nil
}
