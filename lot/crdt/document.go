// Package crdt keeps a parking lot as a delta-state CRDT. Every node changes its own Document. All
// documents converge, even if mutations arrive late, twice, out of order or as part of a whole state.
//
// A Mutation is one change. Its ID is called a dot: the replica that made the mutation, and a sequence number.
// A mutation can add a value, and can supersede the values of other mutations, which removes them. Values that
// are not removed are called live. An entry of a plate adds a value. An exit supersedes the entries that its
// replica has seen. A write to a register adds a value and supersedes the old ones. No mutation supersedes a
// value that its replica has not seen. So an entry wins over a concurrent exit, and concurrent entries of a
// plate all stay until a later mutation supersedes them.
//
// The causal context is the set of dots that the replica has seen. There are no tombstones: if a dot is in the context
// but has no live value, the value has been removed. If a mutation arrives before another one that it supersedes, the
// document stores the dot of the missing mutation as an early removal, and not in the context. With the dot in the
// context, the document would ignore the missing mutation when it arrives, and so would keep the values that the
// missing mutation supersedes.
//
// [Decode] and [Document.Check] say what happens to malformed, invalid and forged mutations. The size limits are in
// codec.go and stream.go.
//
// The ideas come from Almeida, Shoker and Baquero, "Delta State Replicated Data Types" (2018),
// section 7 (causal delta-CRDTs and the add-wins map), from Bieniusa et al., "An Optimized
// Conflict-free Replicated Set" (2012), for removal without tombstones, and from Kulkarni et al.,
// "Logical Physical Clocks" (2014), for the stamps that rank concurrent values. Stamps never
// override causality.
//
// The package has no goroutine, lock, clock or random source. Callers pass in the time, and make sure that
// nobody else uses a Document while they change it.
package crdt

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"parking/lot"
)

// DefaultLog is the default number of recent mutations that a document keeps for peers.
const DefaultLog = 1 << 17

// A Document is one replica's copy of the lot: its vehicles, its registers (for example the settings), and the causal
// context. It is not safe for concurrent use, except that methods which only read may run at the same time.
type Document struct {
	self   Replica
	author Replica // the replica in whose name Enter, Exit and Set make mutations
	clock  clock   // Invariant: not behind the stamp of any mutation that Join has merged

	// The causal context. Invariant: seen has the dot of each live value, and no dot in early.
	seen     Version
	seenHash hashSum          // Invariant: seenHash == seen.hash()
	early    map[Dot]struct{} // the superseded dots whose mutations have not arrived yet

	// The live values. Invariant: a dot is in entries, or in keys, or in neither.
	entries      *entries
	registers    map[string][]Sibling // Invariant: no slice is empty
	keys         map[Dot]string       // Invariant: keys[dot] == key exactly if registers[key] has a value with this dot
	registerHash hashSum              // the hash of the register values and the early removals

	log log // Invariant: seen has the dot of each mutation in log
}

// A Sibling is one live value of a register.
type Sibling struct {
	Dot   Dot
	Stamp Stamp
	Value []byte // callers must not write to it, because it belongs to the document
}

// New returns an empty document for replica self. It keeps up to logSize recent mutations for peers.
func New(self Replica, logSize int) *Document {
	return &Document{
		self:      self,
		author:    self,
		entries:   newEntries(),
		registers: make(map[string][]Sibling),
		keys:      make(map[Dot]string),
		early:     make(map[Dot]struct{}),
		log:       log{cap: max(logSize, 1)},
	}
}

// Self returns the replica to which this document belongs.
func (d *Document) Self() Replica { return d.self }

// SetAuthor makes Enter, Exit and Set create mutations in the name of replica r. Nodes with a replicated log use it:
// all of them carry out the same commands in the same order, and have to create identical mutations.
func (d *Document) SetAuthor(r Replica) { d.author = r }

// Author returns the replica in whose name the document makes mutations: see SetAuthor.
func (d *Document) Author() Replica { return d.author }

// Clock returns the highest stamp that the document has seen.
func (d *Document) Clock() Stamp { return d.clock.last }

// SetClock makes the stamps of later mutations higher than s.
func (d *Document) SetClock(s Stamp) { d.clock.observe(s) }

// Enter records that plate p came in by gate g, and supersedes the entries of p in this document. The
// caller must check p and g with lot.CheckPlate and lot.CheckGate. Other replicas count an invalid entry as removed
// (see Decode). When this replica merges their state, it removes the entry, too.
func (d *Document) Enter(now time.Time, p lot.Plate, g lot.GateID) Mutation {
	return d.issue(now, Mutation{Kind: Entry, Plate: p, Gate: g, Supersedes: d.entries.dots(p)})
}

// Exit records that plate p left by gate g, or by an unknown gate if g is 0. It supersedes the entries of p
// in this document. Concurrent entries on other replicas stay.
func (d *Document) Exit(now time.Time, p lot.Plate, g lot.GateID) Mutation {
	return d.issue(now, Mutation{Kind: Exit, Plate: p, Gate: g, Supersedes: d.entries.dots(p)})
}

// Set writes a register, and supersedes its values in this document. The caller must not change value
// afterwards. The key may have at most MaxKey bytes, and the value at most MaxValue. If one of them is longer, other
// replicas count the value as removed. When this replica merges their state, it removes the value, too.
func (d *Document) Set(now time.Time, key string, value []byte) Mutation {
	var dots []Dot
	for _, s := range d.registers[key] {
		dots = append(dots, s.Dot)
	}
	return d.issue(now, Mutation{Kind: Register, Key: key, Value: value, Supersedes: dots})
}

// issue gives m the next dot and a stamp, and merges m into the document.
func (d *Document) issue(now time.Time, m Mutation) Mutation {
	m.Dot = Dot{d.author, d.seen.Max(d.author) + 1}
	wall := millis(now)
	m.Stamp = d.clock.tick(wall)
	if m.Kind != Register {
		m.Wall = wall
	}
	d.Join(m)
	return m
}

// Join merges a mutation. Join is commutative, associative and idempotent. The document keeps the slices in m, so
// callers must not change them afterwards.
func (d *Document) Join(m Mutation) Outcome {
	if !d.seen.add(m.Dot, &d.seenHash) {
		return Known
	}
	d.clock.observe(m.Stamp)
	d.log.add(&m)
	for _, s := range m.Supersedes {
		if d.seen.Contains(s) {
			d.removeValue(s)
		} else {
			d.addEarly(s)
		}
	}
	if d.removeEarly(m.Dot) {
		return Overtaken
	}
	d.addValue(&m)
	return Joined
}

// addEarly records an early removal: a superseded dot whose mutation has not arrived yet.
func (d *Document) addEarly(dot Dot) {
	if _, ok := d.early[dot]; !ok {
		d.early[dot] = struct{}{}
		d.registerHash.add(factHash(tagEarly, dot))
	}
}

// removeEarly deletes the early removal of a dot, and reports whether there was one.
func (d *Document) removeEarly(dot Dot) bool {
	_, ok := d.early[dot]
	if ok {
		delete(d.early, dot)
		d.registerHash.remove(factHash(tagEarly, dot))
	}
	return ok
}

// addValue adds the value of m: an entry to the lot, and any other value to the register that m names.
func (d *Document) addValue(m *Mutation) {
	switch m.Kind {
	case Entry:
		d.entries.add(m.Dot, m.Stamp, m.Wall, m.Plate, m.Gate)
	case Register:
		d.registers[m.Key] = append(d.registers[m.Key], Sibling{m.Dot, m.Stamp, m.Value})
		d.keys[m.Dot] = m.Key
		d.registerHash.add(factHash(tagLive, m.Dot))
	}
}

// removeValue removes the value that the mutation with this dot added, if the document still has it.
func (d *Document) removeValue(dot Dot) {
	if n := d.entries.find(dot); n != 0 {
		d.entries.remove(n)
	} else if key, ok := d.keys[dot]; ok {
		all := slices.Clone(d.registers[key]) // callers of Siblings may still use the old slice
		d.registers[key] = slices.DeleteFunc(all, func(s Sibling) bool { return s.Dot == dot })
		if len(d.registers[key]) == 0 {
			delete(d.registers, key)
		}
		delete(d.keys, dot)
		d.registerHash.remove(factHash(tagLive, dot))
	}
}

// Digest returns a hash of the causal context, the live values and the early removals.
func (d *Document) Digest() Digest {
	s := d.registerHash
	s.add(d.entries.liveHash)
	s.add(d.seenHash)
	return s.digest()
}

// VehicleDigest returns a hash of the entries in the lot. Unlike Digest, it depends on nothing else.
func (d *Document) VehicleDigest() Digest { return d.entries.liveHash.digest() }

// Version returns a copy of the causal context.
func (d *Document) Version() Version { return d.seen.clone() }

// Covers reports whether the document has seen every dot in another replica's version. It ignores forged
// dots, which name this replica although it never made such mutations.
func (d *Document) Covers(theirs Version) bool { return d.seen.Covers(d.withoutForged(theirs)) }

// Has reports whether the document has seen the mutation with this dot.
func (d *Document) Has(dot Dot) bool { return d.seen.Contains(dot) }

// Taken returns the number of plates in the lot.
func (d *Document) Taken() int { return d.entries.plateCount }

// In reports whether plate p is in the lot.
func (d *Document) In(p lot.Plate) bool { return d.entries.firstRecord(p) != 0 }

// Vehicle returns the vehicle with plate p, and whether it is in the lot.
func (d *Document) Vehicle(p lot.Plate) (v lot.Vehicle, in bool) {
	if records := slices.Collect(d.entries.withPlate(p)); len(records) > 0 {
		return d.entries.vehicle(records), true
	}
	return v, false
}

// Plates yields the plates in the lot, in random order.
func (d *Document) Plates() iter.Seq[lot.Plate] {
	return func(yield func(lot.Plate) bool) {
		for n := range d.entries.all {
			p := d.entries.plate(n)
			if d.entries.firstRecord(p) == n && !yield(p) {
				return
			}
		}
	}
}

// Snapshot returns a copy of the vehicles that are in the lot now. It is fast, because the copy shares most memory with
// the document.
func (d *Document) Snapshot() Snapshot { return Snapshot{d.entries.freeze()} }

// A Snapshot has the lot's vehicles at one moment. Callers can read it without a lock while the document
// changes.
type Snapshot struct{ entries *entries }

// Vehicles yields the vehicles whose plates begin with prefix, sorted by plate.
func (s Snapshot) Vehicles(prefix string) iter.Seq[lot.Vehicle] { return s.entries.vehicles(prefix) }

// Dots yields the dot and the plate of each entry, in random order.
func (s Snapshot) Dots(yield func(Dot, lot.Plate) bool) {
	for n, r := range s.entries.all {
		if !yield(s.entries.dot(r), s.entries.plate(n)) {
			return
		}
	}
}

// Entries yields the mutation of each live entry, in random order and without the dots that the entry superseded.
func (s Snapshot) Entries(yield func(Mutation) bool) {
	for n := range s.entries.all {
		if !yield(s.entries.mutation(n)) {
			return
		}
	}
}

// Siblings returns the values of a register, the winner first. There are several only after concurrent
// writes. Callers must not write to the slice, because it belongs to the document.
func (d *Document) Siblings(key string) []Sibling {
	all := d.registers[key]
	if len(all) > 1 {
		all = slices.SortedFunc(slices.Values(all), func(a, b Sibling) int {
			return -compareRank(a.Stamp, a.Dot, b.Stamp, b.Dot)
		})
	}
	return all
}

// Keys returns the names of the registers that have a value, sorted.
func (d *Document) Keys() []string { return slices.Sorted(maps.Keys(d.registers)) }

// compareRank orders concurrent values by stamp, then by replica, then by sequence number. Sequence numbers
// matter only if the clock of a replica has reached maxStamp, so that its later stamps are all equal.
func compareRank(a Stamp, ad Dot, b Stamp, bd Dot) int {
	return cmp.Or(cmp.Compare(a, b), ad.compare(bd))
}
