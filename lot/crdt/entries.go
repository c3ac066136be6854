package crdt

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parking/lot"
)

// entries stores a document's live entries, indexed by plate and by dot, in about 75 bytes each. Records contain no
// pointers, so the garbage collector doesn't have to scan them. They refer to one another by number instead, with 0
// meaning none.
//
// Records are kept in copy-on-write pages. freeze shares the pages with a read-only copy, and the next write to a
// shared page clones it.
type entries struct {
	pages      []*page       // record n is in page n>>pageBits
	pageGen    []uint64      // generation in which each page was allocated; pages from earlier ones may be shared
	generation atomic.Uint64 // incremented by freeze; atomic because readers call freeze concurrently
	firstFree  uint32        // head of the free list
	highWater  uint32        // highest record number ever allocated

	seed       maphash.Seed
	byHash     map[uint32]uint32    // head of the record chain for each plate hash; see record.next
	byDot      dotIndex             // record number of each live dot
	longPlates map[uint32]lot.Plate // plates that don't fit in record.plate, by record number

	replicas     []Replica // append-only, so that frozen copies can share it
	replicaIndex map[Replica]uint32

	plateCount int     // distinct plates
	count      int     // live entries, including siblings
	liveHash   hashSum // hash of the live entries' dots
}

const (
	pageBits = 8
	pageSize = 1 << pageBits
)

type page [pageSize]record

// A record stores a live entry in 48 bytes.
type record struct {
	plate   [16]byte // zero-padded; all zeros if the plate is in entries.longPlates
	stamp   Stamp
	wall    int64
	seqGate uint64 // sequence number << 16 | gate; 0 if the record is free
	replica uint32 // index into entries.replicas
	next    uint32 // next record in the hash chain or the free list
}

func newEntries() *entries {
	return &entries{
		seed:         maphash.MakeSeed(),
		byHash:       make(map[uint32]uint32),
		replicaIndex: make(map[Replica]uint32),
	}
}

func (r *record) gate() lot.GateID { return lot.GateID(r.seqGate & 0xffff) }

// at returns record n for reading. Its page may be shared with a frozen copy, so writes must use mutableRecord.
func (e *entries) at(n uint32) *record { return &e.pages[n>>pageBits][n&(pageSize-1)] }

// mutableRecord returns record n for writing, first cloning its page if a frozen copy might share it.
func (e *entries) mutableRecord(n uint32) *record {
	i := n >> pageBits
	if e.pageGen[i] != e.generation.Load() {
		own := *e.pages[i]
		e.pages[i] = &own
		e.pageGen[i] = e.generation.Load()
	}
	return e.at(n)
}

// freeze returns a read-only copy that stays valid while e changes. The copy has no indexes, so it supports iteration
// but not lookups by plate or dot.
func (e *entries) freeze() *entries {
	e.generation.Add(1)
	return &entries{
		pages:      slices.Clone(e.pages),
		highWater:  e.highWater,
		longPlates: maps.Clone(e.longPlates),
		replicas:   slices.Clip(e.replicas),
		count:      e.count,
	}
}

// isIndexed reports whether e has indexes. Frozen copies have none.
func (e *entries) isIndexed() bool { return e.byHash != nil }

func (e *entries) dot(r *record) Dot { return Dot{e.replicas[r.replica], r.seqGate >> 16} }

func (e *entries) hash(p lot.Plate) uint32 { return uint32(maphash.String(e.seed, string(p))) }

// inlinePlate returns r.plate without its padding. The result is empty for a long plate.
func (r *record) inlinePlate() []byte { return bytes.TrimRight(r.plate[:], "\x00") }

func (e *entries) plate(n uint32) lot.Plate {
	if r := e.at(n); r.plate[0] != 0 {
		return lot.Plate(r.inlinePlate())
	}
	return e.longPlates[n]
}

// A sortKey holds the start of a record's plate, so that sorting doesn't have to visit the records.
type sortKey struct {
	high, low uint64
	record    uint32
}

func (e *entries) sortKey(n uint32) sortKey {
	start := e.at(n).plate
	if start[0] == 0 {
		copy(start[:], e.longPlates[n])
	}
	return sortKey{binary.BigEndian.Uint64(start[:]), binary.BigEndian.Uint64(start[8:]), n}
}

// compare orders records by plate.
func (e *entries) compare(a, b sortKey) int {
	switch {
	case a.high != b.high:
		return cmp.Compare(a.high, b.high)
	case a.low != b.low:
		return cmp.Compare(a.low, b.low)
	}
	return cmp.Compare(e.plate(a.record), e.plate(b.record))
}

func (e *entries) hasPlate(n uint32, p lot.Plate) bool {
	r := e.at(n)
	if len(p) > len(r.plate) {
		return e.longPlates[n] == p
	}
	if string(r.plate[:len(p)]) != string(p) {
		return false
	}
	return len(p) == len(r.plate) || r.plate[len(p)] == 0
}

// firstRecord returns the first of p's records in its hash chain, or 0 if p is not in the lot.
func (e *entries) firstRecord(p lot.Plate) uint32 { return e.search(e.byHash[e.hash(p)], p) }

// search walks the hash chain from record n and returns the first record with plate p, or 0.
func (e *entries) search(n uint32, p lot.Plate) uint32 {
	for n != 0 && !e.hasPlate(n, p) {
		n = e.at(n).next
	}
	return n
}

func (e *entries) withPlate(p lot.Plate) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for n := e.firstRecord(p); n != 0; n = e.search(e.at(n).next, p) {
			if !yield(n) {
				return
			}
		}
	}
}

func (e *entries) dots(p lot.Plate) (dots []Dot) {
	for n := range e.withPlate(p) {
		dots = append(dots, e.dot(e.at(n)))
	}
	return dots
}

// find returns the number of dot's record, or 0 if dot has no live entry.
func (e *entries) find(dot Dot) uint32 { return e.byDot.find(dot) }

// add stores an entry, reusing a free record if there is one. The dot must not already be present.
func (e *entries) add(dot Dot, stamp Stamp, wall int64, p lot.Plate, gate lot.GateID) {
	h := e.hash(p)
	first := e.byHash[h]
	if e.search(first, p) == 0 {
		e.plateCount++
	}
	n := e.firstFree
	if n != 0 {
		e.firstFree = e.at(n).next
	} else {
		e.highWater++
		if int(e.highWater>>pageBits) >= len(e.pages) {
			e.pages = append(e.pages, new(page))
			e.pageGen = append(e.pageGen, e.generation.Load())
		}
		n = e.highWater
	}
	replica, ok := e.replicaIndex[dot.Replica]
	if !ok {
		replica = uint32(len(e.replicas))
		e.replicas = append(e.replicas, dot.Replica)
		e.replicaIndex[dot.Replica] = replica
	}
	r := e.mutableRecord(n)
	*r = record{stamp: stamp, wall: wall, seqGate: dot.Seq<<16 | uint64(gate), replica: replica, next: first}
	e.byHash[h] = n
	if len(p) <= len(r.plate) {
		copy(r.plate[:], p)
	} else {
		if e.longPlates == nil {
			e.longPlates = make(map[uint32]lot.Plate)
		}
		e.longPlates[n] = lot.Plate(strings.Clone(string(p)))
	}
	e.byDot.add(dot, n)
	e.count++
	e.liveHash.add(factHash(tagLive, dot))
}

// remove unlinks record n from both indexes and puts it on the free list.
func (e *entries) remove(n uint32) {
	r := e.mutableRecord(n)
	dot := e.dot(r)
	p := e.longPlates[n]
	if r.plate[0] != 0 {
		p = lot.Plate(r.inlinePlate()) // calling e.plate would allocate, whereas this copy stays on the stack
	}
	h := e.hash(p)
	if prev := e.byHash[h]; prev != n {
		for e.at(prev).next != n {
			prev = e.at(prev).next
		}
		e.mutableRecord(prev).next = r.next
	} else if r.next != 0 {
		e.byHash[h] = r.next
	} else {
		delete(e.byHash, h)
	}
	if e.search(e.byHash[h], p) == 0 {
		e.plateCount--
	}
	delete(e.longPlates, n)
	e.byDot.remove(dot)
	*r = record{next: e.firstFree}
	e.firstFree = n
	e.count--
	e.liveHash.remove(factHash(tagLive, dot))
}

// all yields the live records in numerical order. It is safe to remove records during the iteration.
func (e *entries) all(yield func(uint32, *record) bool) {
	for n := uint32(1); n <= e.highWater; n++ {
		if r := e.at(n); r.seqGate != 0 && !yield(n, r) {
			return
		}
	}
}

// mutation reconstructs the mutation that added record n, except for Supersedes, which isn't stored.
func (e *entries) mutation(n uint32) Mutation {
	r := e.at(n)
	return Mutation{Dot: e.dot(r), Stamp: r.stamp, Kind: Entry, Plate: e.plate(n), Gate: r.gate(), Wall: r.wall}
}

// vehicle builds a lot.Vehicle from all the records of one plate, which it sorts in place. The highest-ranked record
// wins, and the rest become conflicts.
func (e *entries) vehicle(records []uint32) lot.Vehicle {
	if len(records) > 1 {
		slices.SortFunc(records, func(a, b uint32) int {
			x, y := e.at(a), e.at(b)
			return -compareRank(x.stamp, e.dot(x), y.stamp, e.dot(y))
		})
	}
	entry := func(n uint32) lot.Entry {
		r := e.at(n)
		return lot.Entry{Gate: r.gate(), Node: e.replicas[r.replica].Node(), Since: time.UnixMilli(r.wall)}
	}
	v := lot.Vehicle{Plate: e.plate(records[0]), Entry: entry(records[0])}
	for _, n := range records[1:] {
		v.Conflicts = append(v.Conflicts, entry(n))
	}
	return v
}

// vehicles yields the vehicles whose plates begin with prefix, sorted by plate. It also works on a frozen
// copy.
func (e *entries) vehicles(prefix string) iter.Seq[lot.Vehicle] {
	return func(yield func(lot.Vehicle) bool) {
		var keys []sortKey
		if prefix == "" {
			keys = make([]sortKey, 0, e.count)
		}
		for n, r := range e.all {
			if prefix == "" || bytes.HasPrefix(r.plate[:], []byte(prefix)) || strings.HasPrefix(string(e.longPlates[n]), prefix) {
				keys = append(keys, e.sortKey(n))
			}
		}
		slices.SortFunc(keys, e.compare)
		var records []uint32
		for i, key := range keys {
			records = append(records, key.record)
			if i+1 < len(keys) && e.compare(key, keys[i+1]) == 0 {
				continue
			}
			if !yield(e.vehicle(records)) {
				return
			}
			records = records[:0]
		}
	}
}
