package watch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
)

// testMerger returns a merger that holds only its initial snapshot, which has ID 1000.
func testMerger() *merger {
	m := newMerger(999)
	m.open(&Event{Kind: KindSnapshot}, 0)
	return &m
}

func change(at Millis, dot string) *Event {
	return &Event{Kind: KindChange, At: at, Node: "larry", Digest: dot, Taken: new(1), Made: []LotChange{{Dot: dot, What: "entry"}}}
}

func (m *merger) read(t *testing.T, after uint64) (ids []uint64, events []*Event) {
	t.Helper()
	for _, l := range m.linesAfter(after) {
		e := new(Event)
		if err := json.Unmarshal(l.JSON, e); err != nil {
			t.Fatal(err)
		}
		ids, events = append(ids, l.ID), append(events, e)
	}
	return ids, events
}

// Readers must get events in time order. If an event arrives after newer ones have been delivered, the merger must
// advance its timestamp.
func TestMergerSorts(t *testing.T) {
	m := testMerger()
	for _, at := range []Millis{5, 3, 9, 4} {
		m.hold(change(at, fmt.Sprint(at)))
	}
	m.release(5)
	m.hold(change(2, "late"))
	m.release(9)
	ids, events := m.read(t, m.lastID-5)
	if want := []uint64{1001, 1002, 1003, 1004, 1005}; !slices.Equal(ids, want) {
		t.Errorf("the numbers are %v, want %v", ids, want)
	}
	var got []string
	for _, e := range events {
		got = append(got, fmt.Sprint(e.Digest, " at ", e.At))
	}
	if want := []string{"3 at 3", "4 at 4", "5 at 5", "late at 5", "9 at 9"}; !slices.Equal(got, want) {
		t.Errorf("the events are %q, want %q", got, want)
	}
}

// A reader must be able to resume after the last event ID that it saw. If the next event has been dropped, or the ID
// was issued by another process, the reader must get a snapshot first.
func TestMergerResumes(t *testing.T) {
	m := testMerger()
	m.addCheckpoint(&Event{Kind: KindSnapshot})
	m.addCheckpoint(&Event{Kind: KindSnapshot, From: "second"}) // the merger keeps two checkpoints, so this evicts the oldest
	first := m.lastID
	for i := range 3 {
		m.hold(change(Millis(i+1), fmt.Sprint(i)))
	}
	m.release(3)
	m.addCheckpoint(&Event{Kind: KindSnapshot, From: "third"})
	for _, test := range []struct {
		after uint64
		want  []string
	}{
		{m.lastID, nil},
		{first + 3, nil},
		{first + 2, []string{"2"}},
		{first, []string{"0", "1", "2"}},
		{first - 1, []string{"second", "0", "1", "2"}},
		{0, []string{"second", "0", "1", "2"}},
		{m.lastID + 7, []string{"second", "0", "1", "2"}}, // an ID issued by another process
	} {
		var got []string
		_, events := m.read(t, test.after)
		for _, e := range events {
			got = append(got, e.From+e.Digest)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("after line %d come %q, want %q", test.after, got, test.want)
		}
	}
}

// A merger's memory must stay bounded, even if events are large or dated in the future.
func TestMergerLimits(t *testing.T) {
	m := testMerger()
	for i := range maxHeld {
		m.hold(&Event{Kind: KindCommand, At: Millis(1e9 + i), Node: "larry", OK: new(true), Answer: string(bytes.Repeat([]byte("x"), 4096))})
		m.hold(&Event{Kind: KindFault, At: Millis(1e9 + i), Node: "larry", ID: FaultID(i), On: new(true)})
		m.hold(change(Millis(1e9+i), fmt.Sprint(i)))
		if len(m.held) > maxHeld || len(m.faults) > maxFaults || len(m.made)+len(m.lost) > maxHeld+1 {
			t.Fatalf("the merger holds %d events, and remembers %d faults and %d changes", len(m.held), len(m.faults), len(m.made)+len(m.lost))
		}
	}
	m.release(1e10)
	for range 2 {
		m.addCheckpoint(&Event{Kind: KindSnapshot})
	}
	if len(m.held)+len(m.log) > 0 {
		t.Errorf("the merger holds %d events, and has %d in its log", len(m.held), len(m.log))
	}
}

// Several nodes report the same fault. Readers must see each transition once, even if a slow node reports the fault
// after it has healed.
func TestMergerFaults(t *testing.T) {
	m := testMerger()
	for i, e := range []*Event{
		{Kind: KindFault, On: new(true), Cut: []string{"a>b", "b>a"}, Why: "first"},
		{Kind: KindFault, On: new(true), Cut: []string{"a>b", "b>a"}},
		{Kind: KindFault, On: new(true), Cut: []string{"a>b"}, Why: "a part ended"},
		{Kind: KindFault, On: new(true), Cut: []string{"a>b", "b>a"}},
		{Kind: KindFault, On: new(false), Why: "ended"},
		{Kind: KindFault, On: new(false)},
		{Kind: KindFault, On: new(true), Cut: []string{"a>b"}},
	} {
		e.ID, e.At = 7, Millis(i)
		m.hold(e)
	}
	m.hold(&Event{Kind: KindSnapshot, At: 8, Nodes: []NodeState{{Name: "gary"}}, Faults: []FaultState{{ID: 7}, {ID: 8}}})
	m.release(10)
	var got []string
	_, events := m.read(t, 1000)
	for _, e := range events[:len(events)-1] {
		got = append(got, e.Why)
	}
	if want := []string{"first", "a part ended", "ended"}; !slices.Equal(got, want) {
		t.Errorf("the readers get %q, want %q", got, want)
	}
	if faults := events[len(events)-1].Faults; len(faults) != 1 || faults[0].ID != 8 {
		t.Errorf("the snapshot has the faults %+v, want only 8", faults)
	}
}

// A node gossips a change as soon as it makes it, so the merger must use that moment as the message's send time. If a
// fault blocked that first message, the send time must be left unknown.
func TestMergerTimesGossip(t *testing.T) {
	m := testMerger()
	merge := func(at Millis, dot, node string) {
		m.hold(&Event{Kind: KindMerge, Lane: "gossip", At: at, Node: node, Taken: new(1), Made: []LotChange{{Dot: dot}}})
	}
	merge(5, "a", "gary")
	merge(6, "a", "harry")
	merge(7, "unknown", "gary")
	m.hold(change(3, "a"))
	m.hold(&Event{Kind: KindLost, At: 3, Node: "larry", To: "harry", Dots: []string{"a"}})
	m.release(10)
	var got []Millis
	_, events := m.read(t, 1002)
	for _, e := range events {
		got = append(got, e.Sent)
	}
	if want := []Millis{3, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("the merges were sent at %v, want %v", got, want)
	}
}

// When more than maxHeld events are waiting to be sorted, the merger must release the older half early, in order and
// without loss.
func TestMergerReleasesEarly(t *testing.T) {
	m := testMerger()
	count := 0
	add := func(more int) {
		for range more {
			count++
			m.hold(&Event{Kind: KindCommand, At: Millis(count), Node: "larry", OK: new(true)})
		}
	}
	add(maxHeld)
	if len(m.held) != maxHeld || len(m.log) > 0 {
		t.Errorf("the merger has released %d events early, although it may hold all", len(m.log))
	}
	for range 2 {
		add(1)
		if held := len(m.held); held > maxHeld/2+1 || held < maxHeld/2-1 || m.lastID-1000 != uint64(count-held) {
			t.Errorf("of %d events, the merger holds %d, and has released %d", count, held, m.lastID-1000)
		}
		add(maxHeld - len(m.held))
	}
	for i, l := range m.log {
		if e := (Event{}); json.Unmarshal(l.JSON, &e) != nil || e.At != Millis(i+1) || l.ID != uint64(1001+i) {
			t.Fatalf("line %d is %s", l.ID, l.JSON)
		}
	}
}

// To recognize duplicate reports, the merger must remember up to maxFaults faults. One more must make it forget the
// rest, so that its memory stays bounded.
func TestMergerRemembersFaults(t *testing.T) {
	m := testMerger()
	learn := func(id int) (isNew bool) { return m.recordFault(FaultID(id), 2) }
	for range 2 {
		for i := range maxFaults {
			if !learn(i) || learn(i) || i > 0 && learn(i-1) {
				t.Fatalf("fault %d is not new once", i)
			}
		}
		if len(m.faults) != maxFaults {
			t.Errorf("the merger remembers %d faults, want %d", len(m.faults), maxFaults)
		}
		if learn(maxFaults); len(m.faults) != 1 {
			t.Errorf("after one more fault, the merger remembers %d", len(m.faults))
		}
		clear(m.faults)
	}
}
