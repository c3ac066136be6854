package watch

import (
	"context"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/wait"
)

const (
	// Events are batched for minFlush, or for maxFlush while the load is high enough to aggregate them.
	minFlush, maxFlush = 20 * time.Millisecond, 100 * time.Millisecond
	// heartbeatInterval is how often an idle stream sends an empty batch.
	heartbeatInterval = 500 * time.Millisecond
	// snapshotPauseFactor rate-limits snapshots: one that took d delays the next by this many times d. Even for a huge
	// lot, a stream spends at most 2% of a core on them.
	snapshotPauseFactor = 50
)

// A Tracer produces one node's event stream. It listens to the bus only during [Tracer.Follow], so it costs nothing
// when nobody is watching. See node.Node.newTracer for the wiring.
type Tracer struct {
	Self    lot.Host
	Started time.Time
	Bus     *event.Bus
	Ledger  *replica.Store
	Links   *fault.Table             // faults on this node's links
	Faults  func() []fault.Fault     // see [fault.Controller.InForce]
	Members func() []cluster.Member  // this node's view of the membership
	Running func() []lot.GateID      // local gates
	Page    func() string            // address of this node's live page, or ""
	Group   func() news.GroupChanged // current Raft state; nil without Raft
	Relay   func(crdt.Dot) string    // optional; the peer that gossiped a change to us, or "" if unknown
	AtOnce  bool                     // flush without waiting for minFlush
}

// Follow implements [Source.Events] for this node: it sends a snapshot, then events and heartbeats, until ctx is done
// or send fails. A receiver that falls behind gets aggregated events followed by a new snapshot.
func (t *Tracer) Follow(ctx context.Context, withDetails bool, send func(events []*Event, now time.Time) error) error {
	c, stop := t.listen(withDetails)
	defer stop()
	var nextSnapshot time.Time // earliest time for the next one; zero before the first
	isCurrent := false         // whether the receiver has been sent every change to this node's state
	for {
		b := c.takeBatch()
		events := t.describe(&b)
		isCurrent = isCurrent && b.isComplete()
		flush := minFlush
		quiet := heartbeatInterval
		if t.AtOnce {
			flush = 0
		}
		switch begin := time.Now(); {
		case b.isAggregated():
			flush = maxFlush
		case isCurrent:
		case begin.Before(nextSnapshot):
			quiet = maxFlush
		default: // the receiver needs a snapshot, and the rate limit allows one
			before, snapshot := t.snapshot(c)
			events = append(events, t.describe(&before)...)
			if nextSnapshot.IsZero() {
				events = nil // the stream must start with the snapshot
			}
			events = append(events, snapshot)
			isCurrent = true
			nextSnapshot = time.Now().Add(snapshotPauseFactor * time.Since(begin))
		}
		if err := send(events, time.Now()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-c.ready:
		case <-time.After(quiet):
		}
		if !wait.For(ctx, flush) {
			last := c.takeBatch()
			_ = send(t.describe(&last), time.Now()) // best effort; this batch may announce that the node is leaving
			return ctx.Err()
		}
	}
}
