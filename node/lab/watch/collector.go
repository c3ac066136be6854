package watch

import (
	"context"
	"sync"
	"time"

	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/verdict"
	"parking/node/member"
)

const (
	// A batch lists at most maxListed events of each kind.
	maxListed = 50
	// A step is one event of the topic Applied, with any number of changes. If a batch has more than maxListed steps, or
	// more than maxChanges changes, it counts them, but does not list them.
	maxChanges = 500
)

// A batch has what happened on a node since the previous batch.
type batch struct {
	events       []*Event
	counts       map[string]int    // the number of events of each kind, including those that the batch omits
	latest       map[string]*Event // for KindGroup and KindRefused: the last event, which stands for all omitted ones
	omitsChanges bool              // the batch omits a change, so the receiver needs a new snapshot

	steps, changes int                      // the number of events of the topic Applied, and of their changes
	totals         map[string]*changeTotals // sums up the steps, separately for KindChange and KindMerge
}

// A collector stores the events from a node's bus until the tracer takes them. Its memory is bounded, however much
// happens.
type collector struct {
	tracer *Tracer
	ready  chan struct{} // has an element if the batch may have new content

	mu    sync.Mutex
	batch batch
}

// listen returns a collector that listens to the node until the caller calls stop. ctx says whether it omits details.
func (t *Tracer) listen(ctx context.Context) (c *collector, stop func()) {
	c = &collector{tracer: t, ready: make(chan struct{}, 1), batch: newBatch()}
	detach := []func(){
		t.Bus.Applied.Attach(c.addStep),
		t.Bus.Member.Attach(c.addMember),
		attach(c, &t.Bus.Refusal, t.refusalEvent),
		attach(c, &t.Bus.Gate, t.gateEvent),
		attach(c, event.On[news.FaultChanged](t.Bus), faultEvent),
		attach(c, event.On[news.Typed](t.Bus), typedEvent),
		attach(c, event.On[verdict.Report](t.Bus), verdictEvent),
		attach(c, &t.Bus.Leaving, t.leavingEvent),
	}
	describeGroup := groupEventWithoutTail
	if !omitsDetails(ctx) {
		describeGroup = groupEvent
		detach = append(detach, attach(c, event.On[member.Copy](t.Bus), gossipEvent))
		detach = append(detach, attach(c, &t.Bus.Merged, fanoutEvent))
	}
	if t.Group != nil {
		detach = append(detach, attach(c, &t.Bus.Command, failedCommandEvent))
		detach = append(detach, attach(c, event.On[news.GroupChanged](t.Bus), describeGroup))
	}
	return c, func() {
		for _, f := range detach {
			f()
		}
	}
}

// attach makes the collector store the events of a topic. describe returns nil for an event that no page shows.
func attach[E any](c *collector, topic *event.Topic[E], describe func(E) *Event) (detach func()) {
	return topic.Attach(func(e E) {
		if described := describe(e); described != nil {
			c.add(described)
		}
	})
}

func newBatch() batch {
	return batch{
		counts: make(map[string]int),
		latest: make(map[string]*Event),
		totals: make(map[string]*changeTotals),
	}
}

// takeBatch returns what has happened since the last call.
func (c *collector) takeBatch() batch {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.batch
	c.batch = newBatch()
	return b
}

// add stores an event in the batch, unless the batch already has maxListed events of the same kind.
func (c *collector) add(e *Event) {
	c.update(func(b *batch, now Millis) {
		e.At = now
		b.counts[e.Kind]++
		switch surplus := b.counts[e.Kind] - maxListed; {
		case surplus <= 0:
			b.events = append(b.events, e)
		case e.Kind == KindGroup: // the event has the whole state, so the latest one is enough
			b.latest[e.Kind] = e
		case e.Kind == KindRefused:
			e.Count = surplus
			b.latest[e.Kind] = e
		case e.Kind != KindCopy: // a copy changes no state
			b.omitsChanges = true
		}
	})
}

func (c *collector) addStep(a event.Applied) {
	c.update(func(b *batch, now Millis) {
		b.steps++
		b.changes += len(a.Changes)
		b.omitsChanges = b.omitsChanges || a.Whole
		kind := KindMerge
		if a.Way.IsLocal() {
			kind = KindChange
		}
		if b.totals[kind] == nil {
			b.totals[kind] = newTotals()
		}
		b.totals[kind].add(&a, now)
		if !b.isAggregated() {
			for _, e := range c.tracer.stepEvents(&a, kind) {
				e.At = now
				b.events = append(b.events, e)
			}
		}
	})
}

func (c *collector) addMember(m event.MemberChanged) {
	if m.Transition == "" { // the event does not say what has changed; a snapshot will
		c.update(func(b *batch, _ Millis) { b.omitsChanges = true })
		return
	}
	c.add(&Event{Kind: KindMember, Of: m.Host.Node, Turn: string(m.Transition), Why: m.Reason})
}

// update calls f with the current batch and the current time. No call gets an earlier time than the call before.
func (c *collector) update(f func(b *batch, now Millis)) {
	c.mu.Lock()
	f(&c.batch, millis(time.Now()))
	c.mu.Unlock()
	select {
	case c.ready <- struct{}{}:
	default:
	}
}

// isComplete reports whether the batch describes everything that has changed.
func (b *batch) isComplete() bool { return !b.omitsChanges && !b.isAggregated() }

// isAggregated reports whether the batch only counts its changes, and does not list them.
func (b *batch) isAggregated() bool { return b.steps > maxListed || b.changes > maxChanges }
