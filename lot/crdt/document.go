// Package crdt implements a parking lot as a delta-state CRDT. Each node updates its own [Document] independently, and
// all documents converge even if mutations arrive late, twice, out of order or as part of a full state.
//
// A [Mutation] is identified by its [Dot]: the replica that made it and a sequence number. It can add a value, and it
// can remove earlier values by listing their dots, which is called superseding them. A value is live until it is
// superseded. An entry adds a value for a plate, an exit supersedes that plate's entries, and a register write replaces
// the register's values. A mutation only supersedes values that its replica has seen. The vehicles therefore form an
// add-wins map: an entry survives a concurrent exit, and concurrent entries remain as siblings until a later mutation
// supersedes them.
//
// The causal context, a [Version], is the set of dots that a replica has seen. It makes tombstones unnecessary, because
// a dot that is in the context but has no live value must have been removed.
//
// Delivery need not be causal, so a mutation can arrive before one that it supersedes. The missing mutation's dot is
// then remembered as an early removal, outside the context. If it went into the context, that mutation would be dropped
// as a duplicate when it arrived, and the values that it supersedes in turn would stay live.
//
// Start with document.go. state.go merges full states and works out what a peer is missing, and pack.go defines the
// encoding. [Decode] and [Document.Check] explain how malformed, invalid and forged mutations are handled, and the size
// limits are in codec.go and stream.go.
//
// The ideas come from Almeida, Shoker and Baquero, "Delta State Replicated Data Types" (2018), section 7 (causal
// delta-CRDTs and the add-wins map), from Bieniusa et al., "An Optimized Conflict-free Replicated Set" (2012), for
// removal without tombstones, and from Kulkarni et al., "Logical Physical Clocks" (2014), for the stamps that rank
// siblings. Stamps never override causality.
//
// The package starts no goroutines, takes no locks and never reads a clock. Callers pass in the time and provide their
// own synchronisation.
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

// A Document is one replica's copy of the lot: its vehicles, its multi-value registers (for settings, claims and
// counters) and its causal context. Methods that only read may run concurrently, but all others need exclusive access.
type Document struct {
	self   Replica
	author Replica // usually self; see SetAuthor
	clock  clock   // Invariant: never behind the stamp of a mutation that Join has merged

	// The causal context. Invariant: seen contains every live value's dot and is disjoint from early.
	seen     Version
	seenHash hashSum          // Invariant: seenHash == seen.hash()
	early    map[Dot]struct{} // early removals: superseded dots whose mutations haven't arrived

	// The live values. Invariant: no dot is in both entries and keys.
	entries      *entries
	registers    map[string][]Sibling // Invariant: no slice is empty
	keys         map[Dot]string       // Invariant: keys[dot] == key if and only if registers[key] has a sibling with that dot
	registerHash hashSum              // covers the early removals as well as the register values

	log log // Invariant: seen contains every logged mutation's dot
}

// A Sibling is one live value of a register.
type Sibling struct {
	Dot   Dot
	Stamp Stamp
	Value []byte // shared with the document; must not be modified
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

// Self returns the replica that was passed to [New].
func (d *Document) Self() Replica { return d.self }

// SetAuthor makes Enter, Exit and Set issue their dots on behalf of r. Under Raft, every node applies the same commands
// in the same order, and uses this to produce identical mutations.
func (d *Document) SetAuthor(r Replica) { d.author = r }

// Author returns the replica that new mutations are attributed to. See [Document.SetAuthor].
func (d *Document) Author() Replica { return d.author }

// Clock returns the highest stamp that the document has seen.
func (d *Document) Clock() Stamp { return d.clock.last }

// SetClock advances the hybrid logical clock to s. It never turns the clock back.
func (d *Document) SetClock(s Stamp) { d.clock.observe(s) }

// Enter records that plate p came in by gate g, superseding any entries of p in this document.
//
// The caller must validate p and g with [lot.CheckPlate] and [lot.CheckGate]. Peers treat an invalid entry as removed
// (see [Decode]), so it also disappears here once their state is merged.
func (d *Document) Enter(now time.Time, p lot.Plate, g lot.GateID) Mutation {
	return d.issue(now, Mutation{Kind: Entry, Plate: p, Gate: g, Supersedes: d.entries.dots(p)})
}

// Exit records that plate p left by gate g, or by an unknown gate if g is 0. It supersedes only the entries of p in
// this document, so concurrent entries on other replicas survive.
func (d *Document) Exit(now time.Time, p lot.Plate, g lot.GateID) Mutation {
	return d.issue(now, Mutation{Kind: Exit, Plate: p, Gate: g, Supersedes: d.entries.dots(p)})
}

// Set writes value to a register, superseding all of its siblings in this document. The document retains value, so the
// caller must not modify it afterwards.
//
// The key must be 1 to [MaxKey] bytes long, and the value at most [MaxValue]. Otherwise peers treat the value as
// removed, and it also disappears here once their state is merged.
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

// Join merges a mutation into the document. It is commutative, associative and idempotent. The document retains m's
// slices, so the caller must not modify them afterwards. Mutations from peers must first pass [Document.Check].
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

// addEarly records that dot was superseded before its mutation arrived. It is idempotent.
func (d *Document) addEarly(dot Dot) {
	if _, ok := d.early[dot]; !ok {
		d.early[dot] = struct{}{}
		d.registerHash.add(factHash(tagEarly, dot))
	}
}

// removeEarly forgets the early removal of dot, and reports whether there was one.
func (d *Document) removeEarly(dot Dot) bool {
	_, ok := d.early[dot]
	if ok {
		delete(d.early, dot)
		d.registerHash.remove(factHash(tagEarly, dot))
	}
	return ok
}

// addValue makes m's value live. Exits have no value, so it ignores them.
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

// removeValue removes the entry or register value with the given dot, if it is still live.
func (d *Document) removeValue(dot Dot) {
	if n := d.entries.find(dot); n != 0 {
		d.entries.remove(n)
	} else if key, ok := d.keys[dot]; ok {
		all := slices.Clone(d.registers[key]) // callers of Siblings may still hold the old slice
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

// VehicleDigest is like [Document.Digest], but covers only the live entries.
func (d *Document) VehicleDigest() Digest { return d.entries.liveHash.digest() }

// Version returns a copy of the causal context.
func (d *Document) Version() Version { return d.seen.clone() }

// Covers reports whether the document has seen every dot in a peer's version. It ignores forged dots, which are
// attributed to this replica but were never issued by it.
func (d *Document) Covers(theirs Version) bool { return d.seen.Covers(d.withoutForged(theirs)) }

// Has reports whether the document has seen the mutation with this dot.
func (d *Document) Has(dot Dot) bool { return d.seen.Contains(dot) }

// Taken returns the number of plates in the lot.
func (d *Document) Taken() int { return d.entries.plateCount }

// In reports whether plate p is in the lot.
func (d *Document) In(p lot.Plate) bool { return d.entries.firstRecord(p) != 0 }

// InAfter reports whether the plate of m, which has been joined, is in the lot. If m's own entry is live, as it usually is,
// that saves a lookup by plate.
func (d *Document) InAfter(m *Mutation) bool {
	return m.Kind == Entry && d.entries.find(m.Dot) != 0 || m.Plate != "" && d.In(m.Plate)
}

// Vehicle returns the vehicle with plate p, and whether it is in the lot.
func (d *Document) Vehicle(p lot.Plate) (v lot.Vehicle, in bool) {
	if records := slices.Collect(d.entries.withPlate(p)); len(records) > 0 {
		return d.entries.vehicle(records), true
	}
	return v, false
}

// Plates yields each plate in the lot once, in no particular order.
func (d *Document) Plates() iter.Seq[lot.Plate] {
	return func(yield func(lot.Plate) bool) {
		for n := range d.entries.all {
			p := d.entries.plate(n)
			if d.entries.firstRecord(p) == n && !yield(p) { // yield a plate with siblings only once
				return
			}
		}
	}
}

// Snapshot captures the vehicles that are in the lot now. It is cheap because the entries are copied on write.
func (d *Document) Snapshot() Snapshot { return Snapshot{d.entries.freeze()} }

// A Snapshot is an immutable view of the lot's vehicles. It can be read without a lock while the document changes.
type Snapshot struct{ entries *entries }

// Vehicles yields the vehicles whose plates begin with prefix, sorted by plate.
func (s Snapshot) Vehicles(prefix string) iter.Seq[lot.Vehicle] { return s.entries.vehicles(prefix) }

// Dots yields the dot and plate of each live entry, in no particular order.
func (s Snapshot) Dots(yield func(Dot, lot.Plate) bool) {
	for n, r := range s.entries.all {
		if !yield(s.entries.dot(r), s.entries.plate(n)) {
			return
		}
	}
}

// Entries yields each live entry as a mutation, in no particular order. Supersedes is left empty.
func (s Snapshot) Entries(yield func(Mutation) bool) {
	for n := range s.entries.all {
		if !yield(s.entries.mutation(n)) {
			return
		}
	}
}

// Siblings returns a register's live values, winner first. There are several only after concurrent writes. The caller
// must not modify the slice.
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

// compareRank is the total order that picks the winner among siblings: by stamp, then replica, then sequence number.
// The sequence number only matters once a replica's clock has saturated at maxStamp.
func compareRank(a Stamp, ad Dot, b Stamp, bd Dot) int {
	return cmp.Or(cmp.Compare(a, b), ad.compare(bd))
}
