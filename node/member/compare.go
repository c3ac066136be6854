package member

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/hashicorp/memberlist"

	"parking/node/core/wait"
)

const (
	// pushPullDelay is how long the member lists of two nodes must have differed before the nodes exchange them. Gossip
	// about a change usually makes the lists equal sooner.
	pushPullDelay = 3 * time.Second
	// maxPushPullInterval limits the interval between exchanges of member lists. The interval doubles after each
	// exchange that changes nothing.
	maxPushPullInterval = time.Minute
)

// A comparer finds out whether this node has missed gossip about a member. When a node answers a ping, it adds a hash
// of its member list. If this hash differs from the hash of this node's list, the comparer makes the two nodes exchange
// their lists. It implements memberlist.PingDelegate.
type comparer struct {
	agent        *Agent
	pushPullWith chan string // the address of a node with which run should exchange lists

	// Only memberlist's probe goroutine uses these fields.
	lastHash uint32    // the hash of this node's list when another node last had a different hash
	next     time.Time // the earliest time of the next exchange
	interval time.Duration
}

// hash returns a hash of the live members that this node lists.
func (c *comparer) hash() uint32 {
	h := fnv.New32a()
	for _, m := range c.agent.Members() {
		if m.Status == Alive {
			fmt.Fprintln(h, m.Name, m.Incarnation)
		}
	}
	return h.Sum32()
}

// AckPayload returns the hash that this node adds to its answer to a ping.
func (c *comparer) AckPayload() []byte { return binary.BigEndian.AppendUint32(nil, c.hash()) }

// NotifyPingComplete compares the hash in another node's answer to a ping with the hash of this node's list. It
// must not block, because memberlist calls it between two probes.
func (c *comparer) NotifyPingComplete(other *memberlist.Node, _ time.Duration, payload []byte) {
	own := c.hash()
	if len(payload) != 4 {
		return // a node of an older version sends no hash
	}
	if binary.BigEndian.Uint32(payload) == own {
		return
	}
	if c.shouldPushPull(own, time.Now()) {
		wait.TrySend(c.pushPullWith, other.Address())
	}
}

// run exchanges member lists until done is closed. If an exchange fails or is left out, a later ping causes another one.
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

// shouldPushPull reports whether this node should now exchange member lists with a node whose list differs. own is the
// hash of this node's list.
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
