package crdt

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
	"unique"

	"parking/lot"
)

// MaxSeq is the highest valid sequence number. No replica ever makes so many mutations.
const MaxSeq = 1<<48 - 1

// A Replica identifies one process of a node. It has the node's name, and an incarnation, which is a random
// number from the start of the process. Replicas are small and comparable.
type Replica struct{ id unique.Handle[identity] }

type identity struct {
	node        string
	incarnation uint64
	hash        uint64
}

// NewReplica returns the replica with this name and incarnation.
func NewReplica(node string, incarnation uint64) Replica {
	h := mix(incarnation)
	for i := range len(node) {
		h = mix(h ^ uint64(node[i]))
	}
	return Replica{unique.Make(identity{node, incarnation, h})}
}

// ReplicaOf returns the replica of a process.
func ReplicaOf(h lot.Host) Replica { return NewReplica(h.Node, h.Incarnation) }

// Host returns the process that r identifies.
func (r Replica) Host() lot.Host { return lot.Host{Node: r.Node(), Incarnation: r.Incarnation()} }

// Node returns the node's name.
func (r Replica) Node() string { return r.id.Value().node }

// Incarnation returns the random number that distinguishes the processes of a node.
func (r Replica) Incarnation() uint64 { return r.id.Value().incarnation }

// String returns the form name/incarnation.
func (r Replica) String() string {
	if r == (Replica{}) {
		return "-"
	}
	return fmt.Sprintf("%s/%016x", r.Node(), r.Incarnation())
}

// Compare orders replicas by name, then by incarnation.
func (r Replica) Compare(o Replica) int {
	if r == o {
		return 0
	}
	a, b := r.id.Value(), o.id.Value()
	return cmp.Or(strings.Compare(a.node, b.node), cmp.Compare(a.incarnation, b.incarnation))
}

// A Dot identifies a mutation by the replica that made it and a sequence number. Each replica counts from 1.
type Dot struct {
	Replica Replica
	Seq     uint64
}

// String returns the form name/incarnation:sequence.
func (d Dot) String() string { return fmt.Sprintf("%v:%d", d.Replica, d.Seq) }

// Hash returns a 64-bit hash of the dot.
func (d Dot) Hash() uint64 { return mix(d.Replica.id.Value().hash + mix(d.Seq)) }

// compare orders dots by replica, then by sequence number.
func (d Dot) compare(o Dot) int {
	return cmp.Or(d.Replica.Compare(o.Replica), cmp.Compare(d.Seq, o.Seq))
}

// A dotIndex maps dots to numbers above 0, such as the places of their mutations in a log. To save memory, it keeps the
// numbers of 64 consecutive dots together: most dots of a replica are consecutive. The zero value is empty.
type dotIndex struct {
	blocks  map[Dot]*[64]uint32
	lastKey Dot         // the key that add used last
	last    *[64]uint32 // blocks[lastKey]; it saves most look-ups, because dots mostly come in order
}

// blockKey returns the key under which dotIndex.blocks has the number of d. 64 consecutive dots have the same key.
func (d Dot) blockKey() Dot { return Dot{d.Replica, d.Seq >> 6} }

// find returns the number of a dot, or 0 if the index lacks the dot.
func (x *dotIndex) find(d Dot) uint32 {
	key := d.blockKey()
	if x.last != nil && key == x.lastKey {
		return x.last[d.Seq&63]
	}
	if block := x.blocks[key]; block != nil {
		return block[d.Seq&63]
	}
	return 0
}

func (x *dotIndex) add(d Dot, n uint32) {
	if key := d.blockKey(); x.last == nil || key != x.lastKey {
		if x.blocks == nil {
			x.blocks = make(map[Dot]*[64]uint32)
		}
		x.lastKey = key
		x.last = x.blocks[key]
		if x.last == nil {
			x.last = new([64]uint32)
			x.blocks[key] = x.last
		}
	}
	x.last[d.Seq&63] = n
}

// remove removes a dot that is in the index.
func (x *dotIndex) remove(d Dot) {
	key := d.blockKey()
	block := x.blocks[key]
	block[d.Seq&63] = 0
	if *block == ([64]uint32{}) {
		delete(x.blocks, key)
		if key == x.lastKey {
			x.last = nil
		}
	}
}

// A dotSet is a set of dots. The zero value is empty.
type dotSet struct{ index dotIndex }

func (s *dotSet) add(d Dot)      { s.index.add(d, 1) }
func (s *dotSet) has(d Dot) bool { return s.index.find(d) != 0 }

// all yields the dots in random order.
func (s *dotSet) all(yield func(Dot) bool) {
	for key, block := range s.index.blocks {
		for i, n := range block {
			if n != 0 && !yield(Dot{key.Replica, key.Seq<<6 + uint64(i)}) {
				return
			}
		}
	}
}

// A Digest is a 128-bit hash of a document: its causal context, live values and early removals. It does not depend on
// the order in which mutations came. Different documents have equal digests with a probability of at most 2^-64. A
// Digest does not protect against forgery: only nodes with the cluster's cookie can send one, and those nodes may
// change the lot anyway.
type Digest [16]byte

// String returns the first 32 bits for people: "3f9a c201".
func (d Digest) String() string { return hex.EncodeToString(d[:2]) + " " + hex.EncodeToString(d[2:4]) }

// A hashSum is the hash of a set of facts about dots, for example that the value of a dot is live. It adds up the
// hashes of the facts, modulo 2^64 in each half. So it is cheap to add or remove a fact, and the order of the facts
// does not matter.
type hashSum struct{ hi, lo uint64 }

// The tags distinguish the facts about a dot, so that each fact has a hash of its own.
const (
	tagVector uint64 = iota + 1 // the replica's dots from 1 to this one have been seen
	tagCloud                    // the dot has been seen, but an earlier one is missing
	tagLive                     // the dot's value is live
	tagEarly                    // the dot was superseded before its mutation arrived
)

// factHash returns the hash of one fact about a dot.
func factHash(tag uint64, d Dot) hashSum {
	h := d.Replica.id.Value().hash ^ mix(tag)
	return hashSum{mix(h + mix(d.Seq)), mix(mix(h^0x6a09e667f3bcc909) + d.Seq)}
}

func (s *hashSum) add(f hashSum) {
	s.hi += f.hi
	s.lo += f.lo
}

func (s *hashSum) remove(f hashSum) {
	s.hi -= f.hi
	s.lo -= f.lo
}

func (s hashSum) digest() (d Digest) {
	binary.BigEndian.PutUint64(d[:8], s.hi)
	binary.BigEndian.PutUint64(d[8:], s.lo)
	return d
}

// mix is the finalizer of SplitMix64 (Steele, Lea and Flood 2014): a bijection in which each output
// bit depends on every input bit.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
