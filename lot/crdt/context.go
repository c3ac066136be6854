package crdt

import (
	"iter"
	"maps"
	"slices"

	"parking/lot/spans"
)

// A Version is a causal context: the set of dots that a replica has seen. It is equivalent to a version vector plus a
// dot cloud for the dots that arrived out of order. The zero value is empty, and versions returned by this package are
// immutable.
type Version struct{ seqs map[Replica]spans.Set }

// Contains reports whether d is in v.
func (v Version) Contains(d Dot) bool { return v.seqs[d.Replica].Has(d.Seq) }

// Max returns r's entry in the version vector: the highest n such that v contains r's dots 1 to n.
func (v Version) Max(r Replica) uint64 { return v.seqs[r].Max() }

// Of restricts v to one node's dots. The result can span several replicas, because every restart creates a new one.
func (v Version) Of(node string) Version {
	of := Version{maps.Clone(v.seqs)}
	maps.DeleteFunc(of.seqs, func(rep Replica, _ spans.Set) bool { return rep.Node() != node })
	return of
}

// Lag counts the dots in v's gaps: those that are missing although a later dot from the same replica is present.
func (v Version) Lag() (n uint64) {
	for _, s := range v.seqs {
		n += s.Last() - s.Size()
	}
	return n
}

// Covers reports whether v contains every dot of o.
func (v Version) Covers(o Version) bool {
	for rep, theirs := range o.seqs {
		if slices.ContainsFunc(theirs, func(x spans.Span) bool { return !v.seqs[rep].Covers(x) }) {
			return false
		}
	}
	return true
}

// Meet returns the intersection of v and o.
func (v Version) Meet(o Version) Version {
	both := Version{make(map[Replica]spans.Set, len(v.seqs))}
	for rep, ours := range v.seqs {
		both.set(rep, ours.Meet(o.seqs[rep]))
	}
	return both
}

// Seen yields each replica in sorted order, with its sequence numbers. The caller must not modify the sets.
func (v Version) Seen() iter.Seq2[Replica, spans.Set] {
	return func(yield func(Replica, spans.Set) bool) {
		for _, rep := range slices.SortedFunc(maps.Keys(v.seqs), Replica.Compare) {
			if !yield(rep, v.seqs[rep]) {
				return
			}
		}
	}
}

// set replaces rep's sequence numbers, dropping rep from v if s is empty.
func (v Version) set(rep Replica, s spans.Set) {
	v.seqs[rep] = s
	if len(s) == 0 {
		delete(v.seqs, rep)
	}
}

// add inserts d and reports whether it was new. It updates h incrementally so that h stays equal to v.hash().
func (v *Version) add(d Dot, h *hashSum) (isNew bool) {
	before := v.seqs[d.Replica]
	oldMax := before.Max()
	s := before
	if !s.Insert(d.Seq) {
		return false
	}
	if v.seqs == nil {
		v.seqs = make(map[Replica]spans.Set)
	}
	if len(s) != len(before) { // otherwise Insert updated the stored set in place
		v.seqs[d.Replica] = s
	}
	newMax := s.Max()
	if newMax == oldMax {
		h.add(factHash(tagCloud, d))
		return true
	}
	if oldMax > 0 {
		h.remove(factHash(tagVector, Dot{d.Replica, oldMax}))
	}
	for seq := d.Seq + 1; seq <= newMax; seq++ { // d filled a gap, so these dots move from the cloud to the vector
		h.remove(factHash(tagCloud, Dot{d.Replica, seq}))
	}
	h.add(factHash(tagVector, Dot{d.Replica, newMax}))
	return true
}

func (v Version) remove(d Dot) {
	v.set(d.Replica, v.seqs[d.Replica].Without(spans.Set{{First: d.Seq, Last: d.Seq}}))
}

// hash computes v's hash from scratch. It visits every dot in the cloud, so single insertions rely on add instead.
func (v Version) hash() (h hashSum) {
	for rep, s := range v.seqs {
		if top := s.Max(); top > 0 {
			h.add(factHash(tagVector, Dot{rep, top}))
		}
		for seq := range s.Cloud().Each {
			h.add(factHash(tagCloud, Dot{rep, seq}))
		}
	}
	return h
}

func (v *Version) union(o Version) {
	if v.seqs == nil {
		v.seqs = make(map[Replica]spans.Set, len(o.seqs))
	}
	for rep, theirs := range o.seqs {
		v.seqs[rep] = v.seqs[rep].Union(theirs)
	}
}

// clone returns a deep copy of v. The copied sets share one backing array to save allocations.
func (v Version) clone() Version {
	n := 0
	for _, s := range v.seqs {
		n += len(s)
	}
	c := Version{make(map[Replica]spans.Set, len(v.seqs))}
	all := make(spans.Set, 0, n)
	for rep, s := range v.seqs {
		all = append(all, s...)
		c.seqs[rep] = slices.Clip(all[len(all)-len(s):])
	}
	return c
}
