package watch

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
)

// The Content digest must depend on the vehicles and the number of spaces, but not on gates. Snapshots and change
// events must agree on it.
func TestContentIgnoresGates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		next := n.follow(t)
		contents := []string{next()[0].Nodes[0].Content}
		for _, r := range []lot.Request{
			{Claims: []lot.GateClaim{{Gate: 1, Claim: lot.Claim{Host: n.Self, Epoch: 1}}}},
			{Movements: []lot.Movement{{Plate: "A", Gate: 1}}},
			{Movements: []lot.Movement{{Plate: "A", Gate: 1, Out: true}}},
			{Settings: []lot.Setting{{Name: "gates", Value: 5}}},
			{Settings: []lot.Setting{{Name: "spaces", Value: 5}}},
		} {
			if _, err := n.Ledger.Record(context.Background(), r); err != nil {
				t.Fatal(err)
			}
			time.Sleep(minFlush)
			contents = append(contents, next()[0].Content)
		}
		first, full, last := contents[0], contents[2], contents[5]
		if want := []string{first, first, full, first, first, last}; !slices.Equal(contents, want) || first == "" || full == first || last == first {
			t.Errorf("the contents are %q", contents)
		}
		if snapshot := n.follow(t)()[0].Nodes[0].Content; snapshot != last {
			t.Errorf("a snapshot has the content %q, want %q", snapshot, last)
		}
	})
}
