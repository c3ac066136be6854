package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/node/member"
)

// gateWatch records every millisecond which nodes run each gate.
type gateWatch struct {
	stop chan struct{}
	wg   sync.WaitGroup

	gap     map[lot.GateID]time.Duration // the longest time during which the gate ran on no node
	overlap map[lot.GateID]time.Duration // the longest time during which it ran on two nodes that list each other
}

// watchGates starts to watch gates 1 to n on all live nodes.
func (l *lab) watchGates(n int) *gateWatch {
	w := &gateWatch{
		stop: make(chan struct{}),
		gap:  make(map[lot.GateID]time.Duration), overlap: make(map[lot.GateID]time.Duration),
	}
	none, two := make(map[lot.GateID]time.Duration), make(map[lot.GateID]time.Duration)
	const step = time.Millisecond
	w.wg.Go(func() {
		for {
			select {
			case <-w.stop:
				return
			case <-time.After(step):
			}
			nodes := l.living()
			for g := lot.GateID(1); int(g) <= n; g++ {
				var on []*testNode
				for _, x := range nodes {
					if slices.Contains(x.RunsHere(), g) {
						on = append(on, x)
					}
				}
				if none[g] += step; len(on) > 0 {
					none[g] = 0
				}
				if two[g] += step; len(on) < 2 || !on[0].lists(on[1]) || !on[1].lists(on[0]) {
					two[g] = 0
				}
				w.gap[g] = max(w.gap[g], none[g])
				w.overlap[g] = max(w.overlap[g], two[g])
			}
		}
	})
	return w
}

// end stops the watch. It returns the longest time that any gate had no owner, and the longest time
// that any gate had two owners.
func (w *gateWatch) end() (gap, overlap time.Duration) {
	close(w.stop)
	w.wg.Wait()
	for g := range w.gap {
		gap, overlap = max(gap, w.gap[g]), max(overlap, w.overlap[g])
	}
	return gap, overlap
}

// lists reports whether n lists o's current process as alive or leaving.
func (n *testNode) lists(o *testNode) bool {
	for _, m := range n.Members() {
		if m.Name == o.Name() {
			return (m.Status == member.Alive || m.Status == member.Leaving) && m.Addr == o.Addr()
		}
	}
	return false
}

// whileWatchingGates calls f while it watches the gates. The test fails if a gate has no owner for
// longer than gap, or two owners for longer than overlap.
func (l *lab) whileWatchingGates(gates int, gap, overlap time.Duration, f func()) {
	l.t.Helper()
	w := l.watchGates(gates)
	var g, o time.Duration
	func() {
		defer func() { g, o = w.end() }() // runs even if f ends the test
		f()
	}()
	l.t.Logf("longest time without an owner: %v, with two: %v", g, o)
	if g > gap {
		l.t.Errorf("a gate had no owner for %v, want at most %v\n%s", g, gap, l.dump())
	}
	if o > overlap {
		l.t.Errorf("a gate ran for %v on two nodes that list each other, want at most %v\n%s", o, overlap, l.dump())
	}
}

func names(prefix string, n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprintf("%s%d", prefix, i+1))
	}
	return out
}
