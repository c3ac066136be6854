package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestCommitsPrecedeTheirEffects(t *testing.T) {
	samples := map[string]Event{
		"log":      {Kind: KindGroup},
		"change":   {Kind: KindChange, Made: []LotChange{{}}},
		"merge":    {Kind: KindMerge, Made: []LotChange{{}}},
		"state":    {Kind: KindMerge},
		"full":     {Kind: KindRefused, Why: "full"},
		"unknown":  {Kind: KindRefused, Why: "unknown"},
		"snapshot": {Kind: KindSnapshot},
		"gate":     {Kind: KindGate},
	}
	// Each key lists events in the order that a node reports them, a millisecond apart, with "|" between batches. The
	// value is the expected order, as name@time. A "log" event reports a Raft commit.
	for reported, want := range map[string]string{
		"log change gate merge log log": "log@1 log@2 change@2 gate@3 merge@4 log@6",
		"change log merge log":          "log@1 change@1 log@3 merge@3",
		"log change | merge log":        "log@1 log@2 change@2 merge@3",
		"full log":                      "log@1 full@1",
		"unknown log":                   "unknown@1 log@2",
		"change snapshot log":           "change@1 snapshot@2 log@3",
		"merge state log":               "merge@1 state@2 log@3",
	} {
		var order commitOrder
		var all []*Event
		var now Millis
		for names := range strings.SplitSeq(reported, "|") {
			var batch []*Event
			for name := range strings.FieldsSeq(names) {
				now++
				e := samples[name]
				e.At, e.What = now, name
				batch = append(batch, &e)
			}
			all = append(all, order.reorder(batch)...)
		}
		slices.SortStableFunc(all, compareTimes) // the merger sorts the same way
		var got []string
		for _, e := range all {
			got = append(got, fmt.Sprintf("%s@%.0f", e.What, e.At))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %s, want %s", reported, got, want)
		}
	}
}
