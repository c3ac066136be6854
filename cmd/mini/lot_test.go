package main

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A Lot must list the same vehicles as the reference model, even if messages are lost, duplicated or reordered. They
// may differ while the Lot has a change but not its causal predecessors. The exhaustive search runs first, because its
// counterexamples are shorter.
func TestLot(t *testing.T) {
	if story := cmp.Or(search(5, "larry", "gary"), search(4, "larry", "gary", "harry")); story != "" {
		t.Fatal("this story breaks the lot:\n" + story)
	}
	rapid.Check(t, playRandomStory)
}

// playRandomStory records random changes on three replicas while pushes are lost, duplicated and reordered, and pulls
// are cut short. The replicas must converge once they have all pulled from each other.
func playRandomStory(t *rapid.T) {
	w := newWorld("larry", "gary", "harry")
	anyNode := rapid.SampledFrom(w.nodes)
	t.Repeat(map[string]func(*rapid.T){
		"record": func(t *rapid.T) {
			c := Change{Plate: rapid.SampledFrom([]string{"A", "B"}).Draw(t, "plate"), IsExit: rapid.Bool().Draw(t, "exit")}
			w.record(anyNode.Draw(t, "at"), c)
		},
		"push": func(t *rapid.T) {
			if len(w.changes) > 0 {
				w.deliver(anyNode.Draw(t, "to"), rapid.SampledFrom(w.changes).Draw(t, "change"))
			}
		},
		"pull": func(t *rapid.T) {
			to := anyNode.Draw(t, "to")
			delta := w.delta(anyNode.Draw(t, "from"), to)
			w.deliver(to, delta[:len(delta)-rapid.IntRange(0, len(delta)).Draw(t, "cut off")]...)
		},
		"": func(t *rapid.T) {
			if err := w.check(); err != nil {
				t.Fatal(err)
			}
		},
	})

	w.settle()
	for _, node := range w.nodes {
		got, larrys := w.lots[node].Vehicles(), w.lots["larry"].Vehicles()
		if !slices.Equal(w.plates(node), w.made.plates()) || string(encode(got)) != string(encode(larrys)) {
			t.Fatalf("in the end %s has %v and larry %v, want %q", node, got, larrys, w.made.plates())
		}
	}
}
