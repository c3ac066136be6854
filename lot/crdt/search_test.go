package crdt

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parking/lot"

	"pgregory.net/rapid"
)

// Whatever the limit and the order of entry, Search must find the lowest and the highest match, and list each plate once.
func TestSearch(t *testing.T) {
	plates := rapid.StringMatching(`[aAbäÄ]{1,3}(東京東京東京)?`)
	rapid.Check(t, func(t *rapid.T) {
		larry, gary := New(NewReplica("larry", 1), DefaultLog), New(NewReplica("gary", 2), DefaultLog)
		for _, p := range rapid.SliceOfN(plates, 0, 30).Draw(t, "plates") {
			larry.Enter(t0, lot.Plate(p), 1)
			if rapid.Bool().Draw(t, "twice") {
				larry.Join(gary.Enter(t0, lot.Plate(p), 2))
			}
		}
		prefix := rapid.StringMatching(`[aAÄ]{0,2}`).Draw(t, "prefix")
		limit := rapid.SampledFrom([]int{0, 100}).Draw(t, "limit")
		want := slices.DeleteFunc(slices.Sorted(larry.Plates()), func(p lot.Plate) bool {
			return !strings.HasPrefix(strings.ToLower(string(p)), strings.ToLower(prefix))
		})
		if limit == 0 && len(want) > 2 {
			want = []lot.Plate{want[0], want[len(want)-1]}
		}

		if got := larry.Snapshot().Search(prefix, limit); !slices.Equal(got, want) {
			t.Errorf("Search(%q, %d) = %q, want %q", prefix, limit, got, want)
		}
	})
}

func BenchmarkSearch(b *testing.B) {
	const vehicles = 1_000_000
	for order, step := range map[string]int{"ascending": 1, "descending": vehicles - 1, "scattered": 618_033} {
		d := New(NewReplica("larry", 1), DefaultLog)
		for i := range vehicles {
			d.Enter(t0, lot.Plate(fmt.Sprintf("CAR %06d", i*step%vehicles)), 1)
		}
		b.Run(order, func(b *testing.B) {
			for b.Loop() {
				d.Snapshot().Search("car", 100)
			}
		})
	}
}
