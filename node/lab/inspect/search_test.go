package inspect

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
)

func newLedger(name string) *replica.Store {
	return replica.New(lot.Host{Node: name, Incarnation: 1}, crdt.DefaultLog, time.Now, new(event.Bus))
}

// In a very large lot, Search scans only some of the plates, but must still find any exact match.
func TestSearchInLargeLot(t *testing.T) {
	l := newLedger("larry")
	l.Update(func(d *crdt.Document) []crdt.Mutation {
		for i := range maxSearch + 10 {
			d.Enter(time.Now(), lot.Plate(fmt.Sprint("P", i)), 1)
		}
		return nil
	})
	for _, i := range []int{0, 1, 2, maxSearch - 1, maxSearch, maxSearch + 1, maxSearch + 9} {
		p := lot.Plate(fmt.Sprint("P", i))
		if found := (&Inspector{cfg: Config{Replica: l}}).Search(string(p), 1); len(found) != 1 || found[0].Plate != p {
			t.Errorf("the search for %s finds %+v", p, found)
		}
	}
}

// Search must match plate prefixes case-insensitively, and respect the limit.
func TestSearch(t *testing.T) {
	l := newLedger("larry")
	l.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
		for _, p := range []lot.Plate{"ABC 3", "abc 1", "Abc 2", "AB", "B ABC", "ÄBC", "ab"} {
			ms = append(ms, d.Enter(time.Now(), p, 12))
		}
		return append(ms, d.Exit(time.Now(), "AB", 12))
	})
	for _, c := range []struct {
		prefix string
		limit  int
		want   []lot.Plate
	}{
		{"aBc", 9, []lot.Plate{"ABC 3", "Abc 2", "abc 1"}}, {"aBc", 3, []lot.Plate{"ABC 3", "Abc 2", "abc 1"}}, {"aBc", 2, []lot.Plate{"ABC 3", "Abc 2"}},
		{"abc 1", 9, []lot.Plate{"abc 1"}}, {"abc 12", 9, nil}, {"AB", 1, []lot.Plate{"ABC 3"}}, {"AB", 9, []lot.Plate{"ABC 3", "Abc 2", "ab", "abc 1"}},
		{"", 2, []lot.Plate{"ABC 3", "Abc 2"}}, {"X", 9, nil}, {"abc", 0, nil},
	} {
		var got []lot.Plate
		for _, v := range (&Inspector{cfg: Config{Replica: l}}).Search(c.prefix, c.limit) {
			got = append(got, v.Plate)
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("up to %d plates with %q: %q, want %q", c.limit, c.prefix, got, c.want)
		}
	}
}
