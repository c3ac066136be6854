package member

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// A relay is a fake Serf delegate that records incoming messages and rebroadcasts each once.
type relay struct {
	memberlist.Delegate
	arrived, queue [][]byte
}

func (r *relay) NotifyMsg(m []byte) { r.arrived, r.queue = append(r.arrived, m), append(r.queue, m) }

func (r *relay) GetBroadcasts(int, int) [][]byte {
	defer func() { r.queue = nil }()
	return r.queue
}

// userEventMessage encodes an event as Serf does.
func userEventMessage(t *testing.T, name, payload string) []byte {
	t.Helper()
	b := bytes.NewBuffer([]byte{userEvent})
	err := codec.NewEncoder(b, &codec.MsgpackHandle{}).Encode(struct {
		LTime   uint64
		Name    string
		Payload []byte
		CC      bool
	}{7, name, []byte(payload), false})
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// As an event is relayed along a chain, each node must record the previous node and the hop count, which saturates at
// 255. Both travel in a stamp appended to the message, which must be stripped before Serf sees it.
func TestHopsAlongChain(t *testing.T) {
	first := newRelay("n0")
	message := userEventMessage(t, lotEvent, "change")
	first.Delegate.(*relay).queue = [][]byte{message}
	sent := first.GetBroadcasts(0, MaxEvent)
	for i := 1; i < 300; i++ {
		next := newRelay(fmt.Sprint("n", i))
		for range i%3 + 1 { // deliver it up to three times
			next.NotifyMsg(sent[0])
		}
		other := append(bytes.Clone(message), 9, 9, 9, 9, 9)
		next.NotifyMsg(other) // a later copy by another path must not change the route
		e := next.find(func(p []byte) bool { return string(p) == "change" })
		if e == nil || int(e.hops) != min(i, 255) || e.from != hashName(fmt.Sprint("n", i-1)) || e.copies != i%3+2 {
			t.Fatalf("node %d has the route %+v", i, e)
		}
		serf := next.Delegate.(*relay)
		for _, m := range serf.arrived {
			if !bytes.Equal(m, message) {
				t.Fatalf("node %d passes %q to Serf, want %q", i, m, message)
			}
		}
		if sent = next.GetBroadcasts(0, MaxEvent); len(sent) != i%3+2 {
			t.Fatalf("node %d sends %d messages", i, len(sent))
		}
	}
}

// Only messages that carry a change to the lot may get a route stamp, and only if the packet has room.
func TestStampsFit(t *testing.T) {
	change, other := userEventMessage(t, lotEvent, "change"), userEventMessage(t, deathEvent, "death")
	const overhead = 3
	size := 2*(len(change)+overhead) + len(other) + overhead
	for room, want := range map[int]int{0: 0, stampSize - 1: 0, stampSize: 1, 2*stampSize - 1: 1, 2 * stampSize: 2, 100: 2} {
		r := newRelay("larry", change, other, change)
		stamped := 0
		for i, m := range r.GetBroadcasts(overhead, size+room) {
			original := [][]byte{change, other, change}[i]
			what := fmt.Sprintf("with %d spare bytes, broadcast %d", room, i)
			if !bytes.HasPrefix(m, original) {
				t.Errorf("%s is %q, want it to start with the original message %q", what, m, original)
			}
			if len(m) != len(original) && len(m) != len(original)+stampSize {
				t.Errorf("%s has %d bytes, want %d, or %d with a stamp", what, len(m), len(original), len(original)+stampSize)
			}
			if i == 1 && len(m) != len(other) {
				t.Errorf("%s is %q, want %q without a stamp because it isn't a change to the lot", what, m, other)
			}
			if len(m) > len(original) {
				stamped++
			}
		}
		if stamped != want {
			t.Errorf("with room for %d bytes, %d messages have a stamp, want %d", room, stamped, want)
		}
	}
	r := newRelay("larry")
	for _, m := range [][]byte{nil, {}, {userEvent}, {userEvent, 0xff}, {7, 1, 2}, other} {
		if r.NotifyMsg(m); r.count != 0 {
			t.Errorf("%q has a route", m)
		}
	}
}

func TestLatestRoutesAreRemembered(t *testing.T) {
	r := newRelay("larry")
	has := func(i int) bool {
		return r.find(func(p []byte) bool { return string(p) == fmt.Sprint("change ", i) }) != nil
	}
	for i := range 3*maxRoutes + 7 {
		r.findOrAdd(fmt.Append(nil, "change ", i))
		r.findOrAdd(fmt.Append(nil, "change ", i)) // a duplicate must not use up a slot
		if oldest := max(0, i-maxRoutes+1); !has(i) || !has(oldest) || oldest > 0 && has(oldest-1) {
			t.Fatalf("after event %d: it has a route: %v, event %d: %v", i, has(i), oldest, has(oldest))
		}
	}
}

func newRelay(name string, queue ...[]byte) *routeTracker {
	r := newRouteTracker(name)
	r.Delegate = &relay{queue: queue}
	return r
}

// A duplicate that arrives 100 events late (half a second at 200 events a second) must still hit the decoder's cache.
func TestLateCopyIsNotDecodedAgain(t *testing.T) {
	r := newRelay("larry")
	stamped := func(i int) []byte {
		payload := fmt.Sprint("change ", i)
		return r.stamp(userEventMessage(t, lotEvent, payload), []byte(payload))
	}
	r.events.split(stamped(0)[:10]) // a truncated message must not break the decoder
	for i := range 100 {
		m := stamped(i)
		r.events.split(m)
		clear(m) // memberlist may reuse the buffer
	}
	_, stamp, payload, isCached := r.events.split(stamped(0))
	if !isCached || string(payload) != "change 0" || len(stamp) != stampSize {
		t.Errorf("got payload %q, stamp %x, isCached = %v", payload, stamp, isCached)
	}
}
