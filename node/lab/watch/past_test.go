package watch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
	"parking/node/testkit"
)

// recordVehicles returns the histories of a cluster after the given number of vehicles have entered.
func recordVehicles(b testing.TB, nodes, vehicles int) (all []history.History) {
	archive := history.NewDir(b.TempDir(), "test")
	var ledgers []*replica.Store
	var logs []*history.Log
	for i := range nodes {
		host := lot.Host{Node: fmt.Sprint("node", i), Incarnation: uint64(i+1) << 32}
		log, err := history.NewLog(archive, host, replica.DefaultLedger)
		if err != nil {
			b.Fatal(err)
		}
		bus := new(event.Bus)
		bus.Applied.Attach(func(a event.Applied) {
			for _, c := range a.Changes {
				if c.Host == host {
					log.Add(history.Made(&c))
				} else {
					log.Add(history.Record{Kind: history.Saw, Host: c.Host, First: c.Seq, Last: c.Seq})
				}
			}
		})
		ledgers, logs = append(ledgers, replica.New(host, 1, time.Now, bus)), append(logs, log)
	}
	for i, l := range ledgers {
		l.Connect(testkit.Pusher[crdt.Mutation]{OnPush: func(ms []crdt.Mutation) {
			for j, other := range ledgers {
				if j != i {
					_ = other.Merge(ms, replica.Delivery{Via: event.Gossip})
				}
			}
		}})
	}
	if _, err := ledgers[0].Record(b.Context(), lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 4, Initial: true}}}); err != nil {
		b.Fatal(err)
	}
	for i := range vehicles {
		r := lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint("CAR ", i)), Gate: 1}}}
		if _, err := ledgers[i%nodes].Record(b.Context(), r); err != nil {
			b.Fatal(err)
		}
	}
	for _, log := range logs {
		h, ok := history.Read(log.Segments())
		if !ok {
			b.Fatal("no history")
		}
		all = append(all, h)
		log.Close()
	}
	return all
}

// At most maxPast events may be replayed from the histories. Everything earlier must be folded into the snapshot that
// precedes them.
func TestPastIsLimited(t *testing.T) {
	const nodes = 3
	for _, vehicles := range []int{10, maxPast + 500} {
		all, since, err := replayHistories(t.Context(), recordVehicles(t, nodes, vehicles), nil)
		if err != nil {
			t.Fatal(err)
		}
		past := describePast("larry", all, since)
		if len(past) > maxPast+1 || past[0].Kind != KindSnapshot || past[0].Part {
			t.Fatalf("%d vehicles became %d events, which begin with %s", vehicles, len(past), past[0].Kind)
		}
		taken := make(map[string]int)
		for _, n := range past[0].Nodes {
			taken[n.Name] = n.Taken
		}
		if isLimited := vehicles > 10; isLimited != (len(taken) == nodes) {
			t.Errorf("after %d vehicles, the snapshot has %+v", vehicles, past[0].Nodes)
		}
		for _, e := range past[1:] {
			if taken[e.Node] += len(e.Made); e.Taken != nil && *e.Taken != taken[e.Node] {
				t.Fatalf("%s has %d vehicles after an event that says %d", e.Node, taken[e.Node], *e.Taken)
			}
		}
		for name, n := range taken {
			if n != vehicles {
				t.Errorf("in the end, %s has %d vehicles, want %d", name, n, vehicles)
			}
		}
	}
}

// Several nodes record the same fault, and none records which links it cuts. The replay must show the fault once, with
// those links filled in. It must also say why a gate moved.
func TestPastCompletesEvents(t *testing.T) {
	at := Millis(0)
	event := func(node string, e Event) *Event {
		at++
		e.Node, e.At = node, at
		return &e
	}
	fault := func(node string, id FaultID, on bool, what string) *Event {
		return event(node, Event{Kind: KindFault, ID: id, On: &on, What: what, shape: new(shape.Parse(what))})
	}
	var all []*Event
	for _, name := range []string{"larry", "gary", "harry"} {
		all = append(all, event(name, Event{Kind: KindLife, Turn: TurnStarted, Life: name}))
	}
	all = append(all,
		event("gary", Event{Kind: KindGate, Gates: []lot.GateID{1, 2}, On: new(true)}),
		fault("larry", 1, true, "link larry>gary cut"), fault("gary", 1, true, "link larry>gary cut"),
		fault("larry", 2, true, "partition larry | and 2 more"),
		fault("larry", 3, true, "link larry<>gary delay 1s"),
		fault("larry", 4, true, "pause gary 5s"), fault("larry", 4, false, ""),
		fault("larry", 2, false, ""), fault("gary", 2, false, ""),
		event("gary", Event{Kind: KindLife, Turn: TurnDied, Life: "gary"}),
		event("gary", Event{Kind: KindLife, Turn: TurnDied, Life: "gary"}),
		event("larry", Event{Kind: KindMember, Of: "gary", Turn: "failed"}),
		event("larry", Event{Kind: KindGate, Gates: []lot.GateID{1, 2}, On: new(true)}),
	)
	var got []string
	for _, e := range describePast("larry", all, 0)[1:] {
		got = append(got, strings.TrimSpace(fmt.Sprintln(e.Node, e.Kind, e.Turn+e.Why, strings.Join(e.Cut, " "))))
	}
	want := []string{
		"larry life started", "gary life started", "harry life started", "gary gate", "larry fault  larry>gary",
		"larry fault  gary>larry harry>larry larry>gary larry>harry", "larry fault", "gary life paused", "gary life resumed",
		"larry fault  gary>larry harry>larry larry>gary larry>harry", "gary life died", "larry member failed", "larry gate gary failed",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the past is\n%q, want\n%q", got, want)
	}
}

// A broken node may send impossible records. The replayed events must still be in time order, and never mention gate 0.
func TestPastOfMalformedHistories(t *testing.T) {
	random := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	hosts := []lot.Host{{Node: "larry", Incarnation: 1}, {Node: "gary", Incarnation: 1}, {Node: "gary", Incarnation: 2}, {Node: "moe"}}
	for range 500 {
		histories := []history.History{{Host: hosts[0]}, {Host: hosts[1], Missing: 1}, {Host: hosts[2], LoadedBy: hosts[0]}}
		for i := range histories {
			for range random.IntN(20) {
				first := random.Uint64N(5)
				histories[i].Records.Add([]history.Record{{
					Kind: history.Kind(1 + random.IntN(int(history.Present))), Real: time.UnixMilli(random.Int64N(20)), Host: hosts[random.IntN(4)],
					First: first, Last: first + random.Uint64N(3)*1e15, Plate: lot.Plate([]string{"", "A", "B"}[random.IntN(3)]), Gate: lot.GateID(random.IntN(3)),
					Text: []string{"", "left", "pause", "pause gary", "link", "link a>b cut", "partition larry | gary"}[random.IntN(7)],
				}})
			}
		}
		all, since, err := replayHistories(t.Context(), histories, nil)
		if err != nil {
			t.Fatal(err)
		}
		at := Millis(-1)
		for _, e := range describePast("larry", all, since) {
			if e.At < at {
				t.Fatalf("%s at %v comes after %v", e.Kind, e.At, at)
			}
			if at = e.At; slices.Contains(e.Gates, 0) {
				t.Fatalf("%s has the gates %v", e.Kind, e.Gates)
			}
			e.encode()
		}
	}
}

// If a node restarts before its previous process is declared dead, the replay must not show the old process's gates on
// the new one.
func TestPastOfRestart(t *testing.T) {
	started := func(life string, at Millis) *Event {
		return &Event{Kind: KindLife, Turn: TurnStarted, Node: "larry", Life: life, At: at}
	}
	past := describePast("larry", []*Event{
		started("larry/1", 1), {Kind: KindGate, Node: "larry", Gates: []lot.GateID{1}, On: new(true), At: 2}, started("larry/2", 3),
		{Kind: KindLife, Turn: TurnDied, Node: "larry", Life: "larry/1", At: 4}, {Kind: KindRefused, Node: "larry", At: 5},
	}, 5)
	if n := past[0].Nodes; len(past) != 2 || len(n) != 1 || n[0].Life != "larry/2" || len(n[0].Gates) > 0 {
		t.Errorf("the past begins with %+v", n)
	}
}

// Readers must get the past, replayed from histories, and then live events, all in time order. A live event older than the
// first live snapshot must appear exactly once, within the replay. Evicting that snapshot must also drop the replay.
func TestReadersOfPast(t *testing.T) {
	m := newMerger(reservedPastIDs)
	m.hold(change(7, "early"))
	m.open(&Event{Kind: KindSnapshot, From: "present"}, 9)
	past := []*Event{{Kind: KindSnapshot, From: "past"}}
	for i := range maxLines {
		past = append(past, change(Millis(i)/maxLines*8, "past"))
	}
	m.setPast(past)
	m.hold(change(10, "live"))
	m.release(10)
	readAll := func(after uint64) (names []string) {
		at := Millis(0)
		for {
			lines := m.linesWithPast(after)
			if len(lines) == 0 {
				return slices.Compact(names)
			}
			events := []*Event{}
			for _, l := range lines {
				more, err := decode(l.JSON)
				if err != nil || l.ID <= after && after <= m.lastID {
					t.Fatalf("after line %d comes %d: %v", after, l.ID, err)
				}
				events, after = append(events, more...), l.ID
			}
			for _, e := range events {
				if names = append(names, e.From+e.Digest); e.At < at {
					t.Errorf("an event of %v comes after one of %v", e.At, at)
				}
				at = e.At
			}
		}
	}
	first := m.past[0].ID
	for _, test := range []struct {
		after uint64
		want  []string
	}{
		{0, []string{"past", "past", "early", "past", "live"}},
		{m.lastID + 7, []string{"past", "past", "early", "past", "live"}},
		{first + maxLines, []string{"past", "live"}},
		{first + maxLines + 1, []string{"live"}},
		{m.lastID, nil},
	} {
		if got := readAll(test.after); !slices.Equal(got, slices.Compact(test.want)) {
			t.Errorf("after %d come %q, want %q", test.after, got, test.want)
		}
	}
	if got := m.linesAfter(0); len(got) != 3 || !strings.Contains(string(got[0].JSON), "present") {
		t.Errorf("a reader without the past gets %d lines", len(got))
	}
	m.addCheckpoint(&Event{Kind: KindSnapshot, From: "second"})
	m.addCheckpoint(&Event{Kind: KindSnapshot, From: "third"})
	if got := readAll(0); !slices.Equal(got, []string{"second"}) {
		t.Errorf("when the past is gone, a reader gets %q", got)
	}
}

func BenchmarkPast(b *testing.B) {
	for _, vehicles := range []int{1000, 100_000} {
		histories := recordVehicles(b, 3, vehicles)
		b.Run(fmt.Sprint(vehicles), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				all, since, _ := replayHistories(b.Context(), histories, nil)
				describePast("larry", all, since)
			}
		})
	}
}
