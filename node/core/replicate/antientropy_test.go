package replicate

import (
	"net/http"
	"testing"
	"time"
)

type silentTransport struct{}

func (silentTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		defer r.Body.Close()
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

// Only maxPulls on-demand pulls can run at once. Even if all of them are stuck on unresponsive peers, periodic
// anti-entropy must keep running.
func TestRegularPullsPassStuckOnes(t *testing.T) {
	inMesh(t, maxPulls+2, func(c *Config) { c.Interval = 20 * time.Millisecond }, func(t *testing.T, m *mesh) {
		m.lose(func(via string) bool { return via == "gossip" })
		self, writer := m.nodes[0], m.nodes[maxPulls+1]
		for _, silent := range m.nodes[1 : maxPulls+1] {
			self.mu.Lock()
			self.clients[silent.name] = newTestClient(silentTransport{}, silent.name)
			self.mu.Unlock()
			self.RequestPull(silent.name)
		}
		time.Sleep(time.Millisecond)
		writer.enter("CAR ", 1)
		time.Sleep(responseTimeout * 3 / 4)
		if self.store.Digest() != writer.store.Digest() {
			t.Error("the node hasn't pulled the change from the one peer that answers")
		}
	})
}
