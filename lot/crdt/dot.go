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

// MaxSeq is the highest valid sequence number, far more than any replica will reach.
const MaxSeq = 1<<48 - 1

// A Replica identifies one process of a node by the node's name and an incarnation, chosen at random on startup.
// Replicas are interned, so they are cheap to copy and to compare with ==.
type Replica struct{ id unique.Handle[identity] }

type identity struct {
	node        string
	incarnation uint64
	hash        uint64
}

// NewReplica returns the replica with this name and incarnation. Give each new [Document] a random incarnation, or its
// dots would repeat those of an earlier run, and peers would drop its mutations as duplicates.
func NewReplica(node string, incarnation uint64) Replica {
	h := mix(incarnation)
	for i := range len(node) {
		h = mix(h ^ uint64(node[i]))
	}
	return Replica{unique.Make(identity{node, incarnation, h})}
}

// ReplicaOf is the inverse of [Replica.Host].
func ReplicaOf(h lot.Host) Replica { return NewReplica(h.Node, h.Incarnation) }

// Host returns the process that r identifies.
func (r Replica) Host() lot.Host { return lot.Host{Node: r.Node(), Incarnation: r.Incarnation()} }

// Node returns the node's name.
func (r Replica) Node() string { return r.id.Value().node }

// Incarnation returns the random number that distinguishes the processes of a node.
func (r Replica) Incarnation() uint64 { return r.id.Value().incarnation }

// String formats r as name/incarnation, or "-" for the zero Replica.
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

// String formats d as name/incarnation:sequence.
func (d Dot) String() string { return fmt.Sprintf("%v:%d", d.Replica, d.Seq) }

func (d Dot) compare(o Dot) int {
	return cmp.Or(d.Replica.Compare(o.Replica), cmp.Compare(d.Seq, o.Seq))
}

// A dotIndex maps dots to non-zero integers, such as record numbers. A replica's dots are mostly consecutive, so it
// saves memory by storing their values in blocks of 64. The zero value is an empty index.
type dotIndex struct {
	blocks  map[Dot]*[64]uint32
	lastKey Dot         // key of the block that add used most recently
	last    *[64]uint32 // caches blocks[lastKey], since dots usually arrive in order
}

// blockKey returns the key of d's block in a dotIndex.
func (d Dot) blockKey() Dot { return Dot{d.Replica, d.Seq >> 6} }

// find returns the value stored for d, or 0 if there is none.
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

// remove deletes d, which must be present, and frees its block if that leaves it empty.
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

type dotSet struct{ index dotIndex }

func (s *dotSet) add(d Dot)      { s.index.add(d, 1) }
func (s *dotSet) has(d Dot) bool { return s.index.find(d) != 0 }

func (s *dotSet) all(yield func(Dot) bool) {
	for key, block := range s.index.blocks {
		for i, n := range block {
			if n != 0 && !yield(Dot{key.Replica, key.Seq<<6 + uint64(i)}) {
				return
			}
		}
	}
}

// A Digest is a 128-bit hash of a document's causal context and of the dots of its live values and early removals. It
// is independent of the order in which mutations arrived. The probability of an accidental collision is at most 2^-64.
//
// The hash is not cryptographic. Only nodes with the cluster's cookie can send a digest, and they can change the lot
// anyway.
type Digest [16]byte

// String abbreviates d to its first 32 bits, as in "3f9a c201".
func (d Digest) String() string { return hex.EncodeToString(d[:2]) + " " + hex.EncodeToString(d[2:4]) }

// A hashSum is an incremental hash of a set of facts, such as "this dot is live". It is the sum of the facts' hashes,
// modulo 2^64 in each half, so facts can be added and removed cheaply and in any order.
type hashSum struct{ hi, lo uint64 }

// Each kind of fact has its own tag, so that different facts about one dot hash differently.
const (
	tagVector uint64 = iota + 1 // the dot is its replica's entry in the version vector
	tagCloud                    // the dot is in the dot cloud
	tagLive                     // the dot's value is live
	tagEarly                    // the dot was superseded before its mutation arrived
)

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

// mix is the finaliser of SplitMix64 (Steele, Lea and Flood 2014): a bijection in which each output
// bit depends on every input bit.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
