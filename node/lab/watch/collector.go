package watch

import (
	"sync"
	"time"

	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/verdict"
	"parking/node/member"
	"parking/node/wait"
)

const (
	// maxListed caps the events of each kind in a batch.
	maxListed = 50
	// A step is one [event.Applied], which can carry many changes. A batch with more than maxListed steps or maxChanges
	// changes is aggregated: it reports totals instead of individual changes.
	maxChanges = 500
)

// A batch holds the events collected between two flushes.
type batch struct {
	events       []*Event
	counts       map[string]int    // events seen per kind, including dropped ones
	latest       map[string]*Event // the last KindGroup and KindRefused event beyond maxListed
	omitsChanges bool              // some state change has no event, so the receiver needs a new snapshot

	steps, changes int
	totals         map[string]*changeTotals // keyed by KindChange or KindMerge
}

// A collector buffers bus events for one call of [Tracer.Follow]. It bounds its memory by aggregating or dropping
// events, so a slow receiver never blocks the node.
type collector struct {
	tracer *Tracer
	ready  chan struct{} // signalled after each update to batch

	mu    sync.Mutex
	batch batch
}

// listen attaches a new collector to the bus until stop is called.
func (t *Tracer) listen(withDetails bool) (c *collector, stop func()) {
	c = &collector{tracer: t, ready: make(chan struct{}, 1), batch: newBatch()}
	detach := []func(){
		t.Bus.Applied.Attach(c.addStep),
		t.Bus.Member.Attach(c.addMember),
		attach(c, &t.Bus.Refusal, t.refusalEvent),
		attach(c, &t.Bus.Gate, t.gateEvent),
		attach(c, event.On[news.FaultChanged](t.Bus), t.faultEventWithEffects),
		attach(c, event.On[news.Typed](t.Bus), typedEvent),
		attach(c, event.On[verdict.Report](t.Bus), verdictEvent),
		attach(c, &t.Bus.Leaving, t.leavingEvent),
	}
	describeGroup := groupEventWithoutTail
	if withDetails {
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

// attach feeds a topic's events to c. describe converts each one, or returns nil to skip it.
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

func (c *collector) takeBatch() batch {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.batch
	c.batch = newBatch()
	return b
}

// add timestamps and buffers e. Beyond maxListed events of one kind, the rest are coalesced or dropped.
func (c *collector) add(e *Event) {
	c.update(func(b *batch, now Millis) {
		e.At = now
		b.counts[e.Kind]++
		switch surplus := b.counts[e.Kind] - maxListed; {
		case surplus <= 0:
			b.events = append(b.events, e)
		case e.Kind == KindGroup: // each carries the full state, so the last one is enough
			b.latest[e.Kind] = e
		case e.Kind == KindRefused:
			e.Count = surplus
			b.latest[e.Kind] = e
		case e.Kind != KindCopy: // copies are safe to drop because they don't affect state
			b.omitsChanges = true
		}
	})
}

func (c *collector) addStep(a event.Applied) {
	c.update(func(b *batch, now Millis) {
		b.steps++
		b.changes += len(a.Changes)
		b.omitsChanges = b.omitsChanges || a.IsFullState
		kind := KindMerge
		if a.Via.IsLocal() {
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
	if m.Transition == "" { // unspecified change, so fall back to a snapshot
		c.update(func(b *batch, _ Millis) { b.omitsChanges = true })
		return
	}
	c.add(&Event{Kind: KindMember, Of: m.Host.Node, Turn: string(m.Transition), Why: m.Reason})
}

// update calls f on the batch and wakes the tracer. It reads the clock under the lock to keep timestamps in order.
func (c *collector) update(f func(b *batch, now Millis)) {
	c.mu.Lock()
	f(&c.batch, millis(time.Now()))
	c.mu.Unlock()
	wait.TrySend(c.ready, struct{}{})
}

// isComplete reports whether b is enough to keep the receiver up to date without a snapshot.
func (b *batch) isComplete() bool { return !b.omitsChanges && !b.isAggregated() }

func (b *batch) isAggregated() bool { return b.steps > maxListed || b.changes > maxChanges }
