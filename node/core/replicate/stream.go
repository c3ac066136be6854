package replicate

import (
	"slices"
	"time"

	"parking/lot/crdt"
)

const (
	// Gossip is a stream while the average node writes more than once per streamGap, which is faster than people type.
	streamGap = 400 * time.Millisecond
	// maxPostponement limits the time between two pulls, because a writer's last change leaves no gap if it is lost.
	maxPostponement = 2 * time.Second
	// lossMemory is long because frequent pulls repair most losses before a gap can reveal them.
	lossMemory = 10 * time.Second
)

// A gossipStream decides whether the pull that follows gossip can wait. In a steady stream, a lost change soon shows up
// as a gap, so comparing digests five times per second would find little and cost more than the gossip itself.
type gossipStream struct {
	latest   time.Time     // of the latest gossip
	maxGap   time.Duration // between two events of a stream
	deadline time.Time     // for the next pull
}

// pulled records a regular pull. interval is the mean time between the pulls of an idle node.
func (s *gossipStream) pulled(peers int, interval time.Duration) {
	s.maxGap = streamGap / time.Duration(peers+1)
	s.deadline = time.Now().Add(min(interval, maxPostponement) - minInterval)
}

// postponesPull records new gossip, and reports whether the wait for the next pull should start over.
func (s *gossipStream) postponesPull(lastLoss time.Time) bool {
	now, previous := time.Now(), s.latest
	s.latest = now
	return now.Sub(previous) < s.maxGap && now.Sub(lastLoss) > lossMemory && now.Before(s.deadline)
}

// noticeSilentLoss records a loss if a pull has brought several changes of one writer. A node that gets none of a writer's
// gossip never sees a gap. A single change proves nothing, because the pull may have overtaken it.
func (r *Replicator) noticeSilentLoss(pulled []crdt.Mutation) {
	hasSameWriter := func(m crdt.Mutation) bool { return m.Dot.Replica == pulled[0].Dot.Replica }
	if r.opened.Load() && slices.ContainsFunc(pulled[1:], hasSameWriter) {
		r.lastLoss.Store(time.Now().UnixNano())
	}
}
