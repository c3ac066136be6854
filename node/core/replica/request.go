package replica

import (
	"cmp"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// MaxAcks is the maximum number of other nodes whose confirmation a request can wait for.
const MaxAcks = 31

// CheckAcks refuses a request that waits for fewer than 0 or more than MaxAcks other nodes.
func CheckAcks(n int) error {
	if n < 0 || n > MaxAcks {
		return lot.Refuse(lot.Range, "ack %d: a write waits for 0 to %d other nodes", n, MaxAcks)
	}
	return nil
}

// CheckRequest refuses a request with an invalid plate or number of acks.
func CheckRequest(r lot.Request) error {
	for _, m := range r.Movements {
		if err := lot.CheckPlate(m.Plate); err != nil {
			return err
		}
	}
	return CheckAcks(r.Acks)
}

// checkMovements checks whether the movements can happen one after the other, however full the lot is. It returns the
// number of possible movements, and why the next one is impossible. The caller must hold s.mu.
func (s *Store) checkMovements(moves []lot.Movement, now time.Time) (valid int, err error) {
	var moved map[lot.Plate]bool // whether a plate is in the lot after the earlier movements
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
			if !ok { // an earlier movement of this request brought the vehicle in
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

// checkAdmissions is checkMovements for vehicles that still wait outside: each entry also needs a free space.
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

// makeChanges makes the changes of a checked request in the document. The caller must hold s.mu, and announce them.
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
	// Leave out a claim if the gate already has one with the same or a higher epoch. The gates.Controller then plans
	// again, and takes the existing claim into account.
	for _, c := range r.Claims {
		if current := claims(s.doc, c.Gate); lot.HighestEpoch(current) < c.Epoch {
			s.rememberDisplaced(c.Gate, current)
			ms = append(ms, setClaim(s.doc, now, c.Gate, c.Claim))
		}
	}
	return ms
}

// wayOf returns Own if this node changes the lot for its own user, and Served if it does so for a user of another node.
func (s *Store) wayOf(r lot.Request) event.Way {
	if r.For != "" && r.For != s.self.Node {
		return event.Served
	}
	return event.Own
}

// receipt returns the receipt for the changes of a request. The caller must hold s.mu.
func (s *Store) receipt(r lot.Request, ms []crdt.Mutation, way event.Way) lot.Receipt {
	receipt := Receipt(ms)
	receipt.Spaces = s.occupancy()
	ownPassage := way == event.Own && r.Gate != 0
	if way == event.Served || ownPassage {
		receipt.Delta = crdt.Encode(ms)
	}
	return receipt
}

// Receipt returns the receipt for changes that one replica has made in a row.
func Receipt(ms []crdt.Mutation) (r lot.Receipt) {
	if len(ms) > 0 {
		r.Host = ms[0].Dot.Replica.Host()
		r.First, r.Last = ms[0].Dot.Seq, ms[len(ms)-1].Dot.Seq
	}
	return r
}

// announceRefusal announces that this node has refused a request. It announces nothing for a request with several
// movements, because an earlier movement of the same request may have caused the refusal. The caller must hold s.mu.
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

// CommandName returns the command that a user types for the settings in r or, if there are
// none, for the movement m.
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
