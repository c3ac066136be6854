package replicate

import (
	"context"
	"time"

	"parking/node/wait"
)

const (
	// maxPulls limits concurrent on-demand pulls. Periodic pulls may raise the total to twice this, so that requests
	// stuck on unreachable peers can't starve anti-entropy.
	maxPulls = 4
	// minPullInterval is the anti-entropy interval right after gossip is sent or received, when a loss is most likely. The
	// interval then backs off exponentially to Config.Interval. Steady gossip can postpone a pull; see gossipStream and
	// congestion.
	minPullInterval = 200 * time.Millisecond
)

type pullRequest struct {
	name string
	what scope
}

// RequestPull schedules a pull from the named peer without blocking. It is best effort: the request is dropped if the
// queue is full or [Replicator.Open] hasn't been called.
func (r *Replicator) RequestPull(name string) { r.requestPull(name, everything) }

func (r *Replicator) requestPull(name string, what scope) {
	if r.opened.Load() {
		wait.TrySend(r.requests, pullRequest{name, what}) // safe to drop: anti-entropy will catch up
	}
}

// runAntiEntropy decides when to pull and from whom: periodically from a random peer, and on demand from r.requests.
// It returns once ctx is done and its pulls have finished.
func (r *Replicator) runAntiEntropy(ctx context.Context) {
	pulls := newPullScheduler(r)
	interval := r.cfg.Interval
	var stream gossipStream
	var lastPull time.Time
	timer := time.NewTimer(r.jitter(interval))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			pulls.drain()
			return
		case name := <-pulls.done:
			pulls.finish(ctx, name)
		case <-timer.C:
			if time.Since(lastPull) < gracesPerPull*r.congestion.grace() {
				timer.Reset(r.jitter(interval))
				continue
			}
			lastPull = time.Now()
			names := r.peers.Names()
			r.senders.keepOnly(names)
			if len(names) > 0 && r.opened.Load() {
				name := names[r.cfg.Rand.IntN(len(names))]
				pulls.schedule(ctx, name, ifDifferent)
			}
			stream.pulled(len(names), r.cfg.Interval)
			interval = min(2*interval, r.cfg.Interval)
			timer.Reset(r.jitter(interval))
		case <-r.gossiped:
			postpone := stream.postponesPull(time.Unix(0, r.lastLoss.Load()))
			if postpone || interval > minPullInterval {
				interval = minPullInterval
				timer.Reset(r.jitter(interval))
			}
		case q := <-r.requests:
			pulls.schedule(ctx, q.name, q.what)
		}
	}
}

// jitter randomizes d by up to a third either way, to keep nodes out of lockstep.
func (r *Replicator) jitter(d time.Duration) time.Duration {
	return d*2/3 + time.Duration(r.cfg.Rand.Int64N(int64(d)*2/3+1))
}

// A pullScheduler runs pulls concurrently, with at most one in flight per peer and a cap on the total (see maxPulls).
// It is owned by the runAntiEntropy goroutine.
type pullScheduler struct {
	r        *Replicator
	inFlight map[string]bool
	waiting  map[string]scope // requests waiting for a slot or for a busy peer
	done     chan string      // receives the peer's name when a pull returns
}

func newPullScheduler(r *Replicator) *pullScheduler {
	return &pullScheduler{
		r:        r,
		inFlight: make(map[string]bool),
		waiting:  make(map[string]scope),
		done:     make(chan string, maxPulls),
	}
}

// schedule starts a pull in a new goroutine if the limits allow. Otherwise the request waits, coalesced with any that
// is already waiting for the same peer.
func (s *pullScheduler) schedule(ctx context.Context, name string, what scope) {
	if s.inFlight[name] || !s.hasSlot(what) {
		s.waiting[name] = max(s.waiting[name], what)
		return
	}
	delete(s.waiting, name)
	s.inFlight[name] = true
	go func() {
		if err := s.r.pullFrom(ctx, name, what); err != nil && ctx.Err() == nil {
			s.r.cfg.Log.Debug("pull failed", "peer", name, "err", err)
			s.r.recordLoss() // the peer's pushes are probably being lost too
		}
		s.done <- name
	}()
}

func (s *pullScheduler) hasSlot(what scope) bool {
	if what == ifDifferent { // a periodic pull
		return len(s.inFlight) < 2*maxPulls
	}
	return len(s.inFlight) < maxPulls
}

// finish frees the slot of a pull that has returned, and retries the waiting requests.
func (s *pullScheduler) finish(ctx context.Context, name string) {
	delete(s.inFlight, name)
	for next, what := range s.waiting {
		s.schedule(ctx, next, what)
	}
}

// drain waits for the pulls in flight without starting any others.
func (s *pullScheduler) drain() {
	for range s.inFlight {
		<-s.done
	}
}
