package replica

import (
	"cmp"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// MaxAcks is the most acknowledgements that a write can ask for.
const MaxAcks = 31

// CheckAcks returns a user-facing error unless n is between 0 and [MaxAcks].
func CheckAcks(n int) error {
	if n < 0 || n > MaxAcks {
		return lot.Refuse(lot.Range, "ack %d: a write waits for 0 to %d other nodes", n, MaxAcks)
	}
	return nil
}

// CheckRequest validates the plates and the acknowledgement count in r. It doesn't consult the lot.
func CheckRequest(r lot.Request) error {
	for _, m := range r.Movements {
		if err := lot.CheckPlate(m.Plate); err != nil {
			return err
		}
	}
	return CheckAcks(r.Acks)
}

// checkMovements checks that moves can be applied in order, ignoring the lot's capacity. It returns the length of the
// valid prefix and the reason for refusing the next movement, if any. The caller must hold s.mu.
func (s *Store) checkMovements(moves []lot.Movement, now time.Time) (valid int, err error) {
	var moved map[lot.Plate]bool // whether each plate is inside after the movements so far
	if len(moves) > 1 {
		moved = make(map[lot.Plate]bool, len(moves))
	}
	gates := s.Gates()
	for i, m := range moves {
		if m.Gate != 0 || !m.Out {
			if err := lot.CheckGate(m.Gate, gates); err != nil {
				return i, err
			}
		}
		in, hasMoved := moved[m.Plate]
		if !hasMoved {
			in = s.doc.In(m.Plate)
		}
		switch {
		case in && !m.Out:
			v, ok := s.doc.Vehicle(m.Plate)
			if !ok { // it entered earlier in this request
				v = lot.Vehicle{Plate: m.Plate, Entry: lot.Entry{Gate: m.Gate, Node: s.self.Node, Since: now}}
			}
			return i, lot.AlreadyIn(v, now)
		case !in && m.Out:
			return i, lot.NotInLot(m.Plate)
		}
		if moved != nil {
			moved[m.Plate] = !m.Out
		}
	}
	return len(moves), nil
}

// checkAdmissions is like checkMovements but also requires a free space for each entry.
func (s *Store) checkAdmissions(moves []lot.Movement, now time.Time) (valid int, err error) {
	valid, err = s.checkMovements(moves, now)
	spaces := s.occupancy()
	for i, m := range moves[:valid] {
		if m.Out {
			spaces.Taken--
			continue
		}
		if full := spaces.CheckAdmit(); full != nil {
			return i, full
		}
		spaces.Taken++
	}
	return valid, err
}

// makeChanges applies a validated request to the document and returns the resulting mutations. The caller must hold
// s.mu and pass them to announceAll.
func (s *Store) makeChanges(r lot.Request, now time.Time) []crdt.Mutation {
	ms := make([]crdt.Mutation, 0, len(r.Movements))
	for _, m := range r.Movements {
		if m.Out {
			ms = append(ms, s.doc.Exit(now, m.Plate, m.Gate))
		} else {
			ms = append(ms, s.doc.Enter(now, m.Plate, m.Gate))
		}
		if r.Gate != 0 {
			ms = append(ms, countPassage(s.doc, now, r.Gate, m.Out))
		}
	}
	for _, v := range r.Settings {
		if key := settingKey(v.Name); !v.Initial || setting(s.doc, key) == 0 {
			ms = append(ms, setSetting(s.doc, now, key, v.Value, v.Initial))
		}
	}
	// Skip any claim that doesn't raise the gate's epoch. The gates.Controller will see the existing claim when it
	// replans.
	for _, c := range r.Claims {
		if current := claims(s.doc, c.Gate); lot.HighestEpoch(current) < c.Epoch {
			s.rememberDisplaced(c.Gate, current)
			ms = append(ms, setClaim(s.doc, now, c.Gate, c.Claim))
		}
	}
	return ms
}

// mechanismOf distinguishes requests from this node's user (Own) from those made on behalf of another node (Served).
func (s *Store) mechanismOf(r lot.Request) event.Mechanism {
	if r.For != "" && r.For != s.self.Node {
		return event.Served
	}
	return event.Own
}

// receipt builds the receipt for r. It includes the encoded mutations only if r came from another node or through a
// local gate. The caller must hold s.mu.
func (s *Store) receipt(r lot.Request, ms []crdt.Mutation, via event.Mechanism) lot.Receipt {
	receipt := Receipt(ms)
	receipt.Spaces = s.occupancy()
	ownPassage := via == event.Own && r.Gate != 0
	if via == event.Served || ownPassage {
		receipt.Delta = crdt.Encode(ms)
	}
	return receipt
}

// Receipt returns a receipt with just the author and sequence range of ms, which must be consecutive mutations from one
// replica.
func Receipt(ms []crdt.Mutation) (r lot.Receipt) {
	if len(ms) > 0 {
		r.Host = ms[0].Dot.Replica.Host()
		r.First, r.Last = ms[0].Dot.Seq, ms[len(ms)-1].Dot.Seq
	}
	return r
}

// announceRefusal emits a Refusal event if r has exactly one movement. With several, the cause may be an earlier
// movement in the same request rather than the state of the lot. The caller must hold s.mu.
func (s *Store) announceRefusal(r lot.Request, err error) {
	if len(r.Movements) != 1 {
		return
	}
	m := r.Movements[0]
	s.bus.Refusal.Emit(event.Refusal{
		Command: CommandName(r, m),
		For:     cmp.Or(r.For, s.self.Node),
		Plate:   m.Plate,
		Gate:    m.Gate,
		Code:    lot.CodeOf(err),
		Spaces:  s.occupancy(),
	})
}

// CommandName returns the prompt command that corresponds to r, such as "set" or "gate enter". m is the movement in
// question, and is ignored if r has settings.
func CommandName(r lot.Request, m lot.Movement) string {
	switch {
	case len(r.Settings) > 0:
		return "set"
	case r.Gate == 0 && m.Out:
		return "track_exit"
	case r.Gate == 0:
		return "track_entry"
	case m.Out:
		return "gate exit"
	}
	return "gate enter"
}
