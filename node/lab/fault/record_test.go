package fault

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"parking/node/testkit"
)

// Three replicas of a fault record heal links, update endpoints and merge in random order. They must converge, and keep
// exactly the links that none of them healed.
func TestRecordsConverge(t *testing.T) {
	seed := testkit.Seed(t)
	random, names := rand.New(rand.NewPCG(seed, 0)), []string{"a", "b", "c", "d"}
	send := func(r record) record {
		arrived, err := decodeRecord(encodeRecord(r))
		if err != nil {
			t.Fatal(err)
		}
		return arrived
	}
	for range 1000 {
		first := record{
			Fault:     Fault{ID: 1, By: "a", Keep: true, Links: cutsBetween([][]string{names[:2], names[2:]})},
			endpoints: make(map[string]endpoint),
		}
		for _, name := range names {
			first.endpoints[name] = endpoint{addr: "10.0.0.1:1"}
		}
		copies, want := []record{first, first, first}, maps.Clone(first.Links)
		for range random.IntN(30) {
			r, a, b := &copies[random.IntN(3)], names[random.IntN(4)], names[random.IntN(4)]
			switch _, isEndpoint := r.endpoints[a]; random.IntN(3) {
			case 0:
				isHealed := func(l Link) bool { return l == Link{a, b} || a == b && l.touches(a) }
				*r = r.heal(healing{at: time.Now()}, isHealed)
				maps.DeleteFunc(want, func(l Link, _ Effect) bool { return isHealed(l) })
			case 1:
				*r = r.merge(send(copies[random.IntN(3)]))
			default:
				if isEndpoint {
					*r = r.withEndpoint(a, endpoint{incarnation: random.Uint64N(3), addr: "10.0.0.1:1", isMissed: random.IntN(2) == 0})
				}
			}
		}
		all := slices.Clone(copies)
		for i := range copies {
			for _, j := range random.Perm(3) {
				copies[i] = copies[i].merge(send(all[j]))
			}
			r := copies[i]
			if !maps.Equal(r.Links, want) || !r.equal(copies[0]) || !slices.Equal(slices.Sorted(maps.Keys(r.endpoints)), r.names()) {
				t.Fatalf("node %d has %+v, and node 0 %+v; want the links %v", i, r, copies[0], want)
			}
		}
	}
}

// At capacity, the oldest tombstones must be evicted. Receiving an evicted tombstone again must not count as a change,
// or two nodes would exchange tombstones for ever.
func TestTombstonesAreLimited(t *testing.T) {
	s := state{records: make(map[uint64]record), learned: make(map[uint64]uint64)}
	tombstone := func(id uint64) record {
		return record{Fault: Fault{ID: id}, healed: healing{at: time.Unix(int64(id), 0)}}
	}
	s.put(record{Fault: Fault{ID: 1, Node: "a"}, endpoints: map[string]endpoint{"a": {}}})
	for id := range uint64(2*maxRecords + 10) {
		s.put(tombstone(id + 2))
	}
	if _, hasLatest := s.records[2*maxRecords+11]; s.put(tombstone(2)) || !hasLatest || len(s.records) != 2*maxRecords || len(s.active()) != 1 {
		t.Errorf("%d records, %d of them active; the latest is among them: %t", len(s.records), len(s.active()), hasLatest)
	}
}
