package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/node/member"
)

// A gateWatch samples, every millisecond, which nodes are running each gate.
type gateWatch struct {
	stop chan struct{}
	wg   sync.WaitGroup

	gap     map[lot.GateID]time.Duration // longest time spent running nowhere
	overlap map[lot.GateID]time.Duration // longest time running on two nodes that see each other alive
}

// watchGates starts watching gates 1 to n. The caller must call end.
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

// end stops the watch and returns the longest gap and overlap of any gate.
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

// whileWatchingGates calls f, and fails the test if a gate is down for longer than gap, or runs on two nodes for longer
// than overlap. Overlaps count only while both nodes see each other as alive.
func (l *lab) whileWatchingGates(gates int, gap, overlap time.Duration, f func()) {
	l.t.Helper()
	w := l.watchGates(gates)
	var g, o time.Duration
	func() {
		defer func() { g, o = w.end() }() // stop watching even if f calls t.Fatal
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
