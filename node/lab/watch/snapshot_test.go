package watch

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/member"
	"parking/node/testkit"
)

func TestSnapshotHasEachField(t *testing.T) {
	n := newGroupNode(groupIn(7))
	n.Page = func() string { return "http://larry" }
	n.gates = []lot.GateID{2, 10, 12}
	n.members = []cluster.Member{
		{Member: member.Member{Name: "gary", Status: member.Alive}},
		{Member: member.Member{Name: "larry", Status: member.Alive}, Self: true},
		{Member: member.Member{Name: "moe", Status: member.Failed}},
		{Member: member.Member{Name: "curly", Status: member.Left}},
		{Member: member.Member{Name: "harry", Status: member.Alive}},
	}
	for i := range 2 {
		n.move(t, fmt.Sprint("CAR ", i), false)
	}
	c, stop := n.listen(true)
	defer stop()
	n.move(t, "CAR 1", true)
	before, e := n.snapshot(c)
	if before.steps != 1 || before.totals[KindChange].exits != 1 {
		t.Errorf("before the snapshot, the collector had %+v, want one exit", before)
	}
	d := n.Ledger.Digest()
	digest := fmt.Sprintf("%x", d[:4])
	want := NodeState{
		Name: "larry", Life: "larry/abcd1234", State: StateUp, Digest: digest, Content: e.Nodes[0].Content, Spaces: 100, Taken: 1, Gates: n.gates,
		Sees: []string{"gary", "harry"},
		Gone: map[string]member.Status{"curly": member.Left, "moe": member.Failed}, Seen: []string{"larry/abcd1234:1-5"},
		Started: millis(n.Started), Page: "http://larry", Group: describeGroup(n.Group()),
	}
	if len(e.Nodes) != 1 || !reflect.DeepEqual(e.Nodes[0], want) {
		t.Errorf("the snapshot has\n%+v, want\n%+v", e.Nodes, want)
	}
	v, _ := n.Ledger.Vehicle("CAR 0")
	vehicle := LotChange{Dot: "larry/abcd1234:3", Plate: "CAR 0", Gate: 1, Node: "larry", At: Millis(v.Since.UnixMilli())}
	if got := e.Lots[digest]; len(e.Lots) != 1 || !reflect.DeepEqual(got, []LotChange{vehicle}) {
		t.Errorf("the snapshot has the vehicles %+v, want %+v", e.Lots, vehicle)
	}
	if !e.Part {
		t.Error("the snapshot has Part = false, want true because it covers only one node")
	}
	if e.Node != "larry" {
		t.Errorf("the snapshot has Node = %q, want \"larry\"", e.Node)
	}
	if e.From != "larry" {
		t.Errorf("the snapshot has From = %q, want \"larry\"", e.From)
	}
	if age := time.Now().UnixMilli() - int64(e.At); age < 0 || age > 60_000 {
		t.Errorf("the snapshot's At is %d ms in the past, want 0 to 60000 ms", age)
	}
}

func TestLatestEntriesEqualModel(t *testing.T) {
	random := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	for _, limit := range []int{1, 2, 10} {
		for size := range 5 * limit {
			var all []crdt.Mutation
			for i := range size {
				all = append(all, crdt.Mutation{Wall: 1 + random.Int64N(int64(size)), Stamp: crdt.Stamp(i)})
			}
			latest, since := latestEntries(slices.Values(all), limit)
			slices.SortStableFunc(all, func(a, b crdt.Mutation) int { return cmp.Compare(a.Wall, b.Wall) })
			wantSince := int64(0)
			if size > limit {
				wantSince = all[size-limit-1].Wall + 1
			}
			want := slices.DeleteFunc(all, func(m crdt.Mutation) bool { return m.Wall < wantSince })
			if since != wantSince || !slices.EqualFunc(latest, want, func(a, b crdt.Mutation) bool { return a.Stamp == b.Stamp }) {
				t.Fatalf("of %d entries, the latest %d are %v since %d, want %v since %d", size, limit, latest, since, want, wantSince)
			}
		}
	}
}

// A batch must list Applied events (steps) individually. If it has more than maxListed steps or maxChanges changes, it
// must aggregate them all into one event, without affecting the next batch.
func TestBatchIsLimited(t *testing.T) {
	gary := lot.Host{Node: "gary", Incarnation: 7 << 32}
	n := newTestNode("larry")
	c, stop := n.listen(true)
	defer stop()
	for _, test := range []struct {
		steps, changes int // number of Applied events, and changes per event
		isAggregated   bool
	}{{maxListed, 1, false}, {maxListed + 1, 1, true}, {1, maxChanges, false}, {1, maxChanges + 1, true}, {2, maxChanges / 2, false}, {2, maxChanges/2 + 1, true}} {
		for _, via := range []event.Mechanism{event.Own, event.Pull} {
			entries := 0
			for i := range test.steps {
				s := event.Applied{Via: via, Spaces: lot.Spaces{Taken: i, Total: 1000}, Digest: crdt.Digest{byte(i)}}
				for j := range test.changes {
					change := lot.Change{ChangeID: lot.ChangeID{Host: gary, Seq: uint64(2 * (i*test.changes + j))}, Kind: lot.Exited}
					if j%3 == 0 {
						change.Kind = lot.Entered
						entries++
					}
					s.Changes = append(s.Changes, change)
				}
				n.Bus.Applied.Emit(s)
				clear(s.Changes) // a real node reuses this slice, so the collector must copy it
			}
			b := c.takeBatch()
			events := n.describe(&b)
			if b.isAggregated() != test.isAggregated || b.isComplete() == test.isAggregated {
				t.Errorf("%d steps with %d changes: folded %v", test.steps, test.changes, b.isAggregated())
			}
			if !test.isAggregated {
				if made := events[len(events)-1].Made; len(events) != test.steps || len(made) != test.changes || made[0].What != "entry" {
					t.Errorf("%d steps with %d changes became %d events", test.steps, test.changes, len(events))
				}
				continue
			}
			all := test.steps * test.changes
			e := events[0]
			where := fmt.Sprintf("aggregating %d steps of %d changes (via %q)", test.steps, test.changes, via)
			if len(events) != 1 {
				t.Errorf("%s: got %d events, want 1", where, len(events))
				continue
			}
			if e.Entries != entries {
				t.Errorf("%s: Entries = %d, want %d", where, e.Entries, entries)
			}
			if e.Exits != all-entries {
				t.Errorf("%s: Exits = %d, want %d", where, e.Exits, all-entries)
			}
			if want := min(all, maxRanges); len(e.Dots) != want {
				t.Errorf("%s: got %d dot ranges, want %d", where, len(e.Dots), want)
			}
			switch want := test.steps - 1; {
			case e.Taken == nil:
				t.Errorf("%s: Taken = nil, want %d from the last step", where, want)
			case *e.Taken != want:
				t.Errorf("%s: Taken = %d, want %d from the last step", where, *e.Taken, want)
			}
			if e.Spaces != 1000 {
				t.Errorf("%s: Spaces = %d, want 1000", where, e.Spaces)
			}
			if want := fmt.Sprintf("%02x000000", test.steps-1); e.Digest != want {
				t.Errorf("%s: Digest = %q, want %q from the last step", where, e.Digest, want)
			}
			if (e.Kind == KindChange) != via.IsLocal() {
				t.Errorf("%s: Kind = %q, want %q if and only if the changes are local", where, e.Kind, KindChange)
			}
			if (e.Lane == LaneSeveral) == via.IsLocal() {
				t.Errorf("%s: Lane = %q, want %q if and only if the changes are remote", where, e.Lane, LaneSeveral)
			}
		}
	}
}

// A batch must list at most maxListed commands. If it drops any, it must be marked incomplete, so that a snapshot
// follows. Excess refusals, by contrast, must be summarized in one extra event.
func TestListsAreLimited(t *testing.T) {
	n := newTestNode("larry")
	c, stop := n.listen(true)
	defer stop()
	for range 2 {
		for _, count := range []int{maxListed, maxListed + 1} {
			for i := range count {
				event.On[news.Typed](n.Bus).Emit(news.Typed{Line: fmt.Sprint(i)})
			}
			n.Bus.Leaving.Emit(event.Leaving{})
			b := c.takeBatch()
			if events := n.describe(&b); len(events) != maxListed+1 || b.isComplete() != (count == maxListed) {
				t.Errorf("%d commands: the batch has %d events, complete: %v", count, len(events), b.isComplete())
			}
		}
		for i := range maxListed + 3 {
			n.Bus.Refusal.Emit(event.Refusal{Plate: lot.Plate(fmt.Sprint(i)), Code: lot.Full})
		}
		b := c.takeBatch()
		events := n.describe(&b)
		if last := events[len(events)-1]; len(events) != maxListed+1 || last.Count != 3 || last.Plate != lot.Plate(fmt.Sprint(maxListed+2)) || !b.isComplete() {
			t.Errorf("the refusals became %d events, the last is %+v", len(events), last)
		}
	}
}

// Consecutive gate events must be merged if they are all starts or all stops, and have the same reason.
func TestGatesShareEvent(t *testing.T) {
	gate := func(g lot.GateID, on bool, why string) *Event {
		return &Event{Kind: KindGate, Gates: []lot.GateID{g}, On: new(on), Why: why}
	}
	got := mergeGateEvents([]*Event{
		gate(1, true, "a"), gate(12, true, "a"), gate(2, true, "a"), gate(3, true, "b"), gate(4, false, "b"), gate(5, false, "b"),
		{Kind: KindMember}, gate(6, false, "b"), {Kind: KindFault, On: new(false), Why: "b"}, gate(7, false, "b"),
	})
	var gates [][]lot.GateID
	for _, e := range got {
		gates = append(gates, e.Gates)
	}
	if want := [][]lot.GateID{{1, 12, 2}, {3}, {4, 5}, nil, {6}, nil, {7}}; !reflect.DeepEqual(gates, want) {
		t.Errorf("the events are about the gates %v, want %v", gates, want)
	}
}
