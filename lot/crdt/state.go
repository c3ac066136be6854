package crdt

import (
	"parking/lot"
	"parking/lot/spans"
)

// A State is a copy of a whole document. A node sends it to a peer if the log no longer has all mutations that the peer
// lacks: see [Document.Since].
type State struct {
	Version   Version
	entries   *entries   // the live entries, except those in held
	registers []Mutation // the live values of registers, without the dots that they superseded
	early     []Dot      // the superseded dots whose mutations the sender has not seen
	held      dotSet     // the dots of live values that the state leaves out, because the receiver has them
	peer      Version    // the version of the receiver, set by For
}

// A Merge counts the changes that JoinState has made to a document.
type Merge struct {
	Added     int // the number of new entries
	Removed   int // the number of removed entries
	Registers int // the number of new and removed register values
}

// Changed reports whether JoinState has changed any entry or register.
func (m Merge) Changed() bool { return m != Merge{} }

// State returns a copy of the whole document. Callers can read it while the document changes.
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

// For prepares the state for a peer with version v, and returns it. From then on, Chunks leaves out values
// that this peer has, and encodes only their dots. Other peers cannot use the result.
func (s *State) For(v Version) *State {
	s.peer = v
	return s
}

// Len returns the number of live values in the state.
func (s *State) Len() int { return s.entries.count + len(s.registers) }

// values yields the live values in the state, without the dots that they superseded.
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

// JoinState merges a state into the document. Together with Join it is commutative, associative and
// idempotent. The document may keep the memory of the state, so the caller must not use the state again.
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

// isNew reports whether the document has to add the live value with this dot from state s. It must not add a
// value that it has seen or removed before.
func (d *Document) isNew(s *State, dot Dot) bool {
	if len(d.early) > 0 {
		if _, removed := d.early[dot]; removed {
			return false
		}
	}
	return !d.seen.Contains(dot) && s.Version.Contains(dot)
}

// applyRemovals removes the values that the state's sender has seen but no longer holds.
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

// liveFunc returns a function that reports whether the sender of the state has a live value with a given dot.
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

// adoptEntries merges the document's entries into those of the state, which then become the document's entries. If the
// state has more entries than the document, this is faster than the other direction. adoptEntries returns how many entries
// are new to the document.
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

// Own returns those mutations of this replica that a peer with version v lacks. isComplete is false if the
// log no longer has all of them.
func (d *Document) Own(v Version) (delta []Mutation, isComplete bool) {
	return d.log.appendTo(nil, d.self, d.seen.seqs[d.self].Without(v.seqs[d.self]), d.log.cap)
}

// After returns the mutations of replica r with sequence numbers above seq. It returns nil if the log no longer has all
// of them.
func (d *Document) After(r Replica, seq uint64) []Mutation {
	delta, isComplete := d.log.appendTo(nil, r, d.seen.seqs[r].Without(spans.Set{{First: 0, Last: seq}}), d.log.cap)
	if !isComplete {
		return nil
	}
	return delta
}

// Since returns what a peer with version v lacks: the missing mutations, or a whole state. It returns a state if
// the log no longer has all of these mutations, or if the state is much smaller. If the peer lacks nothing, both
// results are nil.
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

// A Side is one of the two replicas that Compare compares.
type Side bool

// The sides of a comparison.
const (
	Here  Side = true  // the replica of the State on which Compare is called
	There Side = false // the peer
)

// Compare finds the differences between s and theirs, the state of a peer. It calls the function each for every
// change that only one side has. The first argument says which side. The second is either a live value that the
// other side has never seen, or the removal of an entry that the other side still has. A removal is an Exit with
// the dot of the removed entry, and with its plate if Compare knows the plate.
//
// The peer must have prepared theirs for the version of s, as Since does. If theirs has only a Version, Compare
// finds only the values that the peer has never seen.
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
