package crdt

import (
	"iter"
	"maps"
	"slices"

	"parking/lot/spans"
)

// A Version is a causal context: the set of dots (IDs of mutations) that a replica has seen. The zero value is empty.
// Versions that this package returns never change.
type Version struct{ seqs map[Replica]spans.Set }

// Contains reports whether the replica has seen d.
func (v Version) Contains(d Dot) bool { return v.seqs[d.Replica].Has(d.Seq) }

// Max returns the highest n for which v contains all mutations of replica r from 1 to n.
func (v Version) Max(r Replica) uint64 { return v.seqs[r].Max() }

// Of returns the part of v with the mutations of one node. A node becomes a new replica each time it restarts, so this
// part can have several replicas.
func (v Version) Of(node string) Version {
	of := Version{maps.Clone(v.seqs)}
	maps.DeleteFunc(of.seqs, func(rep Replica, _ spans.Set) bool { return rep.Node() != node })
	return of
}

// Lag returns how many dots v lacks although it contains later dots of the same replicas.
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

// Meet returns the dots that are in both v and o.
func (v Version) Meet(o Version) Version {
	both := Version{make(map[Replica]spans.Set, len(v.seqs))}
	for rep, ours := range v.seqs {
		both.set(rep, ours.Meet(o.seqs[rep]))
	}
	return both
}

// Seen yields each replica with the sequence numbers of its dots in v. The replicas are sorted.
func (v Version) Seen() iter.Seq2[Replica, spans.Set] {
	return func(yield func(Replica, spans.Set) bool) {
		for _, rep := range slices.SortedFunc(maps.Keys(v.seqs), Replica.Compare) {
			if !yield(rep, v.seqs[rep]) {
				return
			}
		}
	}
}

// Replicas yields each replica r in v, together with v.Max(r). The replicas are sorted.
func (v Version) Replicas() iter.Seq2[Replica, uint64] {
	return func(yield func(Replica, uint64) bool) {
		for rep, s := range v.Seen() {
			if !yield(rep, s.Max()) {
				return
			}
		}
	}
}

// set replaces the sequence numbers of a replica in v.
func (v Version) set(rep Replica, s spans.Set) {
	v.seqs[rep] = s
	if len(s) == 0 {
		delete(v.seqs, rep)
	}
}

// add adds d to v, and updates h, which is the hash of v. It reports whether d was new.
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
	if len(s) != len(before) { // otherwise Insert has changed the set of v in place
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
	for seq := d.Seq + 1; seq <= newMax; seq++ { // d has closed the gap before these dots
		h.remove(factHash(tagCloud, Dot{d.Replica, seq}))
	}
	h.add(factHash(tagVector, Dot{d.Replica, newMax}))
	return true
}

// remove removes d from v.
func (v Version) remove(d Dot) {
	v.set(d.Replica, v.seqs[d.Replica].Without(spans.Set{{First: d.Seq, Last: d.Seq}}))
}

// hash computes the hash of v from all its dots. This is slow, so the method add updates the old hash instead.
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

// union adds every dot of o to v.
func (v *Version) union(o Version) {
	if v.seqs == nil {
		v.seqs = make(map[Replica]spans.Set, len(o.seqs))
	}
	for rep, theirs := range o.seqs {
		v.seqs[rep] = v.seqs[rep].Union(theirs)
	}
}

// clone returns a copy that shares no memory with v. It copies all sequence numbers into one slice, to save
// allocations.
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
