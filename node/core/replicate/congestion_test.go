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

// A congested node pulls a leaving peer's own changes at once, and any others after the grace period.
func TestHandOverUnderCongestion(t *testing.T) {
	inMesh(t, 3, func(c *Config) { c.Interval = time.Hour }, func(t *testing.T, m *mesh) {
		m.lose(func(way string) bool { return way == "gossip" })
		staying, leaving, gone := m.nodes[0], m.nodes[1], m.nodes[2]
		gone.stop()
		gone.enter("INHERITED ", 1)
		if err := leaving.PullFrom(t.Context(), gone.name); err != nil {
			t.Fatal(err)
		}
		gone.hasLeft.Store(true)
		leaving.enter("OWN ", 1)
		staying.congest()

		handedOver := make(chan bool)
		go func() { handedOver <- leaving.HandOver(t.Context()) }()
		synctest.Wait()
		if got := staying.store.Spaces().Taken; got != 1 {
			t.Errorf("%d vehicles were pulled at once, want only the leaving node's own", got)
		}
		if !<-handedOver {
			t.Error("the handover timed out")
		}
	})
}
