package replicate

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"parking/lot/crdt"
)

const (
	// A cluster is busy once its gossip has exceeded busyRate events per second by more than busyBurst events, which
	// people typing never do. busyReserve keeps it busy through a lull of up to a second.
	busyRate, busyBurst, busyReserve = 20, 32, 20
	// A late push is given graceRoundTrips round trips to arrive, up to maxGrace.
	graceRoundTrips = 6
	maxGrace        = 500 * time.Millisecond
	// gracesPerPull is the minimum time between periodic pulls, in grace periods.
	gracesPerPull = 4
	// lostAfter is how far a push may trail a pull of the same mutation before it counts as lost.
	lostAfter = time.Second
)

// congestion keeps an overload from feeding itself. In a saturated cluster pushes arrive late, a late push looks lost,
// and pulling it adds to the load. So, like TCP, a node in a busy cluster scales its repair timeouts with the round-trip
// time.
//
// Packet loss also slows round trips, but calls for prompt repairs. To tell the two apart, the node picks a mutation
// that it has pulled and checks whether its push still arrives. A slow link does pass for overload, which can delay
// repairs by a second or two.
type congestion struct {
	load *rate.Limiter // measures the gossip rate: each event takes a token

	mu         sync.Mutex
	roundTrips [2]time.Duration // of the latest digest comparisons
	awaited    crdt.Dot         // a mutation that was pulled before its push arrived
	deadline   time.Time        // when that push counts as lost; zero if none is awaited
	lastLoss   time.Time
}

func (c *congestion) isBusy() bool { return c.load.Tokens() < busyReserve }

// grace returns how long to wait for a late push before pulling. It is 0 if the cluster is quiet or is losing pushes.
func (c *congestion) grace() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isBusy() || time.Since(c.lastLoss) < lossMemory {
		return 0
	}
	roundTrip := min(c.roundTrips[0], c.roundTrips[1]) // one slow reply isn't congestion
	return min(graceRoundTrips*roundTrip, maxGrace)
}

func (c *congestion) recordRoundTrip(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.roundTrips = [2]time.Duration{d, c.roundTrips[0]}
}

// recordPull is called before pulled mutations are merged into d. It picks a new one to await, if none is awaited yet.
func (c *congestion) recordPull(d *crdt.Document, ms []crdt.Mutation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isBusy() || !c.deadline.IsZero() {
		return
	}
	if i := slices.IndexFunc(ms, func(m crdt.Mutation) bool { return !d.Has(m.Dot) }); i >= 0 {
		c.awaited = ms[i].Dot
		c.deadline = time.Now().Add(lostAfter)
	}
}

// recordPush is called after gossiped mutations have been merged.
func (c *congestion) recordPush(ms []crdt.Mutation) {
	c.load.Allow()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.deadline.IsZero():
	case slices.ContainsFunc(ms, func(m crdt.Mutation) bool { return m.Dot == c.awaited }):
		c.deadline = time.Time{}
	case time.Now().After(c.deadline):
		c.lastLoss = c.deadline
		c.deadline = time.Time{}
	}
}
