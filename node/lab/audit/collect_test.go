package audit

import (
	"slices"
	"strings"
	"testing"

	"parking/lot"
	"parking/node/core/replica"
	"parking/node/lab/history"
)

// When the histories exceed the memory limit, older segments must be dropped first, and then whole histories, starting
// with the largest.
func TestHistoriesAreBounded(t *testing.T) {
	newHistory := func(name string, changes uint64) (lot.Host, []string) {
		l := lot.Host{Node: name, Incarnation: 1}
		log, err := history.NewLog(history.NewDir(t.TempDir(), "test"), l, replica.DefaultLedger)
		if err != nil {
			t.Fatal(err)
		}
		log.Add(history.Record{Kind: history.Member, Host: lot.Host{Node: "peer-of-" + name}})
		plate := lot.Plate(strings.Repeat("X", 190)) // longer than real plates, to fill segments sooner
		for i := range changes {
			log.Add(history.Record{Kind: history.Entered, First: i + 1, Plate: plate})
		}
		return l, log.Segments()
	}
	const longest = 100_000 // number of larry's changes, enough to span two segments
	larry, long := newHistory("larry", longest)
	gary, short := newHistory("gary", 1000)
	harry, medium := newHistory("harry", 20_000)
	if len(long) != 2 || len(short) != 1 || len(medium) != 1 {
		t.Fatalf("%d, %d and %d segments", len(long), len(short), len(medium))
	}
	collected := newHistorySet()
	add := func() []history.History {
		collected.all = nil
		collected.add(larry, long)
		collected.add(gary, short)
		collected.add(harry, medium)
		collected.add(gary, medium) // must be ignored: these segments are harry's, not gary's
		if collected.size() > collected.max {
			t.Errorf("the histories need %d bytes, want %d at most", collected.size(), collected.max)
		}
		all := collected.all
		slices.SortFunc(all, func(a, b history.History) int { return a.Host.Compare(b.Host) })
		return all
	}

	whole := add()
	if len(whole) != 3 {
		t.Fatalf("with room for everything: collected %d histories, want 3", len(whole))
	}
	if got := whole[0].Host; got != gary {
		t.Fatalf("with room for everything: the first history belongs to %v, want %v", got, gary)
	}
	if got := whole[2].Host; got != larry {
		t.Fatalf("with room for everything: the last history belongs to %v, want %v", got, larry)
	}
	if got := whole[2].Missing; got != 0 {
		t.Fatalf("with room for everything: larry's history is missing %d records, want 0", got)
	}
	if got := whole[2].Records.Changes(); got != longest {
		t.Fatalf("with room for everything: larry's history has %d changes, want %d", got, longest)
	}

	collected.max = 20 << 20
	got := add()
	if len(got) != 3 || got[2].Missing == 0 || got[2].Missing+got[2].Records.Changes() < longest || got[0].Missing+got[1].Missing != 0 {
		t.Fatalf("with room for one of larry's segments: %d histories", len(got))
	}
	last := uint64(0)
	for _, r := range got[2].Records.All() {
		if r.Kind == history.Entered {
			last = r.First
		}
	}
	if last != longest {
		t.Errorf("larry's latest change is %d, want %d", last, longest)
	}
	collected.max = 4 << 20
	if got := add(); len(got) != 1 || got[0].Host != gary {
		t.Errorf("with room for gary's history only: %d histories", len(got))
	}
	if !collected.mentions[lot.Host{Node: "peer-of-larry"}] {
		t.Error("the processes that larry's history mentions were dropped with it")
	}
}
