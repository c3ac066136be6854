package crdt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parking/lot/wire"
)

const (
	// chunkItems limits the number of entries and dots in a chunk of a state.
	chunkItems = 4096
	// maxStaged limits a received state: the number of live values, and of values that were removed before they
	// arrived (early removals).
	maxStaged = 1 << 24
)

// Chunks yields the state in messages of bounded size. The first message has the version of the state.
func (s *State) Chunks(yield func(*wire.StateChunk) bool) {
	first := &wire.StateChunk{Version: EncodeVersion(s.Version)}
	if len(s.registers) > 0 {
		first.Live = Encode(s.registers)
	}
	if !yield(first) {
		return
	}
	for part := range slices.Chunk(s.early, chunkItems) {
		if !yield(&wire.StateChunk{Early: encodeDots(part)}) {
			return
		}
	}
	var live []uint32
	var held []Dot
	for n, r := range s.entries.all {
		if dot := s.entries.dot(r); s.peer.Contains(dot) {
			held = append(held, dot)
		} else {
			live = append(live, n)
		}
		if len(live)+len(held) == chunkItems {
			if !yield(s.chunk(live, held)) {
				return
			}
			live, held = live[:0], held[:0]
		}
	}
	if len(live)+len(held) > 0 {
		yield(s.chunk(live, held))
	}
}

// chunk returns a message with a part of the state: the entries of the records in live, and the dots in held, whose
// entries the receiver already has. It sorts the entries by dot first, because the encoding is shorter then.
func (s *State) chunk(live []uint32, held []Dot) *wire.StateChunk {
	c := &wire.StateChunk{}
	if len(live) > 0 {
		slices.SortFunc(live, func(a, b uint32) int {
			x, y := s.entries.at(a), s.entries.at(b)
			return cmp.Or(cmp.Compare(x.replica, y.replica), cmp.Compare(x.seqGate, y.seqGate))
		})
		var p packer
		p.reset()
		for _, n := range live {
			m := s.entries.mutation(n)
			p.add(&m)
		}
		c.Live = p.group()
	}
	if len(held) > 0 {
		c.Held = encodeDots(held)
	}
	return c
}

// A Stager collects the chunks of a state, so that a document changes only after all of them have arrived. If the
// transfer breaks off, the caller must drop the Stager.
type Stager struct {
	state   State
	dots    dotSet // the dots of register values and early removals, to find duplicates
	partial error  // describes the last value that the Stager left out
}

// Add checks the next chunk, and adds its content to the state that the Stager collects.
func (st *Stager) Add(c *wire.StateChunk) (err error) {
	s := &st.state
	if !st.Started() {
		if c.GetVersion() == nil {
			return malformed("a state without a version")
		}
		s.Version, err = DecodeVersion(c.GetVersion())
		if err != nil {
			return err
		}
		s.entries = newEntries()
	}
	if err := st.addLive(c.GetLive()); err != nil {
		return err
	}
	held, err := decodeDots(c.GetHeld())
	if err != nil {
		return err
	}
	for _, dot := range held {
		if err := st.checkDot(dot, true); err != nil {
			return err
		}
		s.held.add(dot)
	}
	early, err := decodeDots(c.GetEarly())
	if err != nil {
		return err
	}
	for _, dot := range early {
		if err := st.checkDot(dot, false); err != nil {
			return err
		}
		st.dots.add(dot)
	}
	s.early = append(s.early, early...)
	if n := s.Len() + len(s.early); n > maxStaged {
		return malformed("a state of %d values", n)
	}
	return nil
}

// checkDot checks the dot of a live value or, if isLive is false, of an early removal: a value that was removed before it
// arrived. The version of the state must contain the dots of live values, but not those of early removals. No dot may
// come twice.
func (st *Stager) checkDot(dot Dot, isLive bool) error {
	s := &st.state
	if s.Version.Contains(dot) != isLive {
		return malformed("%v is live: %v, and in the context: %v", dot, isLive, !isLive)
	}
	if s.entries.find(dot) != 0 || s.held.has(dot) || st.dots.has(dot) {
		return malformed("%v twice in a state", dot)
	}
	return nil
}

// addLive adds encoded live values. It leaves out invalid values. They count as removed, because the version of the
// state still contains their dots. It also leaves out values of an unknown kind, but removes their dots from the
// version, so that these values can still come after an upgrade of this node.
func (st *Stager) addLive(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	s := &st.state
	u, err := newUnpacker(data)
	if err != nil {
		return err
	}
	var m Mutation
	var dots []Dot
	for len(u.rest) > 0 {
		err := u.readMutation(&m, &dots)
		switch {
		case err != nil:
			return err
		case m.Kind == 0:
			s.Version.remove(m.Dot)
			st.partial = ErrNewer
			continue
		case u.invalid != nil:
			st.partial = u.invalid
			u.invalid = nil
			continue
		case m.Kind == Exit || len(m.Supersedes) > 0:
			return malformed("%v is no live value", m.Dot)
		}
		if err := st.checkDot(m.Dot, true); err != nil {
			return err
		}
		if m.Kind == Register {
			st.dots.add(m.Dot)
			s.registers = append(s.registers, m)
		} else {
			s.entries.add(m.Dot, m.Stamp, m.Wall, m.Plate, m.Gate)
		}
	}
	return nil
}

// Started reports whether the Stager has accepted the version of the state, which is in the first chunk.
func (st *Stager) Started() bool { return st.state.entries != nil }

// Partial returns an ErrInvalid or an ErrNewer if the Stager has left out a value.
func (st *Stager) Partial() error { return st.partial }

// State returns the state from all chunks so far.
func (st *Stager) State() *State { return &st.state }

// encodeDots sorts dots, and encodes them like mutations that have only a dot.
func encodeDots(dots []Dot) []byte {
	slices.SortFunc(dots, Dot.compare)
	var p packer
	p.reset()
	for _, d := range dots {
		var head byte
		i := len(p.body)
		p.body = p.dot(append(p.body, 0), &head, d)
		p.body[i] = head
	}
	return p.group()
}

// decodeDots decodes the result of encodeDots, and checks the dots.
func decodeDots(data []byte) ([]Dot, error) {
	if len(data) == 0 {
		return nil, nil
	}
	u, err := newUnpacker(data)
	if err != nil {
		return nil, err
	}
	dots := make([]Dot, 0, len(u.rest))
	for len(u.rest) > 0 {
		head := u.head()
		u.check(head&^headDot == 0, "head of a dot")
		dots = append(dots, u.dot(head == 0))
		if u.err != nil {
			return nil, u.err
		}
	}
	return dots, nil
}

// Check prepares a mutation from another node for Join. It returns an error if m is forged: the dot of m names this
// replica, which never made such a mutation. If only dots in m.Supersedes are forged, Check removes these dots, and the
// caller can still join m. If m is an exit without a plate, Check adds the plate of the entry that m supersedes.
func (d *Document) Check(m *Mutation) error {
	if err := d.checkIssued(m.Dot); err != nil {
		return err
	}
	isForged := func(s Dot) bool { return d.checkIssued(s) != nil }
	if slices.ContainsFunc(m.Supersedes, isForged) {
		m.Supersedes = slices.DeleteFunc(slices.Clone(m.Supersedes), isForged) // copies of m share the slice
	}
	if m.Kind == Exit && m.Plate == "" {
		for _, s := range m.Supersedes {
			if n := d.entries.find(s); n != 0 {
				m.Plate = d.entries.plate(n)
				break
			}
		}
	}
	return nil
}

// CheckState prepares a state from another node for JoinState. It removes forged dots, which name this replica although
// it never made such mutations, and returns an error if there were any. The caller can still join the rest. If the
// sender made the state for another document, CheckState empties the state and returns an error.
func (d *Document) CheckState(s *State) (forged error) {
	for dot := range s.held.all {
		if !d.seen.Contains(dot) {
			*s = State{entries: newEntries()}
			return malformed("a state without %v, for one that has seen it", dot)
		}
	}
	forged = d.checkIssued(Dot{d.self, s.Version.seqs[d.self].Last()})
	isForged := func(dot Dot) bool {
		err := d.checkIssued(dot)
		forged = cmp.Or(err, forged)
		return err != nil
	}
	s.Version = d.withoutForged(s.Version)
	s.early = slices.DeleteFunc(s.early, isForged)
	return forged
}

// withoutForged returns v without forged dots, which name this replica although it
// never made such mutations.
func (d *Document) withoutForged(v Version) Version {
	claimed, issued := v.seqs[d.self], d.seen.seqs[d.self]
	if claimed.Last() <= issued.Max() {
		return v
	}
	v = Version{maps.Clone(v.seqs)}
	v.set(d.self, claimed.Meet(issued))
	return v
}

// checkIssued returns an error if dot names this replica, which never made such a mutation.
func (d *Document) checkIssued(dot Dot) error {
	if dot.Replica == d.self && dot.Seq > d.seen.Max(d.self) {
		return fmt.Errorf("%w: %v was never issued", ErrForged, dot)
	}
	return nil
}

// Believe is the old name of Check.
//
// Deprecated: use Check.
func (d *Document) Believe(m *Mutation) error { return d.Check(m) }

// BelieveState is the old name of CheckState.
//
// Deprecated: use CheckState.
func (d *Document) BelieveState(s *State) error { return d.CheckState(s) }

// Apart is the old name of Compare.
//
// Deprecated: use Compare.
func (s *State) Apart(theirs *State, each func(Side, Mutation)) { s.Compare(theirs, each) }
