package watch

import (
	"context"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
)

const (
	// A tracer collects events for minFlush, and then sends them. If there are too many changes, it sends only their
	// number, and does so every maxFlush.
	minFlush, maxFlush = 20 * time.Millisecond, 100 * time.Millisecond
	// A tracer sends an empty message after this much silence, so that the receiver knows that the node runs.
	heartbeatInterval = 500 * time.Millisecond
	// snapshotPauseFactor is the pause after a snapshot, as a multiple of the time that the snapshot took. So the
	// snapshots of a very large lot take at most a fiftieth of one processor.
	snapshotPauseFactor = 50
)

// A Tracer streams what happens on one node. While nobody follows the node, the tracer listens to nothing, and costs
// nothing.
type Tracer struct {
	Self    lot.Host
	Started time.Time
	Bus     *event.Bus
	Ledger  *replica.Store
	Links   *fault.Table             // the faults on this node's links
	Faults  func() []fault.Fault     // all faults that this node stores
	Members func() []cluster.Member  // the members, as this node sees them
	Running func() []lot.GateID      // the gates that run on this node
	Page    func() string            // the address of this node's page; "" if it has none
	Group   func() news.GroupChanged // the state of this node in the Raft group; nil if it has no replicated log
	Relay   func(crdt.Dot) string    // the node whose gossip has brought a change; "" if it is unknown; may be nil
	AtOnce  bool                     // send each event at once, and do not wait for further events
}

// Follow calls send with the events of this node, and the time on this host, until ctx ends or send fails. The first
// event is a snapshot. Follow calls send without events now and then, to show that the node runs. While send blocks,
// Follow sums up the events, so that a slow receiver costs little memory.
func (t *Tracer) Follow(ctx context.Context, send func(events []*Event, now time.Time) error) error {
	c, stop := t.listen(ctx)
	defer stop()
	var nextSnapshot time.Time // the earliest time for the next snapshot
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
		default: // the receiver lacks some changes, and the next snapshot is due
			before, snapshot := t.snapshot(c)
			events = append(events, t.describe(&before)...)
			if nextSnapshot.IsZero() {
				events = nil // they happened before the stream began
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
			_ = send(t.describe(&last), time.Now()) // the node may have left just now
			return ctx.Err()
		}
	}
}
