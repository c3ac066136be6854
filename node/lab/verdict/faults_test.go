package verdict

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/testkit"
)

// For random faults, unexplainedTime must agree with a naive second-by-second model. A second counts as explained if it falls
// within a fault on any node, or within the grace period after one. To replay a failure, pass its seed to -verdict.seed.
func TestExplainedTimeEqualsModel(t *testing.T) {
	seed := testkit.SeedFrom(t, *seedFlag)
	random := rand.New(rand.NewPCG(seed, 0))
	const length = 60 // session length in seconds
	at := func(second int) time.Time { return time.Unix(int64(1_800_000_000+second), 0) }
	for range 100 {
		var histories []history.History
		type span struct{ from, to int }
		faults := make(map[uint64]span) // from each fault's earliest start to its latest end on any node
		for node := range 3 {
			var events [length + 1][]history.Record
			for id := range uint64(1 + random.IntN(4)) {
				from := random.IntN(length)
				to := from + random.IntN(length-from)
				events[from] = append(events[from], history.Record{Kind: history.FaultBegan, First: id, Text: "test"})
				isOver := random.IntN(8) > 0
				if isOver {
					events[to] = append(events[to], history.Record{Kind: history.FaultEnded, First: id})
				} else {
					to = length // the fault lasts until the session ends
				}
				f, known := faults[id]
				if !known {
					f = span{from, to}
				}
				faults[id] = span{min(f.from, from), max(f.to, to)}
			}
			var records []history.Record
			for second, some := range events {
				for _, r := range some {
					r.Real = at(second)
					records = append(records, r)
				}
			}
			h := historyOf(t, lot.Host{Node: fmt.Sprint("n", node), Incarnation: 1}, records...)
			h.From, h.LastSeen = at(0), at(length)
			histories = append(histories, h)
		}
		s := newSession(Evidence{Ledger: "crdt", Now: at(length), Histories: histories})
		if len(s.faults) != len(faults) {
			t.Fatalf("seed %d: the session has %d faults, want %d", seed, len(s.faults), len(faults))
		}
		for range 20 {
			from := random.IntN(length)
			to, grace := from+random.IntN(length-from), random.IntN(10)
			want := 0
			for second := from; second < to; second++ {
				isExplained := false
				for _, f := range faults {
					isExplained = isExplained || f.from <= second && second < f.to+grace
				}
				if !isExplained {
					want++
				}
			}
			got := unexplainedTime(period{from: at(from), to: at(to)}, time.Duration(grace)*time.Second, s.faultTimes)
			if got != time.Duration(want)*time.Second {
				t.Fatalf("seed %d: faults %v leave %v of the seconds %d to %d unexplained with a grace period of %d s, want %d s", seed, faults, got, from, to, grace, want)
			}
		}
	}
}

// The verdict must attribute an anomaly to the fault that overlaps it most, and say whether it outlasted that fault.
func TestCauseOfPeriod(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(1_800_000_000+second), 0) }
	s := &session{Evidence: Evidence{Now: at(100)}, faults: []period{
		{at(10), at(20), "short"}, {at(10), at(30), "larry" + history.Stalled}, {at(10), at(30), "long"}, {at(10), at(30), "gary" + history.Stalled}, {at(50), at(60), "late"},
	}}
	for _, c := range []struct {
		from, to int
		want     string
	}{
		{0, 9, ""}, {12, 30, ", during long"}, {12, 35, ", during long"}, {12, 36, ", beginning during long"}, {12, 19, ", during long"},
		{45, 65, ", during late"}, {45, 66, ", beginning during late"}, {55, 100, ", since late"}, {70, 80, ""}, {15, 100, ", since long"},
	} {
		if got := s.faultClause(period{from: at(c.from), to: at(c.to)}); got != c.want {
			t.Errorf("the seconds %d to %d: %q, want %q", c.from, c.to, got, c.want)
		}
	}
	s.faults = append(s.faults, period{at(90), at(100), "present"})
	if got := s.faultClause(period{from: at(95), to: at(100)}); got != ", during present" {
		t.Errorf("a fault that is still in force: %q", got)
	}
}
