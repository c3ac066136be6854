package clustertest

import (
	"sync/atomic"
	"time"

	"parking/node"
	"parking/node/event"
	"parking/node/lab/fault"
)

// maxDials is the most times a node may dial one address in a second. It has to be this high because "kill-node" checks
// every 5 ms whether its victim is gone.
const maxDials = 300

// busyWriter is the number of writes after which a node may open extra streams to ask its peers to pull.
const busyWriter = 2000

// watchPushes sets n.pushesDirectly once n has a reason to keep a second stream open to each peer: it uses fan-out or
// Raft, waits for acknowledgements, or writes so much that it asks its peers to pull.
func (n *testNode) watchPushes(cfg *node.Config) {
	n.pushesDirectly.Store(cfg.Push == node.Fanout || cfg.Ledger == node.RaftLedger)
	var recorded atomic.Int64
	n.Events().Applied.Attach(func(a event.Applied) {
		if a.Via.IsLocal() && recorded.Add(int64(len(a.Changes))) > busyWriter {
			n.pushesDirectly.Store(true)
		}
	})
	n.Events().Command.Attach(func(c event.Command) {
		if c.Acks > 0 {
			n.pushesDirectly.Store(true)
		}
	})
}

// allowedStreams maps each node's address to the number of streams that it may keep open per peer: one for RPCs, and a
// second if pushesDirectly is set.
func (l *lab) allowedStreams() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	needs := make(map[string]int)
	for _, n := range l.all {
		needs[n.Host.Addr()] = 1
		if n.pushesDirectly.Load() {
			needs[n.Host.Addr()] = 2
		}
	}
	return needs
}

// recordLoss notes whether e drops packets, so that wantNoStreamLeaks can wait longer. Call it when injecting e.
func (l *lab) recordLoss(e fault.Effect) {
	if e.Drop > 0 {
		l.hadLossyLink.Store(true)
	}
}

// wantNoStreamLeaks fails the test if a node keeps more streams open than it needs. Short-lived streams get at least 30
// seconds to close.
func (l *lab) wantNoStreamLeaks() {
	patience := 30 * time.Second
	if l.hadLossyLink.Load() { // a closed stream lingers until it has retransmitted its lost bytes
		patience += 2 * fault.MaxDelay
	}
	needs := l.allowedStreams()
	for begin := time.Now(); !l.t.Failed(); time.Sleep(5 * time.Millisecond) {
		leak := false
		for link, open := range l.Net.Open() {
			if most, ours := needs[link[0]]; !ours || open <= most {
				continue
			}
			if leak = true; time.Since(begin) > patience {
				l.t.Errorf("%s has %d streams open to %s and needs %d: it did not close the others", link[0], open, link[1], needs[link[0]])
			}
		}
		if !leak {
			return
		}
	}
}

// wantPausesBetweenDials fails the test if a node redialled an address in a tight loop.
func (l *lab) wantPausesBetweenDials() {
	ours := l.allowedStreams()
	for link, n := range l.Net.MostDials() {
		if ours[link[0]] > 0 && n > maxDials {
			l.t.Errorf("%s dialled %s %d times within a second: it does not pause after a failure", link[0], link[1], n)
		}
	}
}
