package watch

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
)

// Each bus event that the live page shows must be converted to an Event with all the fields that the page needs.
func TestEventsOfNodeBecomeEvents(t *testing.T) {
	n := newTestNode("larry")
	for _, epoch := range []uint64{1, 3, 2} {
		claim := lot.Claim{Host: n.Self, Epoch: epoch, Reason: "reason " + string(rune('0'+epoch))}
		n.Ledger.Record(t.Context(), lot.Request{Claims: []lot.GateClaim{{Gate: 3, Claim: claim}}})
	}
	began := time.UnixMilli(1_800_000_000_000)
	collector, stop := n.listen(true)
	defer stop()
	for _, c := range []struct {
		what any
		want *Event // nil for events that the page doesn't show; At and Node are ignored
	}{
		{event.Gate{Gate: 3, Transition: event.Started}, &Event{Kind: KindGate, Gates: []lot.GateID{3}, On: new(true), Why: "reason 3"}},
		{event.Gate{Gate: 12, Transition: event.Stopped}, &Event{Kind: KindGate, Gates: []lot.GateID{12}, On: new(false)}},
		{event.Gate{Gate: 3, Transition: event.Crashed, Reason: "a bug"}, nil},
		{event.MemberChanged{Host: lot.Host{Node: "gary"}, Transition: event.Lost, Reason: "killed"}, &Event{Kind: KindMember, Of: "gary", Turn: "failed", Why: "killed"}},
		{
			news.FaultChanged{Transition: news.Injected, ID: 7 << 11, What: "isolate gary", By: "harry", Cut: []string{"larry>gary"}},
			&Event{Kind: KindFault, ID: 7, What: "isolate gary", By: "harry", Cut: []string{"larry>gary"}, On: new(true)},
		},
		{news.FaultChanged{Transition: news.Healed, ID: 7 << 11, What: "isolate gary", Part: "1 link"}, &Event{Kind: KindFault, ID: 7, What: "isolate gary", On: new(true)}},
		{news.FaultChanged{Transition: news.Healed, ID: 7 << 11, What: "isolate gary"}, &Event{Kind: KindFault, ID: 7, What: "isolate gary", On: new(false)}},
		{
			event.Refusal{Command: "gate enter", For: "gary", Plate: "A", Gate: 12, Code: lot.Full},
			&Event{Kind: KindRefused, Plate: "A", Gate: 12, Why: "full", For: "gary"},
		},
		{event.Refusal{Command: "gate enter", For: "gary", Plate: "A", Code: lot.Unreachable}, &Event{Kind: KindRefused, Plate: "A", Why: "unreachable", For: "gary"}},
		{event.Refusal{Command: "gate enter", For: "larry", Plate: "A", Code: lot.Unreachable}, nil},
		{news.Typed{Line: "read", Began: began, Answer: "empty"}, &Event{Kind: KindCommand, Line: "read", Sent: millis(began), Answer: "empty", OK: new(true)}},
		{news.Typed{Line: "x", Began: began, Answer: "what?", Failed: true}, &Event{Kind: KindCommand, Line: "x", Sent: millis(began), Answer: "what?", OK: new(false)}},
		{
			verdict.Report{Outcome: "broken", Checks: []verdict.Check{{Name: "a", Word: "b", Text: "d", Findings: []verdict.Finding{{Level: "broken"}}}, {Name: "e"}}},
			&Event{Kind: KindVerdict, Outcome: "broken", Checks: []Check{{Name: "a", Word: "b", Level: "broken", Text: "d"}, {Name: "e", Level: "kept"}}},
		},
		{event.Leaving{}, &Event{Kind: KindLife, Turn: TurnLeaving, Life: lifeID(n.Self)}},
	} {
		n.emit(c.what)
		b := collector.takeBatch()
		var got *Event
		for _, e := range n.describe(&b) {
			got, e.At, e.Node = e, 0, ""
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v becomes\n%+v, want\n%+v", c.what, got, c.want)
		}
	}
}

func (n *testNode) emit(what any) {
	switch e := what.(type) {
	case event.Gate:
		n.Bus.Gate.Emit(e)
	case event.MemberChanged:
		n.Bus.Member.Emit(e)
	case news.FaultChanged:
		event.On[news.FaultChanged](n.Bus).Emit(e)
	case event.Refusal:
		n.Bus.Refusal.Emit(e)
	case news.Typed:
		event.On[news.Typed](n.Bus).Emit(e)
	case verdict.Report:
		event.On[verdict.Report](n.Bus).Emit(e)
	case event.Leaving:
		n.Bus.Leaving.Emit(e)
	}
}

// Converting an Applied event must preserve the fields that the live page needs, for local and remote changes alike.
func TestStepsBecomeEvents(t *testing.T) {
	n := newTestNode("larry")
	gary := lot.Host{Node: "gary", Incarnation: 0xabcd1234 << 32}
	asked, moved := time.UnixMilli(1_799_999_999_000), time.UnixMilli(1_700_000_000_000)
	change := lot.Change{
		ChangeID: lot.ChangeID{Host: gary, Seq: 9}, Kind: lot.Exited, Plate: "A", Gate: 12, At: moved, Overtaken: true,
		Supersedes: []lot.ChangeID{{Host: gary, Seq: 7}, {Host: n.Self, Seq: 8}},
	}
	setting := lot.Change{ChangeID: lot.ChangeID{Host: gary, Seq: 10}, Kind: lot.SettingChanged, Setting: lot.Setting{Name: "gates", Value: 12}}
	made := []LotChange{
		{Dot: "gary/abcd1234:9", What: "exit", Plate: "A", Gate: 12, At: millis(moved), Overtaken: true, Supersedes: []string{"gary/abcd1234:7", "larry/abcd1234:8"}},
		{Dot: "gary/abcd1234:10", What: "set", Key: "gates", Value: 12, Supersedes: []string{}},
	}
	a := event.Applied{
		Via: event.Own, Changes: []lot.Change{change, setting}, Digest: crdt.Digest{1, 2, 3, 4, 5}, Vehicles: crdt.Digest{6, 7, 8, 9, 10},
		Spaces: lot.Spaces{Taken: 5, Total: 6},
	}
	want := Event{Made: made, Digest: "01020304", Content: "06070809/6", Taken: new(5), Spaces: 6}
	check := func(want Event) {
		t.Helper()
		if got := n.stepEvents(&a, want.Kind); len(got) != 1 || !reflect.DeepEqual(*got[0], want) {
			t.Errorf("%+v becomes\n%+v, want\n%+v", a, got[0], want)
		}
	}
	own := want
	own.Kind, own.By = KindChange, "own"
	check(own)
	a.Via, own.By = event.Served, "served"
	check(own)
	a.Via, a.From, a.Asked = event.Pull, "gary", asked
	want.Kind, want.Lane, want.From, want.Sent, want.Dots = KindMerge, "pull", "gary", millis(asked), []string{"gary/abcd1234:9", "gary/abcd1234:10"}
	check(want)
}

// describeEntries must limit both the number of Raft log entries and the changes listed in each. A truncated entry must
// still report its total number of changes.
func TestLogEntriesAreLimited(t *testing.T) {
	request := lot.Request{
		Movements: []lot.Movement{{Plate: "A", Gate: 1}, {Plate: "B", Gate: 2, Out: true}},
		Settings:  []lot.Setting{{Name: "gates", Value: 12}},
		Claims:    []lot.GateClaim{{Gate: 11}},
	}
	wants := []LotChange{{What: "entry", Plate: "A", Gate: 1}, {What: "exit", Plate: "B", Gate: 2}, {What: "set", Key: "gates", Value: 12}, {What: "claim", Gate: 11}}
	for _, count := range []int{0, 1, maxEntries, maxEntries + 1} {
		var entries []news.LogEntry
		for i := range count {
			e := news.LogEntry{Index: uint64(i), Term: 7, From: "gary"}
			for range i {
				e.Requests = append(e.Requests, request)
			}
			entries = append(entries, e)
		}
		got := describeEntries(entries)
		if len(got) != min(count, maxEntries) {
			t.Errorf("%d entries became %d", count, len(got))
		}
		for i, e := range got {
			where := fmt.Sprintf("describing entry %d of %d", i, count)
			if e.Index != uint64(i) {
				t.Errorf("%s: Index = %d, want %d", where, e.Index, i)
			}
			if e.Term != 7 {
				t.Errorf("%s: Term = %d, want 7", where, e.Term)
			}
			if e.From != "gary" {
				t.Errorf("%s: From = %q, want \"gary\"", where, e.From)
			}
			if e.Count != 4*i {
				t.Errorf("%s: Count = %d, want %d for %d requests of 4 changes each", where, e.Count, 4*i, i)
			}
			if want := min(4*i, maxRequestedChanges); len(e.Wants) != want {
				t.Errorf("%s: Wants lists %d changes, want %d", where, len(e.Wants), want)
			}
			for j, want := range e.Wants {
				if !reflect.DeepEqual(want, wants[j%4]) {
					t.Errorf("request %d of an entry became %+v, want %+v", j, want, wants[j%4])
				}
			}
		}
	}
}

// A snapshot must list every fault with its effects, including which node a pause has stopped.
func TestSnapshotHasEachFault(t *testing.T) {
	n := newTestNode("larry")
	n.Faults = func() []fault.Fault {
		return []fault.Fault{
			{ID: 1 << 11, What: "isolate gary", Links: map[fault.Link]fault.Effect{{From: "larry", To: "gary"}: {Cut: true}, {From: "larry", To: "moe"}: {Delay: 1}}},
			{ID: 2 << 11, What: "pause gary", Node: "gary", Stops: true},
			{ID: 3 << 11, What: "clock gary", Node: "gary"},
		}
	}
	c, stop := n.listen(true)
	defer stop()
	_, e := n.snapshot(c)
	links := []faultLink{{From: "larry", To: "gary"}, {From: "larry", To: "moe", Delay: 1e-6}}
	want := []FaultState{
		{ID: 1, What: "isolate gary", Cut: []string{"larry>gary"}, Effects: &faultEffects{Links: links}},
		{ID: 2, What: "pause gary", Pauses: "gary", Effects: &faultEffects{Pauses: "gary"}},
		{ID: 3, What: "clock gary", Effects: &faultEffects{}},
	}
	if diff := cmp.Diff(want, e.Faults); diff != "" {
		t.Errorf("the snapshot's faults (-want +got):\n%s", diff)
	}
}
