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

// A congested node pulls back at once, because the peer may be leaving. It doesn't do so again within the grace period.
func TestPullBackUnderCongestion(t *testing.T) {
	inMesh(t, 2, func(c *Config) { c.Interval = time.Hour }, func(t *testing.T, m *mesh) {
		m.lose(func(way string) bool { return way == "gossip" })
		congested, writer := m.nodes[0], m.nodes[1]
		congested.congest()
		pullsBack := func(plate string) bool {
			writer.enter(plate, 1)
			if err := writer.PullFrom(t.Context(), congested.name); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			return m.isEqual()
		}
		if !pullsBack("FIRST ") {
			t.Error("the node didn't pull back at once")
		}
		if pullsBack("SECOND ") {
			t.Error("the node pulled back twice in a row")
		}
		if !writer.HandOver(t.Context()) {
			t.Error("the handover timed out")
		}
	})
}
