package watch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
	"parking/node/member"
)

// A testNode is just enough of a node for a Tracer to watch. It has no network.
type testNode struct {
	*Tracer
	mu      sync.Mutex
	gates   []lot.GateID
	members []cluster.Member
}

func newTestNode(name string) *testNode {
	n := new(testNode)
	host, bus := lot.Host{Node: name, Incarnation: 0xabcd1234 << 32}, new(event.Bus)
	n.Tracer = &Tracer{
		Self: host, Started: time.Now(), Bus: bus, Ledger: replica.New(host, crdt.DefaultLog, time.Now, bus), Links: new(fault.Table),
		Members: func() []cluster.Member {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.members
		},
		Running: func() []lot.GateID {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.gates
		},
		Page: func() string { return "" },
	}
	n.Faults = n.Links.Faults
	_, _ = n.Ledger.Record(context.Background(), lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 4, Initial: true}, {Name: "spaces", Value: 100, Initial: true}}})
	return n
}

func (n *testNode) move(t *testing.T, plate string, out bool) {
	t.Helper()
	r := lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(plate), Gate: 1, Out: out}}}
	if _, err := n.Ledger.Record(context.Background(), r); err != nil {
		t.Fatal(err)
	}
}

func (n *testNode) run(g lot.GateID, on bool) {
	transition := event.Stopped
	n.mu.Lock()
	n.gates = slices.DeleteFunc(slices.Clone(n.gates), func(o lot.GateID) bool { return o == g })
	if on {
		n.gates, transition = slices.Sorted(slices.Values(append(n.gates, g))), event.Started
	}
	n.mu.Unlock()
	n.Bus.Gate.Emit(event.Gate{Gate: g, Transition: transition})
}

// follow subscribes to n's tracer. Each call to the returned function yields the events since the previous call.
func (n *testNode) follow(t *testing.T) (next func() []*Event) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	var mu sync.Mutex
	var events []*Event
	go n.Follow(ctx, true, func(more []*Event, _ time.Time) error {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, more...)
		return nil
	})
	return func() []*Event {
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		defer func() { events = nil }()
		return events
	}
}

func kindsOf(events []*Event) (all []string) {
	for _, e := range events {
		all = append(all, e.Kind)
	}
	return all
}

// A tracer must not listen to the bus while nobody watches, so that the live page costs the node nothing.
func TestNobodyFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for _, want := range []bool{false, true, false} {
			if want {
				go n.Follow(ctx, true, func([]*Event, time.Time) error { return nil })
			}
			synctest.Wait()
			b := n.Bus
			for i, got := range []bool{
				b.Applied.HasListeners(), b.Refusal.HasListeners(), b.Gate.HasListeners(), b.Member.HasListeners(),
				event.On[news.FaultChanged](b).HasListeners(), event.On[news.Typed](b).HasListeners(), event.On[verdict.Report](b).HasListeners(), b.Leaving.HasListeners(),
				b.Merged.HasListeners(), event.On[member.Copy](b).HasListeners(),
			} {
				if got != want {
					t.Errorf("topic %d has listeners: %v, want %v", i, got, want)
				}
			}
			if want {
				cancel()
			}
		}
	})
}

// A tracer must report up to maxListed ledger updates per flush individually. Beyond that, it must only summarize them,
// and send a snapshot once the burst is over.
func TestFold(t *testing.T) {
	for _, steps := range []int{maxListed, maxListed + 1} {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newTestNode("larry")
				next := n.follow(t)
				if got := kindsOf(next()); !slices.Equal(got, []string{KindSnapshot}) {
					t.Fatalf("the stream begins with %v", got)
				}
				for i := range steps {
					n.move(t, fmt.Sprint("CAR ", i), false)
				}
				time.Sleep(minFlush)
				events := next()
				if steps <= maxListed {
					if len(events) != steps || events[0].Made[0].Plate != "CAR 0" {
						t.Fatalf("%d steps became %d events: %v", steps, len(events), kindsOf(events))
					}
					return
				}
				if len(events) != 1 || events[0].Entries != steps || !slices.Equal(events[0].Dots, []string{fmt.Sprintf("larry/abcd1234:3-%d", steps+2)}) {
					t.Fatalf("%d steps became %+v", steps, events)
				}
				time.Sleep(time.Second)
				events = next()
				if len(events) != 1 || events[0].Kind != KindSnapshot || events[0].Nodes[0].Taken != steps {
					t.Errorf("after the load came %v", kindsOf(events))
				}
			})
		})
	}
}

// Snapshots are expensive when there are many vehicles. Even under constant change, the tracer must pause after each
// snapshot for snapshotPauseFactor times its duration.
func TestSnapshotsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		const effort = 100 * time.Millisecond // time per snapshot
		var snapshots []time.Time
		n.Page = func() string {
			snapshots = append(snapshots, time.Now())
			time.Sleep(effort)
			return ""
		}
		next := n.follow(t)
		for range 600 {
			n.Bus.Member.Emit(event.MemberChanged{}) // forces a snapshot
			time.Sleep(effort)
		}
		time.Sleep(2 * snapshotPauseFactor * effort) // let the last snapshot finish
		next()
		if len(snapshots) < 10 {
			t.Errorf("only %d snapshots in a minute", len(snapshots))
		}
		for i, at := range snapshots[1:] {
			if pause := at.Sub(snapshots[i]) - effort; pause < snapshotPauseFactor*effort || pause > snapshotPauseFactor*effort+time.Second {
				t.Errorf("%v passed between the snapshots %d and %d", pause, i, i+1)
			}
		}
	})
}

// While the receiver is blocked, the tracer's buffer must stay bounded. Once it is unblocked, the receiver must get a
// snapshot to catch up.
func TestSlowReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		var events []*Event
		reads := make(chan struct{})
		go n.Follow(t.Context(), true, func(more []*Event, _ time.Time) error {
			events = append(events, more...)
			<-reads
			return nil
		})
		synctest.Wait()
		for i := range 500 * maxListed {
			n.run(lot.GateID(i%4+1), i%8 < 4)
			n.Bus.Refusal.Emit(event.Refusal{Plate: "LATE 1", Gate: 1, Code: lot.Full})
			n.move(t, "CAR 1", i%2 == 1)
		}
		n.run(2, true)
		close(reads)
		synctest.Sleep(time.Second)
		if len(events) > 10*maxListed {
			t.Errorf("the tracer kept %d events", len(events))
		}
		refused := 0
		for _, e := range events {
			if e.Kind == KindRefused {
				refused += max(1, e.Count)
			}
		}
		if refused != 500*maxListed {
			t.Errorf("the events describe %d refusals, want %d", refused, 500*maxListed)
		}
		last := events[len(events)-1]
		if last.Kind != KindSnapshot || !slices.Equal(last.Nodes[0].Gates, n.gates) || last.Nodes[0].Taken != 0 {
			t.Errorf("the last event is %+v, want a snapshot with the gates %v", last, n.gates)
		}
	})
}

// The tracer must report a change as lost only on cut links that lead away from the node that made it.
func TestLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		next := n.follow(t)
		n.Links.Add(fault.Fault{ID: 7 << 11, Links: map[fault.Link]fault.Effect{
			{From: "larry", To: "gary"}:  {Cut: true},
			{From: "harry", To: "larry"}: {Cut: true},        // inbound only; harry still hears larry
			{From: "gary", To: "harry"}:  {Cut: true},        // doesn't involve larry
			{From: "larry", To: "moe"}:   {Drop: .5},         // not reported: the tracer can't tell which messages are dropped
			{From: "larry", To: "curly"}: {Delay: time.Hour}, // late, but not lost
		}})
		next()
		n.move(t, "ABC 1", false)
		time.Sleep(minFlush)
		events := next()
		if got := kindsOf(events); !slices.Equal(got, []string{KindChange, KindLost}) {
			t.Fatalf("the events are %v", got)
		}
		if e := events[1]; e.To != "gary" || e.Fault != 7 || !slices.Equal(e.Dots, []string{events[0].Made[0].Dot}) {
			t.Errorf("lost: %+v", e)
		}
		n.Links.Remove(func(fault.Fault, fault.Link) bool { return true })
		n.move(t, "ABC 1", true)
		time.Sleep(minFlush)
		if got := kindsOf(next()); !slices.Equal(got, []string{KindChange}) {
			t.Errorf("after the heal, the events are %v", got)
		}
	})
}

// When a pause ends, the node must be reported as resumed, unless another pause replaced the first or the process exited.
func TestPauses(t *testing.T) {
	for _, test := range []struct {
		news.FaultChanged
		want string
	}{
		{news.FaultChanged{Transition: news.Injected, Pauses: "gary"}, TurnPaused},
		{news.FaultChanged{Transition: news.Healed, Pauses: "gary"}, TurnResumed},
		{news.FaultChanged{Transition: news.Healed, Pauses: "gary", Replaced: true}, ""},
		{news.FaultChanged{Transition: news.Healed, Pauses: "gary", Reason: "gary ended"}, ""},
	} {
		got := ""
		if e := faultEvent(test.FaultChanged); e != nil {
			if got = e.Turn; e.Node != "gary" {
				t.Errorf("%+v became an event about %q", test.FaultChanged, e.Node)
			}
		}
		if got != test.want {
			t.Errorf("%+v became %q, want %q", test.FaultChanged, got, test.want)
		}
	}
}
