// Package spans implements sets of sequence numbers as sorted ranges, which is compact when most numbers are
// consecutive.
package spans

import (
	"math"
	"slices"
	"sort"
)

// A Set holds numbers below 2^64-1. Its spans are sorted, and never overlap or touch. The zero value is empty.
type Set []Span

// A Span is the inclusive range from First to Last.
type Span struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// search returns the index of the first span with Last >= n, or len(s).
func (s Set) search(n uint64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].Last >= n })
}

// Has reports whether n is in the set.
func (s Set) Has(n uint64) bool { return s.Covers(Span{n, n}) }

// Covers reports whether the set contains all of x.
func (s Set) Covers(x Span) bool {
	i := s.search(x.Last)
	return i < len(s) && s[i].First <= x.First
}

// Max returns the end of the span that starts at 1, or 0 if there is none. This is the set's entry in a version vector.
func (s Set) Max() uint64 {
	if len(s) > 0 && s[0].First == 1 {
		return s[0].Last
	}
	return 0
}

// Cloud returns the dot cloud: the numbers beyond the first gap, above [Set.Max]. The result aliases s.
func (s Set) Cloud() Set {
	if s.Max() > 0 {
		return s[1:]
	}
	return s
}

// Last returns the highest number, or 0 if the set is empty.
func (s Set) Last() uint64 {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)-1].Last
}

// Size returns how many numbers are in the set.
func (s Set) Size() (n uint64) {
	for _, x := range s {
		n += x.Last - x.First + 1
	}
	return n
}

// Each yields the numbers in the set in ascending order.
func (s Set) Each(yield func(uint64) bool) {
	for _, x := range s {
		for n := x.First; n <= x.Last; n++ {
			if !yield(n) {
				return
			}
		}
	}
}

// Insert adds n and reports whether it was new. Unless the number of spans changes, it updates them in place.
func (s *Set) Insert(n uint64) bool {
	if last := len(*s) - 1; last >= 0 && n > 0 && (*s)[last].Last == n-1 { // fast path: numbers usually arrive in order
		(*s)[last].Last = n
		return true
	}
	if s.Has(n) {
		return false
	}
	s.merge(Span{n, n})
	return true
}

// Add inserts all of x and returns the parts that were new.
func (s *Set) Add(x Span) (fresh []Span) {
	fresh = Set{x}.Without(*s)
	s.merge(x)
	return fresh
}

// merge inserts x, coalescing it with any spans that it overlaps or touches.
func (s *Set) merge(x Span) {
	all := *s
	from := all.search(x.First - min(x.First, 1))
	to := from
	for ; to < len(all) && all[to].First <= x.Last+1; to++ {
		x = Span{min(x.First, all[to].First), max(x.Last, all[to].Last)}
	}
	*s = slices.Replace(all, from, to, x)
}

// Union returns the union of s and o as a new set.
func (s Set) Union(o Set) Set {
	all := slices.Clone(s)
	for _, x := range o {
		all.merge(x)
	}
	return all
}

// Without returns the difference s - o as a new set.
func (s Set) Without(o Set) Set {
	gaps := make(Set, 0, len(o)+1)
	next := uint64(0) // start of the next gap in o
	for _, x := range o {
		if x.First > next {
			gaps = append(gaps, Span{next, x.First - 1})
		}
		next = x.Last + 1
	}
	return s.Meet(append(gaps, Span{next, math.MaxUint64}))
}

// Meet returns the intersection of s and o as a new set.
func (s Set) Meet(o Set) (both Set) {
	for len(s) > 0 && len(o) > 0 {
		overlap := Span{max(s[0].First, o[0].First), min(s[0].Last, o[0].Last)}
		if overlap.First <= overlap.Last {
			both = append(both, overlap)
		}
		if s[0].Last < o[0].Last {
			s = s[1:]
		} else {
			o = o[1:]
		}
	}
	return both
}
