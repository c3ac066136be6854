package crdt

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parking/lot"
)

// entries has the live entries of a document, with an index by plate and an index by dot. An entry takes
// about 75 bytes, so a million entries fit into 75 MB. Records refer to each other by number and contain no
// pointers, so that the garbage collector does not have to scan them.
//
// Readers use a frozen copy, which shares the pages of records with the original. The first change to a page
// after a freeze copies that page.
type entries struct {
	pages      []*page       // record n is in page n>>pageBits
	pageGen    []uint64      // for each page, the value of generation when it was made; later frozen copies share the page
	generation atomic.Uint64 // the number of frozen copies so far
	firstFree  uint32        // the first record in the list of free records, or 0
	highWater  uint32        // the highest number of a record that ever had an entry; record 0 never has an entry

	seed       maphash.Seed
	byHash     map[uint32]uint32    // the first record whose plate has this hash; record.next leads to the others
	byDot      dotIndex             // the record of each dot
	longPlates map[uint32]lot.Plate // the plates that are too long for their records, by the number of the record

	replicas     []Replica // records refer to a replica by its index
	replicaIndex map[Replica]uint32

	plateCount int     // the number of different plates
	count      int     // the number of live entries
	liveHash   hashSum // the sum of the hashes of all dots with a live entry
}

const (
	pageBits = 8
	pageSize = 1 << pageBits
)

type page [pageSize]record

// A record stores a live entry in 48 bytes.
type record struct {
	plate   [16]byte // padded with zeros; only zeros if the plate is in entries.longPlates
	stamp   Stamp
	wall    int64
	seqGate uint64 // sequence number << 16 | gate; 0 if the record is free
	replica uint32 // the index in entries.replicas
	next    uint32 // the next record with the same hash, or the next free one; 0 at the end of the list
}

func newEntries() *entries {
	return &entries{
		seed:         maphash.MakeSeed(),
		byHash:       make(map[uint32]uint32),
		replicaIndex: make(map[Replica]uint32),
	}
}

func (r *record) gate() lot.GateID { return lot.GateID(r.seqGate & 0xffff) }

// at returns record n. Callers must not change the record.
func (e *entries) at(n uint32) *record { return &e.pages[n>>pageBits][n&(pageSize-1)] }

// mutableRecord returns record n so that the caller can change it. If a frozen copy shares the page of the record,
// mutableRecord first makes a copy of the page.
func (e *entries) mutableRecord(n uint32) *record {
	i := n >> pageBits
	if e.pageGen[i] != e.generation.Load() {
		own := *e.pages[i]
		e.pages[i] = &own
		e.pageGen[i] = e.generation.Load()
	}
	return e.at(n)
}

// freeze returns a copy that callers can read while e changes. The copy shares the pages of records with
// e, and lacks the indexes, so methods that need an index do not work on it.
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

// inlinePlate returns the plate in the record, which is empty if the plate is too long for the record.
func (r *record) inlinePlate() []byte { return bytes.TrimRight(r.plate[:], "\x00") }

// plate returns the plate of record n.
func (e *entries) plate(n uint32) lot.Plate {
	if r := e.at(n); r.plate[0] != 0 {
		return lot.Plate(r.inlinePlate())
	}
	return e.longPlates[n]
}

// compare orders records by plate.
func (e *entries) compare(a, b uint32) int {
	x, y := e.at(a), e.at(b)
	if x.plate[0] != 0 && y.plate[0] != 0 {
		return bytes.Compare(x.plate[:], y.plate[:])
	}
	return cmp.Compare(e.plate(a), e.plate(b))
}

// hasPlate reports whether p is the plate of record n.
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

// firstRecord returns the number of the first record of a plate, or 0 if there is none.
func (e *entries) firstRecord(p lot.Plate) uint32 { return e.search(e.byHash[e.hash(p)], p) }

// search returns the first record with plate p in the list that begins with record n, or 0 if there is none.
func (e *entries) search(n uint32, p lot.Plate) uint32 {
	for n != 0 && !e.hasPlate(n, p) {
		n = e.at(n).next
	}
	return n
}

// withPlate yields the records of plate p.
func (e *entries) withPlate(p lot.Plate) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for n := e.firstRecord(p); n != 0; n = e.search(e.at(n).next, p) {
			if !yield(n) {
				return
			}
		}
	}
}

// dots returns the dots of the entries of a plate.
func (e *entries) dots(p lot.Plate) (dots []Dot) {
	for n := range e.withPlate(p) {
		dots = append(dots, e.dot(e.at(n)))
	}
	return dots
}

// find returns the number of the record with this dot, or 0 if there is none.
func (e *entries) find(dot Dot) uint32 { return e.byDot.find(dot) }

// add adds an entry. The dot must be new.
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

// remove removes record n.
func (e *entries) remove(n uint32) {
	r := e.mutableRecord(n)
	dot := e.dot(r)
	p := e.longPlates[n]
	if r.plate[0] != 0 {
		p = lot.Plate(r.inlinePlate()) // saves an allocation: unlike the result of e.plate, p stays on the stack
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

// all yields the live records in the order of their numbers. The caller may remove a
// record in the body of the loop.
func (e *entries) all(yield func(uint32, *record) bool) {
	for n := uint32(1); n <= e.highWater; n++ {
		if r := e.at(n); r.seqGate != 0 && !yield(n, r) {
			return
		}
	}
}

// mutation returns the mutation that added record n, without the dots that the mutation superseded.
func (e *entries) mutation(n uint32) Mutation {
	r := e.at(n)
	return Mutation{Dot: e.dot(r), Stamp: r.stamp, Kind: Entry, Plate: e.plate(n), Gate: r.gate(), Wall: r.wall}
}

// vehicle makes a lot.Vehicle from records, which must be all records of one plate. The record with the highest rank
// wins; the others are conflicts.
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
		records := make([]uint32, 0, e.count)
		for n, r := range e.all {
			if prefix == "" || bytes.HasPrefix(r.plate[:], []byte(prefix)) || strings.HasPrefix(string(e.longPlates[n]), prefix) {
				records = append(records, n)
			}
		}
		slices.SortFunc(records, e.compare)
		for len(records) > 0 {
			i := 1
			for i < len(records) && e.compare(records[0], records[i]) == 0 {
				i++
			}
			if !yield(e.vehicle(records[:i])) {
				return
			}
			records = records[i:]
		}
	}
}
