package clustertest

import (
	"sync/atomic"
	"time"

	"parking/node"
	"parking/node/event"
	"parking/node/lab/fault"
)

// maxDials limits how often a node may dial one address within a second. The most frequent
// legitimate caller checks every 5 ms whether a node that it has killed is gone.
const maxDials = 300

// busyWriter is the number of changes after which a node may request pulls from its peers.
const busyWriter = 2000

// watchPushes records whether a node pushes directly to its peers. Such a node keeps a second stream open to each of
// them. A node pushes directly if its configuration says so, if it sends the messages of the ledger "raft", if a
// command waits for acknowledgements, or if the node writes so much that it asks its peers to pull.
func (n *testNode) watchPushes(cfg *node.Config) {
	n.pushesDirectly.Store(cfg.Push == node.Fanout || cfg.Ledger == node.RaftLedger)
	var recorded atomic.Int64
	n.Events().Applied.Attach(func(a event.Applied) {
		if a.Way.IsLocal() && recorded.Add(int64(len(a.Changes))) > busyWriter {
			n.pushesDirectly.Store(true)
		}
	})
	n.Events().Command.Attach(func(c event.Command) {
		if c.Acks > 0 {
			n.pushesDirectly.Store(true)
		}
	})
}

// allowedStreams returns how many streams each node may keep open to another one, by address: one
// for calls, and a second one if it pushes directly.
func (l *lab) allowedStreams() map[string]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	needs := make(map[string]int)
	for _, n := range l.all {
		needs[n.host.Addr()] = 1
		if n.pushesDirectly.Load() {
			needs[n.host.Addr()] = 2
		}
	}
	return needs
}

// recordLoss records whether the test injects an effect that loses packets.
func (l *lab) recordLoss(e fault.Effect) {
	if e.Drop > 0 {
		l.hadLossyLink.Store(true)
	}
}

// wantNoStreamLeaks fails the test if a node keeps more streams open than it needs. Short-lived
// streams may stay open for 30 seconds.
func (l *lab) wantNoStreamLeaks() {
	patience := 30 * time.Second
	if l.hadLossyLink.Load() { // a closed stream stays open until it has sent its lost bytes again
		patience += 2 * fault.MaxDelay
	}
	needs := l.allowedStreams()
	for begin := time.Now(); !l.t.Failed(); time.Sleep(5 * time.Millisecond) {
		leak := false
		for link, open := range l.net.Open() {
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

// wantPausesBetweenDials fails the test if a node dialled an address again and again without a
// pause.
func (l *lab) wantPausesBetweenDials() {
	ours := l.allowedStreams()
	for link, n := range l.net.MostDials() {
		if ours[link[0]] > 0 && n > maxDials {
			l.t.Errorf("%s dialled %s %d times within a second: it does not pause after a failure", link[0], link[1], n)
		}
	}
}
