package replicate

import (
	"testing"
	"testing/synctest"
	"time"
)

// congest makes n behave for a second as if the cluster were busy and slow.
func (n *meshNode) congest() {
	for range busyBurst + busyReserve {
		n.congestion.recordPush(nil)
	}
	for range n.congestion.roundTrips {
		n.congestion.recordRoundTrip(time.Second)
	}
}

// A congested node pulls back at once, because the peer may be leaving. In a large cluster, it doesn't do so again within
// the grace period.
func TestPullBackUnderCongestion(t *testing.T) {
	for size, wantRepeat := range map[int]bool{3: true, 10: false} {
		inMesh(t, size, func(c *Config) { c.Interval = time.Hour }, func(t *testing.T, m *mesh) {
			m.lose(func(way string) bool { return way == "gossip" })
			congested, writer := m.nodes[0], m.nodes[1]
			congested.congest()
			pullsBack := func(plate string) bool {
				writer.enter(plate, 1)
				if err := writer.PullFrom(t.Context(), congested.name); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				return congested.store.Digest() == writer.store.Digest()
			}
			if !pullsBack("FIRST ") {
				t.Errorf("%d nodes: the node didn't pull back at once", size)
			}
			if got := pullsBack("SECOND "); got != wantRepeat {
				t.Errorf("%d nodes: pulled back twice in a row = %v, want %v", size, got, wantRepeat)
			}
			time.Sleep(maxGrace)
			if !pullsBack("THIRD ") {
				t.Errorf("%d nodes: the node didn't pull back after the grace period", size)
			}
		})
	}
}
