package spans

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A mapSet is a naive reference implementation of Set.
type mapSet map[uint64]bool

func (p mapSet) has(x Span) bool {
	for n := x.First; n <= x.Last; n++ {
		if !p[n] {
			return false
		}
	}
	return true
}

// difference describes how s differs from want, or returns "" if they match.
func difference(s Set, want mapSet) string {
	numbers := slices.Sorted(maps.Keys(want))
	if got := slices.Collect(s.Each); !slices.Equal(got, numbers) {
		return fmt.Sprintf("%v are %v, not %v", s, got, numbers)
	}
	top, last := uint64(0), uint64(0)
	for want[top+1] {
		top++
	}
	if len(numbers) > 0 {
		last = numbers[len(numbers)-1]
	}
	beyond := uint64(len(want)) - top
	if want[0] && top > 0 {
		beyond = uint64(len(want)) // if the set contains 0, Max is 0 and Cloud is the whole set
		top = 0
	}
	if s.Max() != top || s.Last() != last || s.Size() != uint64(len(want)) || s.Cloud().Size() != beyond {
		return fmt.Sprintf("%v: maximum %d, last %d, size %d, cloud %v", s, s.Max(), s.Last(), s.Size(), s.Cloud())
	}
	for i := 1; i < len(s); i++ {
		if s[i].First <= s[i-1].Last+1 {
			return fmt.Sprintf("%v touch", s)
		}
	}
	for n := range uint64(40) {
		if s.Has(n) != want[n] {
			return fmt.Sprintf("%v has %d: got %v, want %v", s, n, s.Has(n), want[n])
		}
	}
	return ""
}

func drawSpan(t *rapid.T, from uint64) Span {
	first := rapid.Uint64Range(from, 30).Draw(t, "first")
	return Span{first, rapid.Uint64Range(first, min(first+8, 30)).Draw(t, "last")}
}

func drawSet(t *rapid.T) (s Set, want mapSet) {
	want = make(mapSet)
	from := rapid.Uint64Range(0, 1).Draw(t, "from")
	for range rapid.IntRange(0, 20).Draw(t, "additions") {
		if x := drawSpan(t, from); rapid.Bool().Draw(t, "whole") {
			for _, f := range s.Add(x) {
				for n := f.First; n <= f.Last; n++ {
					if want[n] || n < x.First || n > x.Last {
						t.Fatalf("%d is not new in %v", n, x)
					}
					want[n] = true
				}
			}
			if !want.has(x) {
				t.Fatalf("Add(%v) does not return all new numbers", x)
			}
		} else if s.Insert(x.First) == want[x.First] {
			t.Fatalf("Insert(%d) does not return %v", x.First, !want[x.First])
		} else {
			want[x.First] = true
		}
		if diff := difference(s, want); diff != "" {
			t.Fatal(diff)
		}
	}
	return s, want
}

func TestSetEqualsAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, inA := drawSet(t)
		b, inB := drawSet(t)
		both, either, onlyA := make(mapSet), maps.Clone(inA), maps.Clone(inA)
		for n := range inB {
			either[n] = true
			delete(onlyA, n)
			if inA[n] {
				both[n] = true
			}
		}
		if diff := difference(a.Union(b), either); diff != "" {
			t.Fatal("union: " + diff)
		}
		if diff := difference(a.Meet(b), both); diff != "" {
			t.Fatal("meet: " + diff)
		}
		if diff := difference(a.Without(b), onlyA); diff != "" {
			t.Fatal("without: " + diff)
		}
		if x := drawSpan(t, 0); a.Covers(x) != inA.has(x) {
			t.Fatalf("%v covers %v: %v", a, x, a.Covers(x))
		}
		if diff := difference(a, inA) + difference(b, inB); diff != "" {
			t.Fatal("an operand has changed: " + diff)
		}
	})
}
