package replicate

import (
	"sync"
	"time"

	"parking/node/core/wait"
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
	s.deadline = time.Now().Add(min(interval, maxPostponement) - minPullInterval)
}

// postponesPull records new gossip, and reports whether the wait for the next pull should start over.
func (s *gossipStream) postponesPull(lastLoss time.Time) bool {
	now := time.Now()
	isSteady := now.Sub(s.latest) < s.maxGap
	s.latest = now
	return isSteady && now.Sub(lastLoss) > lossMemory && now.Before(s.deadline)
}

// lastHeard records when each writer's latest push arrived.
type lastHeard struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (h *lastHeard) set(writer string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.at[writer] = time.Now()
}

func (h *lastHeard) since(writer string) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.at[writer])
}

// recordLoss keeps gossip from postponing pulls for a while.
func (r *Replicator) recordLoss() { r.lastLoss.Store(time.Now().UnixNano()) }

// detectLostPushes is called when a pull has brought a writer's change. The pull may just have overtaken the push. But if
// nothing arrives from that writer, its pushes are getting lost, and no gap will ever show it.
func (r *Replicator) detectLostPushes(writer string) {
	time.AfterFunc(streamGap, func() {
		if r.heard.since(writer) > 2*streamGap {
			r.recordLoss()
			wait.TrySend(r.gossiped, struct{}{}) // pull as often as if the gossip had arrived
		}
	})
}
