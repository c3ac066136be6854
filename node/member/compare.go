package member

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/hashicorp/memberlist"

	"parking/node/wait"
)

const (
	// pushPullDelay is how long to put off a push/pull after a peer's member list first differs from ours. Gossip
	// usually resolves the difference in that time.
	pushPullDelay = 3 * time.Second
	// maxPushPullInterval caps the exponential backoff between push/pulls that leave our member list unchanged.
	maxPushPullInterval = time.Minute
)

// A comparer detects missed membership gossip. It piggybacks a hash of the member list on each probe ack, and starts a
// push/pull with any peer whose hash differs from ours. It implements [memberlist.PingDelegate].
type comparer struct {
	agent        *Agent
	pushPullWith chan string // passes a peer's address to run

	// Backoff state, owned by memberlist's probe goroutine.
	lastHash uint32    // our own hash at the last mismatch
	next     time.Time // earliest time for the next push/pull
	interval time.Duration
}

func (c *comparer) hash() uint32 {
	h := fnv.New32a()
	for _, m := range c.agent.Members() {
		if m.Status == Alive {
			fmt.Fprintln(h, m.Name, m.Incarnation)
		}
	}
	return h.Sum32()
}

// AckPayload returns the hash to piggyback on a probe ack.
func (c *comparer) AckPayload() []byte { return binary.BigEndian.AppendUint32(nil, c.hash()) }

// NotifyPingComplete compares the hash in a peer's ack with ours. It must not block, or memberlist would stop probing.
func (c *comparer) NotifyPingComplete(other *memberlist.Node, _ time.Duration, payload []byte) {
	own := c.hash()
	if len(payload) != 4 {
		return // not a hash
	}
	if binary.BigEndian.Uint32(payload) == own {
		return
	}
	if c.shouldPushPull(own, time.Now()) {
		wait.TrySend(c.pushPullWith, other.Address())
	}
}

// run performs the requested push/pulls until done is closed. It doesn't retry, since a later probe will find the
// mismatch again.
func (c *comparer) run(done <-chan struct{}) {
	for {
		select {
		case addr := <-c.pushPullWith:
			_ = c.agent.Join(addr)
		case <-done:
			return
		}
	}
}

// shouldPushPull reports whether a mismatch should trigger a push/pull now, and advances the backoff if so. The backoff
// restarts whenever own, our hash, has changed.
func (c *comparer) shouldPushPull(own uint32, now time.Time) bool {
	if own != c.lastHash {
		c.lastHash = own
		c.next = now.Add(pushPullDelay)
		c.interval = pushPullDelay
	}
	if now.Before(c.next) {
		return false
	}
	c.next = now.Add(c.interval)
	c.interval = min(2*c.interval, maxPushPullInterval)
	return true
}
