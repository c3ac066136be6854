package verdict

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
	"parking/node/testkit"
)

// largeSession returns evidence for two nodes, one of which made n changes.
func largeSession(t testing.TB, n int, plate func(i int) lot.Plate) Evidence {
	larry, gary := lot.Host{Node: "larry", Incarnation: 1}, lot.Host{Node: "gary", Incarnation: 2}
	at := time.UnixMilli(1700000000000)
	begin := at
	var all []history.Record
	live := make(map[lot.Plate]uint64)
	add := func(r history.Record) {
		at = at.Add(100 * time.Microsecond)
		r.Real, r.Last = at, r.First
		all = append(all, r)
	}
	add(history.Record{Kind: history.Set, First: 1, Stamp: 1, Setting: lot.Setting{Name: "spaces", Value: 10, Initial: true}})
	for i := range n {
		seq := uint64(i + 2)
		p := plate(i)
		if _, in := live[p]; in {
			delete(live, p)
			add(history.Record{Kind: history.Exited, First: seq, Stamp: seq, Plate: p, Gate: 1})
			continue
		}
		live[p] = seq
		if i%3 == 0 {
			add(history.Record{Kind: history.Refused, Plate: p, Code: lot.Absent})
		}
		add(history.Record{Kind: history.Entered, First: seq, Stamp: seq, Plate: p, Gate: 1})
		all = append(all, history.Record{Kind: history.Answered, Real: at, First: seq, Last: seq, Host: larry, Text: "track_entry", Plate: p})
	}
	changes := spans.Span{First: 1, Last: uint64(n + 1)}
	h := historyOf(t, larry, all...)
	o := historyOf(t, gary, history.Record{Kind: history.Saw, Real: at, Host: larry, First: changes.First, Last: changes.Last})
	h.From, o.From, h.LastSeen, o.LastSeen = begin, begin, at, at
	e := Evidence{Ledger: "crdt", Now: at, Histories: []history.History{h, o}}
	for _, l := range []lot.Host{larry, gary} {
		s := NodeState{Host: l, Seen: map[lot.Host]spans.Set{larry: {changes}}, Spaces: 10}
		var entries []history.Record
		for p, seq := range live {
			entries = append(entries, entry(larry, seq, p))
		}
		s.AddEntries(entries...)
		e.States = append(e.States, s)
	}
	return e
}

var sessions = []struct {
	name  string
	plate func(int) lot.Plate
}{
	{"as many plates as changes", func(i int) lot.Plate { return lot.Plate(fmt.Sprint("P", i)) }},
	{"a thousand plates", func(i int) lot.Plate { return lot.Plate(fmt.Sprint("P", i%1000)) }},
	{"one plate", func(int) lot.Plate { return "P" }},
}

// Judge must run in time linear in the number of changes. If it were quadratic, this test would take hours.
func TestTimeIsLinear(t *testing.T) {
	testkit.NeedsLong(t, "measures a large session")
	for _, c := range sessions {
		t.Run(c.name, func(t *testing.T) {
			e := largeSession(t, 200_000, c.plate)
			begin := time.Now()
			r := Judge(e)
			if took := time.Since(begin); r.Outcome != Kept || took > time.Minute {
				t.Errorf("%s after %v", r.Outcome, took)
			}
		})
	}
}

func BenchmarkJudge(b *testing.B) {
	for _, c := range sessions {
		b.Run(c.name, func(b *testing.B) {
			e := largeSession(b, 400_000, c.plate)
			b.ReportAllocs()
			for b.Loop() {
				Judge(e)
			}
		})
	}
}

func TestTimeForManyGateAndFaultRecords(t *testing.T) {
	testkit.NeedsLong(t, "measures a large session")
	larry, gary := lot.Host{Node: "larry", Incarnation: 1}, lot.Host{Node: "gary", Incarnation: 2}
	at := time.UnixMilli(1700000000000)
	begin := at
	var ofLarry, ofGary []history.Record
	const n = 100_000
	seq := uint64(1)
	for i := range n {
		at = at.Add(10 * time.Millisecond)
		on, off := history.GateStarted, history.GateStopped
		if i%2 == 1 {
			on, off = off, on
		}
		ofLarry = append(ofLarry,
			history.Record{Kind: on, Real: at, Gate: lot.GateID(i/2%3 + 1)},
			history.Record{Kind: history.FaultBegan, Real: at, First: uint64(i), Text: "isolate gary"},
			history.Record{Kind: history.FaultEnded, Real: at.Add(time.Millisecond), First: uint64(i)},
			history.Record{Kind: history.Set, Real: at, Setting: lot.Setting{Name: []string{"gates", "spaces"}[i%2], Value: i%7 + 1}, First: seq, Last: seq, Stamp: seq})
		ofGary = append(ofGary, history.Record{Kind: off, Real: at, Gate: lot.GateID(i/2%3 + 1)},
			history.Record{Kind: history.Refused, Real: at, Plate: "X", Code: lot.Full})
		seq++
	}
	h, o := historyOf(t, larry, ofLarry...), historyOf(t, gary, ofGary...)
	h.From, o.From, h.LastSeen, o.LastSeen = begin, begin, at, at
	e := Evidence{Ledger: "crdt", Now: at, Histories: []history.History{h, o}}
	for _, l := range []lot.Host{larry, gary} {
		e.States = append(e.States, NodeState{Host: l, Seen: map[lot.Host]spans.Set{larry: {{First: 1, Last: seq - 1}}}})
	}
	judging := time.Now()
	Judge(e)
	if took := time.Since(judging); took > time.Minute {
		t.Errorf("judged in %v", took)
	} else {
		t.Logf("judged in %v", took)
	}
}

// Judge must use little memory per vehicle, or a verdict on a large lot could exhaust the node's memory. This test
// measures the heap, so it can't run in parallel.
func TestMemoryForEachVehicle(t *testing.T) {
	testkit.NeedsLong(t, "measures a large session")
	const vehicles = 100_000
	var before, held, judged runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	e := largeSession(t, vehicles, sessions[0].plate)
	runtime.GC()
	runtime.ReadMemStats(&held)
	r := Judge(e)
	runtime.ReadMemStats(&judged)
	if r.Outcome != Kept {
		t.Fatalf("judging a session with %d vehicles: outcome is %q, want %q; checks:\n%+v", vehicles, r.Outcome, Kept, r.Checks)
	}
	evidence := (int64(held.HeapAlloc) - int64(before.HeapAlloc)) / vehicles
	model := (judged.TotalAlloc - held.TotalAlloc) / vehicles
	t.Logf("for each vehicle %d bytes of evidence, %d for the judge", evidence, model)
	if evidence > 150 || model > 250 {
		t.Errorf("for each vehicle %d bytes of evidence, %d for the judge", evidence, model)
	}
}
