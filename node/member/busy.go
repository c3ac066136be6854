package member

import (
	"bytes"
	"strconv"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// Plain gossip costs every node about seven packets per event, which a large, busy cluster cannot afford. So there a
// steady writer sends a direct event: one packet to every member. The gossiper skips such an event, although it still uses up
// six of its eight transmissions. Serf's next round spends the other two, with many events in each packet.
//
// Those two relays are best effort. memberlist restarts its queue's IDs whenever the queue is briefly empty, so a new event
// can replace a waiting one of the same length. A steady stream loses up to a third of its relays that way, and relies on
// anti-entropy to fill the gaps.
//
// The price: a member that misses the author's packet waits for a round or a pull, not for the next hop.
// One that is cut off from half the cluster can lag by a second or two. Unlike fan-out, though, direct events need no
// connections or acknowledgements, and still get around a broken link.

const (
	// Below minDirectMembers members, Serf allows only four transmissions, so none would be left for the rounds. Above maxDirectMembers,
	// a single writer would need too much bandwidth.
	minDirectMembers, maxDirectMembers = 10, 99
	// A cluster is busy while it is more than busyBurst events ahead of busyRate events per second. People don't type that
	// fast, not even a class that presses Enter at the same moment.
	busyRate, busyBurst = 20, 32
	// busyReserve keeps a cluster busy through a lull of 0.4 s.
	busyReserve = 8
	// A writer that has been silent for longer than maxWriteGap uses plain gossip, because no next event would reveal a loss.
	maxWriteGap = time.Second
)

// chooseDirect reports whether this node is a steady writer in a large, busy cluster. Call it once for each own event.
func (a *Agent) chooseDirect() bool {
	now := time.Now().UnixNano()
	size := a.gossip.list.NumMembers()
	previous := a.lastWrite.Swap(now)
	isSteady := time.Duration(now-previous) <= maxWriteGap
	isLarge := size >= minDirectMembers && size <= maxDirectMembers
	if !isSteady || !isLarge {
		return false
	}
	return a.load.Tokens() < busyReserve
}

// sendDirect sends a direct event. Serf's UserEvent does not return the message that it queues, so sendDirect encodes
// its own and hands it to Serf as if it had arrived.
func (a *Agent) sendDirect(payload []byte) {
	now, _ := strconv.ParseUint(a.serf.Stats()["event_time"], 10, 64)
	event := bytes.NewBuffer([]byte{userEvent})
	_ = codec.NewEncoder(event, &msgpack).Encode(struct { // writes to a buffer never fail
		CC      bool
		LTime   uint64
		Name    string
		Payload []byte
	}{true, now, lotEvent, payload})
	stamped := a.routes.stamp(event.Bytes(), bytes.Clone(payload))
	a.gossip.queueMu.Lock()
	a.routes.Delegate.NotifyMsg(event.Bytes())
	a.gossip.queueMu.Unlock()
	for _, m := range a.peers() {
		_ = a.gossip.list.SendBestEffort(&m, stamped) // after an error, a gossip round may succeed later
	}
}

// isDirect reports whether a message is a user event whose first field, CC, is true. That is Serf's coalesce flag, which
// has no effect while coalescing is off. Nodes up to 0.4.0 keep the flag, and relay the event like any other.
func isDirect(m []byte) bool { return bytes.HasPrefix(m, []byte("\x03\x84\xa2CC\xc3")) }
