package watch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/event"
	"parking/node/event/news"
)

// The hub must keep running while any reader remains. All readers must get the same events, each at its own pace.
func TestHubServesSeveralReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		larry, _ := n.source()
		h := newTestHub(t, larry)
		second := &testHub{Hub: h.Hub, t: t}
		for round := range 3 {
			second.leave = h.Join()
			h.next()
			second.next()
			for i := range 12 {
				n.move(t, fmt.Sprint("CAR ", round, " ", i), false)
				time.Sleep(time.Second)
			}
			first, other := h.next(), second.next()
			if len(first) != 12 || !slices.Equal(kindsOf(first), kindsOf(other)) || h.last != second.last {
				t.Errorf("round %d: the readers got %v and %v", round, kindsOf(first), kindsOf(other))
			}
			second.leave()
			time.Sleep(3 * idleTimeout)
			if !n.Bus.Applied.HasListeners() {
				t.Errorf("round %d: the hub stops although a reader is left", round)
			}
		}
		h.leave()
		time.Sleep(3 * idleTimeout)
		if n.Bus.Applied.HasListeners() {
			t.Error("the hub follows the node without a reader")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if lines, err := h.Read(ctx, h.last); !errors.Is(err, context.DeadlineExceeded) || lines != nil {
			t.Errorf("a read without events: %d lines, %v", len(lines), err)
		}
	})
}

// If a node hangs without closing its connection, the hub must notice the missed heartbeats and reconnect, every time.
func TestHubHangsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode("larry")
		larry, _ := n.source()
		follow := larry.Events
		var calls atomic.Int32
		var hangs atomic.Bool
		larry.Events = func(ctx context.Context, withDetails bool, receive func([]*Event, time.Time) error) error {
			calls.Add(1)
			return follow(ctx, withDetails, func(events []*Event, now time.Time) error {
				if hangs.Load() {
					<-ctx.Done()
					return ctx.Err()
				}
				return receive(events, now)
			})
		}
		h := newTestHub(t, larry)
		h.next()
		for round := range 3 {
			time.Sleep(time.Minute)
			if got := calls.Swap(0); got > 2 || got != 1 && round == 0 {
				t.Errorf("round %d: the hub has called a node that answers %d times", round, got)
			}
			hangs.Store(true)
			time.Sleep((maxMissedHeartbeats+1)*heartbeatInterval + maxBackoff)
			if got := lives(h.next()); !slices.Equal(got, []string{"larry silent no answer"}) {
				t.Errorf("round %d: the events of a silent node are %q", round, got)
			}
			time.Sleep(time.Minute)
			if got := calls.Load(); got < 10 || got > 40 {
				t.Errorf("round %d: the hub has called a silent node %d times", round, got)
			}
			hangs.Store(false)
			time.Sleep((maxMissedHeartbeats+1)*heartbeatInterval + maxBackoff)
			if got := lives(h.next()); !slices.Equal(got, []string{"larry heard"}) {
				t.Errorf("round %d: the events of a node that answers again are %q", round, got)
			}
			calls.Store(0)
		}
	})
}

// A remote clock's estimated offset must be zero if its reading falls between the request and the reply. Otherwise the
// offset must be measured from the round trip's midpoint.
func TestClockOffset(t *testing.T) {
	asked := time.Unix(1_800_000_000, 0)
	answered := asked.Add(100 * time.Millisecond)
	for theirs, want := range map[time.Duration]Millis{
		0: 0, 50 * time.Millisecond: 0, 100 * time.Millisecond: 0, 101 * time.Millisecond: 51, -time.Millisecond: -51, time.Hour: 3_599_950, -time.Hour: -3_600_050,
	} {
		if got := clockOffset(asked, answered, asked.Add(theirs)); got != want {
			t.Errorf("a clock that shows %v after the call began is %f ms ahead, want %f", theirs, got, want)
		}
	}
	e := Event{Kind: KindSnapshot, At: 10, Nodes: []NodeState{{Started: 5}}}
	if e.shiftTimes(7); e.At != 17 || e.Sent != 0 || e.Nodes[0].Started != 12 {
		t.Errorf("the shifted event is %+v", e)
	}
	e = Event{At: 10, Sent: 5}
	if e.shiftTimes(-2); e.At != 8 || e.Sent != 3 {
		t.Errorf("the shifted event is %+v", e)
	}
}

func TestReaderGetsAllLinesInParts(t *testing.T) {
	m := testMerger()
	const count = 2*maxLines + 1
	for i := range count {
		m.hold(change(Millis(i+1), fmt.Sprint(i)))
	}
	m.release(count)
	last := m.lastID - count
	for _, want := range []int{maxLines, maxLines, 1, 0} {
		lines := m.linesAfter(last)
		if len(lines) != want {
			t.Errorf("after line %d come %d lines, want %d", last, len(lines), want)
		}
		for _, l := range lines {
			if l.ID != last+1 {
				t.Fatalf("line %d follows line %d", l.ID, last)
			}
			last = l.ID
		}
	}
}

// Even if a restarted node responds before the hub notices the old process's death, the page must get exactly one death
// and then one start for each restart.
func TestHubNoticesLateDeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		process := func(incarnation uint64) (*testNode, Source, func()) {
			n := newTestNode("larry")
			n.Self.Incarnation = incarnation << 32
			s, stop := n.source()
			return n, s, stop
		}
		_, s, stop := process(1)
		h := newTestHub(t, s)
		h.next()
		for i := range uint64(3) {
			time.Sleep(time.Second)
			n, next, stopNext := process(i + 2)
			h.add(next)
			if got := lives(h.next()); !slices.Equal(got, []string{"larry died", "larry started"}) {
				t.Errorf("restart %d: the events are %q", i, got)
			}
			stop()
			if events := h.next(); len(events) > 0 {
				t.Errorf("restart %d: the end of the former process became %q", i, lives(events))
			}
			if got := h.node("larry"); got.State != StateUp || got.Life != lifeID(n.Self) {
				t.Errorf("restart %d: the page shows %+v", i, got)
			}
			stop = stopNext
		}
	})
}

// When its receiver goes away, a tracer must unsubscribe from the bus, including the Raft topics.
func TestGroupIsUnheardAfterwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newGroupNode(groupIn(1))
		for range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			go n.Follow(ctx, true, func([]*Event, time.Time) error { return nil })
			synctest.Wait()
			if !event.On[news.GroupChanged](n.Bus).HasListeners() || !n.Bus.Command.HasListeners() {
				t.Error("the tracer does not listen to the group")
			}
			cancel()
			synctest.Wait()
			if event.On[news.GroupChanged](n.Bus).HasListeners() || n.Bus.Command.HasListeners() || n.Bus.Applied.HasListeners() {
				t.Error("the tracer still listens without a receiver")
			}
		}
	})
}
