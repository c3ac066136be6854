package crdt

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
)

// After random mutations and partial replication, queries for mutations and vehicles must agree with a linear scan of
// what the document has seen.
func TestQueriesMatchPlainSearch(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		var docs []*Document
		for i := range uint64(3) {
			docs = append(docs, New(NewReplica([]string{"curly", "larry", "larry"}[i], i+1), DefaultLog))
		}
		has := make([]map[Dot]Mutation, len(docs)) // the mutations each document has seen
		for i := range has {
			has[i] = make(map[Dot]Mutation)
		}
		var all []Mutation
		for step := range 150 {
			i, now := random.IntN(3), t0.Add(time.Duration(step)*time.Millisecond)
			plate, gate := lot.Plate(fmt.Sprint("PLATE ", random.IntN(12))), lot.GateID(1+random.IntN(12))
			if step%12 == 0 {
				plate += " WITH MANY LETTERS"
			}
			var m Mutation
			switch random.IntN(5) {
			case 0, 1:
				m = docs[i].Enter(now, plate, gate)
			case 2, 3:
				m = docs[i].Exit(now, plate, gate)
			default:
				m = docs[i].Set(now, fmt.Sprint("key ", random.IntN(3)), []byte{byte(step)})
			}
			all, has[i][m.Dot] = append(all, m), m
			for range random.IntN(3) {
				to, m := random.IntN(3), all[random.IntN(len(all))]
				docs[to].Join(m)
				has[to][m.Dot] = m
			}
		}
		for i, d := range docs {
			name := fmt.Sprintf("seed %d, document %d", seed, i)
			search := func(isWanted func(Mutation) bool) (dots []Dot) {
				for dot, m := range has[i] {
					if isWanted(m) {
						dots = append(dots, dot)
					}
				}
				slices.SortFunc(dots, Dot.compare)
				return dots
			}
			check := func(what string, got, want []Dot) {
				t.Helper()
				slices.SortFunc(got, Dot.compare)
				if !slices.Equal(got, want) {
					t.Errorf("%s: %s finds %v, want %v", name, what, got, want)
				}
			}
			for _, o := range docs {
				v := o.Version()
				own, isComplete := d.Own(v)
				check("Own", dotsOf(own), search(func(m Mutation) bool { return m.Dot.Replica == d.Self() && !v.Contains(m.Dot) }))
				if !isComplete {
					t.Errorf("%s: the log lacks own mutations", name)
				}
				var exits []Dot
				d.Exits(v, func(m Mutation) { exits = append(exits, m.Dot) })
				check("Exits", exits, search(func(m Mutation) bool {
					return m.Kind == Exit && !v.Contains(m.Dot) && slices.ContainsFunc(m.Supersedes, v.Contains)
				}))
				for seq := range uint64(60) {
					check("After", dotsOf(d.After(o.Self(), seq)), search(func(m Mutation) bool { return m.Dot.Replica == o.Self() && m.Dot.Seq > seq }))
				}
			}
			for _, node := range []string{"curly", "larry", "moe"} {
				of := d.Version().Of(node)
				for _, m := range all {
					if _, isKnown := has[i][m.Dot]; of.Contains(m.Dot) != (isKnown && m.Dot.Replica.Node() == node) {
						t.Errorf("%s: the version of %s contains %v: %v", name, node, m.Dot, of.Contains(m.Dot))
					}
				}
			}
			isLive := func(m Mutation) bool {
				return m.Kind == Entry && len(search(func(by Mutation) bool { return slices.Contains(by.Supersedes, m.Dot) })) == 0
			}
			var dots, entries []Dot
			for dot, p := range d.Snapshot().Dots {
				if dots = append(dots, dot); p != has[i][dot].Plate {
					t.Errorf("%s: %v has the plate %q", name, dot, p)
				}
			}
			for m := range d.Snapshot().Entries {
				want := has[i][m.Dot]
				if entries = append(entries, m.Dot); m.Plate != want.Plate || m.Gate != want.Gate || m.Stamp != want.Stamp || m.Wall != want.Wall {
					t.Errorf("%s: the entry %+v differs from %+v", name, m, want)
				}
			}
			check("Dots", dots, search(isLive))
			check("Entries", entries, search(isLive))
			for _, prefix := range []string{"", "P", "PLATE 1", "PLATE 1 WITH MANY", "PLATE 11", "X"} {
				var want []lot.Plate
				for _, dot := range search(isLive) {
					if p := has[i][dot].Plate; strings.HasPrefix(string(p), prefix) {
						want = append(want, p)
					}
				}
				slices.Sort(want)
				var got []lot.Plate
				for v := range d.Snapshot().Vehicles(prefix) {
					got = append(got, v.Plate)
				}
				if want = slices.Compact(want); !slices.Equal(got, want) {
					t.Errorf("%s: the vehicles with %q are %q, want %q", name, prefix, got, want)
				}
			}
			plates := make([]lot.Plate, 0, 12)
			for p := range d.Plates() {
				if plates = append(plates, p); !d.In(p) {
					t.Errorf("%s: %s is in the lot, and In denies it", name, p)
				}
			}
			if slices.SortFunc(plates, cmp.Compare[lot.Plate]); len(slices.Compact(plates)) != d.Taken() {
				t.Errorf("%s: the plates are %q, and %d spaces are taken", name, plates, d.Taken())
			}
		}
	}
}

func TestLongPlatesWithTheSameStartAreSorted(t *testing.T) {
	const start = "ÜÜÜÜÜÜÜÜ" // fills a sort key
	d := New(NewReplica("larry", 1), DefaultLog)
	for _, p := range []lot.Plate{start + "B", start, start + "A"} {
		d.Enter(time.UnixMilli(1), p, 1)
	}

	var got []lot.Plate
	for v := range d.Snapshot().Vehicles("") {
		got = append(got, v.Plate)
	}

	if want := []lot.Plate{start, start + "A", start + "B"}; !slices.Equal(got, want) {
		t.Errorf("listing the vehicles: got %q, want %q", got, want)
	}
}

func TestInAfterFollowsLaterChanges(t *testing.T) {
	d := New(NewReplica("larry", 1), DefaultLog)
	now := time.UnixMilli(1)

	entry := d.Enter(now, "A", 1)
	afterEntry := d.InAfter(&entry)
	d.Exit(now, "A", 1)
	afterExit := d.InAfter(&entry)
	d.Enter(now, "A", 2)
	afterReturn := d.InAfter(&entry)

	if got, want := [3]bool{afterEntry, afterExit, afterReturn}, [3]bool{true, false, true}; got != want {
		t.Errorf("asking about the first entry after an entry, an exit and a return: got %v, want %v", got, want)
	}
}
