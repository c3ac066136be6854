package crdt

import (
	"parking/lot"
	"parking/lot/spans"
)

// A State is a full copy of a document. It is sent in place of a delta when a peer is too far behind; see
// [Document.Since].
type State struct {
	Version   Version
	entries   *entries   // live entries, except those in held
	registers []Mutation // live register values, without Supersedes
	early     []Dot      // the sender's early removals
	held      dotSet     // in a received state, live entries sent as bare dots because the receiver has seen them
	peer      Version    // in an outgoing state, the receiver's version; set by For
}

// A Merge summarises the effect of [Document.JoinState].
type Merge struct {
	Added     int // entries added
	Removed   int // entries removed
	Registers int // register values added or removed
}

// Changed reports whether any entry or register changed. The causal context may have grown even if none did.
func (m Merge) Changed() bool { return m != Merge{} }

// State returns a snapshot of the whole document, which can be read while the document changes.
func (d *Document) State() *State {
	s := &State{
		Version:   d.Version(),
		entries:   d.entries.freeze(),
		registers: make([]Mutation, 0, len(d.keys)),
		early:     make([]Dot, 0, len(d.early)),
	}
	for key, all := range d.registers {
		for _, v := range all {
			s.registers = append(s.registers, Mutation{Dot: v.Dot, Stamp: v.Stamp, Kind: Register, Key: key, Value: v.Value})
		}
	}
	for dot := range d.early {
		s.early = append(s.early, dot)
	}
	return s
}

// For tailors s to a peer with version v, and returns s. [State.Chunks] then encodes only the dots of the entries that
// the peer has already seen, which makes the chunks unsuitable for any other peer.
func (s *State) For(v Version) *State {
	s.peer = v
	return s
}

// Len returns the number of live values in the state.
func (s *State) Len() int { return s.entries.count + len(s.registers) }

// values yields the live entries and register values as mutations without Supersedes.
func (s *State) values(yield func(Mutation) bool) {
	for n := range s.entries.all {
		if !yield(s.entries.mutation(n)) {
			return
		}
	}
	for _, m := range s.registers {
		if !yield(m) {
			return
		}
	}
}

// JoinState merges a full state into the document. Like [Document.Join], and in any combination with it, it is
// commutative, associative and idempotent. It may take over s's memory, so the caller must not use s again. States from
// peers must first pass through [Document.CheckState].
func (d *Document) JoinState(s *State) Merge {
	var m Merge
	d.applyRemovals(s, &m)
	for i := range s.registers {
		if v := &s.registers[i]; d.isNew(s, v.Dot) {
			d.clock.observe(v.Stamp)
			d.addValue(v)
			m.Registers++
		}
	}
	if s.entries.isIndexed() && s.entries.count > d.entries.count {
		m.Added = d.adoptEntries(s)
	} else {
		for n, r := range s.entries.all {
			d.clock.observe(r.stamp)
			if dot := s.entries.dot(r); d.isNew(s, dot) {
				d.entries.add(dot, r.stamp, r.wall, s.entries.plate(n), r.gate())
				m.Added++
			}
		}
	}
	for _, dot := range s.early {
		d.addEarly(dot)
	}
	d.seen.union(s.Version)
	d.seenHash = d.seen.hash()
	for dot := range d.early {
		if d.seen.Contains(dot) {
			d.removeEarly(dot)
		}
	}
	return m
}

// isNew reports whether the document should add s's live value with the given dot. It rejects dots that the document
// has already seen or removed early, and forged ones, which CheckState has dropped from s.Version.
func (d *Document) isNew(s *State, dot Dot) bool {
	if len(d.early) > 0 {
		if _, removed := d.early[dot]; removed {
			return false
		}
	}
	return !d.seen.Contains(dot) && s.Version.Contains(dot)
}

// applyRemovals removes the values that s's sender has superseded: its early removals, and the dots that are in its
// causal context but no longer live.
func (d *Document) applyRemovals(s *State, m *Merge) {
	isLive := s.liveFunc()
	var early dotSet
	for _, dot := range s.early {
		early.add(dot)
	}
	isRemoved := func(dot Dot) bool {
		if early.has(dot) {
			return true
		}
		return s.Version.Contains(dot) && !isLive(dot)
	}
	for n, r := range d.entries.all {
		if isRemoved(d.entries.dot(r)) {
			d.entries.remove(n)
			m.Removed++
		}
	}
	for dot := range d.keys {
		if isRemoved(dot) {
			d.removeValue(dot)
			m.Registers++
		}
	}
}

// liveFunc returns a predicate that reports whether a dot is live at s's sender.
func (s *State) liveFunc() func(Dot) bool {
	var others dotSet
	for i := range s.registers {
		others.add(s.registers[i].Dot)
	}
	if s.entries.isIndexed() {
		return func(dot Dot) bool { return s.entries.find(dot) != 0 || others.has(dot) || s.held.has(dot) }
	}
	for _, r := range s.entries.all {
		others.add(s.entries.dot(r))
	}
	return func(dot Dot) bool { return others.has(dot) || s.held.has(dot) }
}

// adoptEntries merges the document's entries into s's and takes over the result, which is faster than the opposite
// direction when s has more entries. It returns the number that are new to the document.
func (d *Document) adoptEntries(s *State) (added int) {
	ours, theirs := d.entries, s.entries
	for n, r := range theirs.all {
		d.clock.observe(r.stamp)
		switch dot := theirs.dot(r); {
		case d.isNew(s, dot):
			added++
		case ours.find(dot) == 0:
			theirs.remove(n)
		}
	}
	for n, r := range ours.all {
		if dot := ours.dot(r); theirs.find(dot) == 0 {
			theirs.add(dot, r.stamp, r.wall, ours.plate(n), r.gate())
		}
	}
	d.entries = theirs
	s.entries = newEntries()
	return added
}

// Own returns this replica's own mutations that a peer with version v is missing. isComplete is false if the log
// doesn't have them all.
func (d *Document) Own(v Version) (delta []Mutation, isComplete bool) {
	return d.log.appendTo(nil, d.self, d.seen.seqs[d.self].Without(v.seqs[d.self]), d.log.cap)
}

// After returns r's mutations with sequence numbers above seq, or nil if the log doesn't have them all.
func (d *Document) After(r Replica, seq uint64) []Mutation {
	delta, isComplete := d.log.appendTo(nil, r, d.seen.seqs[r].Without(spans.Set{{First: 0, Last: seq}}), d.log.cap)
	if !isComplete {
		return nil
	}
	return delta
}

// Since returns what a peer with version v is missing. That is normally a delta, but it is a full state if the log
// doesn't have all the missing mutations or if the state would be much smaller. Both results are nil if the peer is up
// to date. Callers must handle both, or a peer that falls far behind never catches up.
func (d *Document) Since(v Version) (delta []Mutation, state *State) {
	limit := 2*(d.entries.count+len(d.keys)) + 1024
	for rep, seen := range d.seen.Seen() {
		var ok bool
		delta, ok = d.log.appendTo(delta, rep, seen.Without(v.seqs[rep]), limit)
		if !ok {
			return nil, d.State().For(v)
		}
	}
	return delta, nil
}

// A Side identifies one of the two replicas in [State.Compare].
type Side bool

// The sides of a comparison.
const (
	Here  Side = true  // the State that Compare is called on
	There Side = false // the peer
)

// Compare calls each for every difference between s and a peer's state, passing the side that has the change. A change
// is either a live value that the other side has never seen, or the removal of an entry that is still live there. A
// removal is reported as an Exit that supersedes the entry's dot and has its plate, if known.
//
// The peer must have tailored theirs to s.Version, as [Document.Since] does. If theirs has nothing but a Version,
// Compare reports only the values that the peer has never seen.
func (s *State) Compare(theirs *State, each func(Side, Mutation)) {
	removal := func(dot Dot, p lot.Plate) Mutation { return Mutation{Kind: Exit, Plate: p, Supersedes: []Dot{dot}} }
	hasValues := theirs.entries != nil
	isLive := func(Dot) bool { return true }
	if hasValues {
		isLive = theirs.liveFunc()
	}
	var ours dotSet
	for m := range s.values {
		ours.add(m.Dot)
		if !theirs.Version.Contains(m.Dot) {
			each(Here, m)
		} else if m.Kind == Entry && !isLive(m.Dot) {
			each(There, removal(m.Dot, m.Plate))
		}
	}
	if !hasValues {
		return
	}
	for m := range theirs.values {
		if !s.Version.Contains(m.Dot) {
			each(There, m)
		} else if m.Kind == Entry && !ours.has(m.Dot) {
			each(Here, removal(m.Dot, m.Plate))
		}
	}
	for dot := range theirs.held.all {
		if !ours.has(dot) {
			each(Here, removal(dot, ""))
		}
	}
}
