package clustertest

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"parking/node"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/testkit"
)

// startTogether starts size nodes over about 50 ms, and waits for them to settle.
func (l *lab) startTogether(size int) {
	l.t.Helper()
	for _, name := range names("node-", size) {
		l.launch(name)
		time.Sleep(time.Duration(l.rand.Int64N(int64(100*time.Millisecond) / int64(size))))
	}
	for _, n := range l.living() {
		l.await(n)
	}
	l.settled(10 * time.Second)
}

// Startup must stay within a budget of connections and pulls. Crash recovery has a pull budget too. These counts
// determine a large cluster's speed but, unlike timings, don't depend on the machine. Use -v to see them.
func TestCostOfStart(t *testing.T) {
	for _, c := range []struct {
		ledger             string
		size               int
		connections, pulls int // upper limits for startup
	}{
		{node.Ledger, 3, 20, 10},
		{node.Ledger, 10, 200, 80},
		{node.Ledger, 30, 3 * 30 * 29 / 2, 180},   // three connections per pair
		{node.RaftLedger, 30, 4 * 30 * 29 / 2, 0}, // one more per pair, for Raft messages
	} {
		t.Run(fmt.Sprint(c.ledger, "/", c.size), func(t *testing.T) {
			if c.ledger == node.RaftLedger {
				testkit.NeedsLong(t, "starts a large group")
			}
			if testkit.Race && c.size > cluster.MaxWatchAll {
				t.Skip("takes too long with the race detector")
			}
			inLab(t, func(t *testing.T, l *lab) {
				var pulls atomic.Int64
				l.configure = func(cfg *node.Config) { cfg.Ledger, cfg.Gossip, cfg.Pull = c.ledger, 0, time.Hour }
				ignore := make(map[*testNode]func())
				l.beforeRun = func(n *testNode) { ignore[n] = n.Bus.Pulled.Attach(func(event.Pulled) { pulls.Add(1) }) }
				l.startTogether(c.size)
				connections, started := l.Net.Dials(), int(pulls.Load())
				t.Logf("%d connections, %d pulls", connections, started)
				if connections > c.connections || started > c.pulls {
					t.Errorf("%d connections and %d pulls, want at most %d and %d", connections, started, c.connections, c.pulls)
				}
				time.Sleep(3 * time.Second) // let anti-entropy back off
				pulls.Store(0)
				ignore[l.owner(1)]() // don't count the victim's pulls: its goroutines outlive the crash
				l.crash(l.owner(1).Name())
				time.Sleep(100 * time.Millisecond)
				t.Logf("%d pulls after a crash", pulls.Load())
				// Allow each node three pulls prompted by the crash, one in response to a peer's pull, and one periodic pull.
				if limit := int64(5 * c.size); pulls.Load() > limit {
					t.Errorf("%d pulls after a crash, want at most %d", pulls.Load(), limit)
				}
				t.Logf("settled after %v more", l.settled(3*time.Second))
			})
		})
	}
}

// When a member returns from a partition, every node must get its changes promptly, even in a large cluster where most
// nodes don't monitor it directly.
func TestReturnToLargeCluster(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(cfg *node.Config) { cfg.Pull = time.Hour }
		l.startTogether(cluster.MaxWatchAll + 2)
		all := names("node-", cluster.MaxWatchAll+2)
		i := 1 + l.rand.IntN(len(all)-1)
		lone, others := l.get(all[i]), append(all[:i:i], all[i+1:]...)
		l.cut([]string{lone.Name()}, others)
		if _, err := lone.TrackEntry(t.Context(), "ALONE", 1); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // let gossip give up and anti-entropy back off
		l.heal([]string{lone.Name()}, others)
		l.eventually(2*time.Second, "equal digests", l.converged)
	})
}
