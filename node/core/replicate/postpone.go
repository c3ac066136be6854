package replicate

import (
	"sync"
	"time"

	"parking/node/wait"
)

const (
	// streamGap is the threshold for steady gossip: the average node writes at least this often, which is faster than
	// people type.
	streamGap = 400 * time.Millisecond
	// maxPostponement bounds the time between pulls during steady gossip. They can't stop altogether, because losing a
	// writer's last mutation leaves no gap to detect.
	maxPostponement = 2 * time.Second
	// lossMemory is how long pulls aren't postponed after a suspected loss. It is long because frequent pulls repair
	// most further losses before a gap can reveal them.
	lossMemory = 10 * time.Second
)

// A gossipStream detects steady gossip, during which anti-entropy can be postponed. A lost mutation then soon shows up
// as a gap, so comparing digests five times a second would find little and cost more than the gossip itself.
type gossipStream struct {
	latest   time.Time     // when gossip was last sent or received
	maxGap   time.Duration // longest silence that still counts as steady
	deadline time.Time     // no postponing after this
}

// pulled resets the deadline after a periodic pull and rescales maxGap to the cluster's size.
func (s *gossipStream) pulled(peers int, interval time.Duration) {
	s.maxGap = streamGap / time.Duration(peers+1)
	s.deadline = time.Now().Add(min(interval, maxPostponement) - minPullInterval)
}

// postponesPull notes that gossip was just sent or received, and reports whether to restart the anti-entropy timer.
func (s *gossipStream) postponesPull(lastLoss time.Time) bool {
	now := time.Now()
	isSteady := now.Sub(s.latest) < s.maxGap
	s.latest = now
	return isSteady && now.Sub(lastLoss) > lossMemory && now.Before(s.deadline)
}

// lastHeard records when a push, gossiped or direct, last arrived from each node.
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

// recordLoss stops gossip from postponing pulls for lossMemory.
func (r *Replicator) recordLoss() { r.lastLoss.Store(time.Now().UnixNano()) }

// detectLostPushes is called when a pull delivers a mutation from writer. The pull may simply have overtaken the push,
// so it waits a moment. If writer is still silent by then, its pushes are probably all being lost, which no gap would
// ever reveal.
func (r *Replicator) detectLostPushes(writer string) {
	time.AfterFunc(streamGap, func() {
		if r.heard.since(writer) > 2*streamGap {
			r.recordLoss()
			wait.TrySend(r.gossiped, struct{}{}) // speed up anti-entropy as the lost gossip would have
		}
	})
}
