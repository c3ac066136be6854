package clustertest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/node/testkit"
)

// living returns the nodes that haven't crashed, left or vanished, sorted by name.
func (l *lab) living() (out []*testNode) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.all {
		if !n.dead {
			out = append(out, n)
		}
	}
	slices.SortFunc(out, func(a, b *testNode) int { return strings.Compare(a.Name(), b.Name()) })
	return out
}

// eventually polls until the condition is true, and returns the elapsed virtual time. On timeout, it fails the test and
// prints each node's state.
func (l *lab) eventually(within time.Duration, what string, holds func() bool) time.Duration {
	l.t.Helper()
	begin := time.Now()
	if !testkit.Poll(within, holds) {
		l.t.Fatalf("not within %v: %s\n%s", within, what, l.dump())
	}
	return time.Since(begin)
}

// settled waits until the live nodes agree on the live member count, digest and gate owners, and each gate runs only on
// its owner. It returns the time taken. Pass 0 to assert that the cluster has already settled.
func (l *lab) settled(within time.Duration) time.Duration {
	l.t.Helper()
	return l.eventually(within, "a settled cluster", func() bool {
		_, once := l.gatesPerNode()
		return l.allListAlive(len(l.living())) && l.converged() && once
	})
}

func (l *lab) dump() string {
	var b strings.Builder
	for _, n := range l.living() {
		fmt.Fprintf(&b, "%s: digest %v, version %v, runs %v\n", n.Name(), n.Digest(), n.Status().Version, n.RunsHere())
		for _, m := range n.Members() {
			fmt.Fprintf(&b, "  %s %s %s\n", m.Name, m.Addr, m.Status)
		}
		for _, g := range n.GateStates() {
			fmt.Fprintf(&b, "  gate %d: %v epoch %d\n", g.Gate, g.Owners, g.Epoch)
		}
		for _, e := range n.received() {
			fmt.Fprintf(&b, "  event %+v\n", e)
		}
	}
	return b.String()
}

func (l *lab) converged() bool { return sameDigest(l.living()...) }

func sameDigest(nodes ...*testNode) bool {
	for _, n := range nodes {
		if n.Digest() != nodes[0].Digest() {
			return false
		}
	}
	return true
}

// gatesPerNode returns how many gates each live node runs. It also reports whether each gate runs
// exactly once, on the node that all live nodes list as its owner.
func (l *lab) gatesPerNode() (map[string]int, bool) { return gatesOn(l.living()...) }

func gatesOn(nodes ...*testNode) (map[string]int, bool) {
	runs := make(map[lot.GateID]string)
	has := make(map[string]int)
	for _, n := range nodes {
		for _, g := range n.RunsHere() {
			if runs[g] != "" {
				return nil, false
			}
			runs[g] = n.Name()
			has[n.Name()]++
		}
	}
	for _, n := range nodes {
		seen := make(map[lot.GateID]string)
		for _, g := range n.GateStates() {
			if len(g.Owners) != 1 {
				return nil, false
			}
			seen[g.Gate] = g.Owners[0]
		}
		if !maps.Equal(seen, runs) {
			return nil, false
		}
	}
	return has, true
}

func (l *lab) owner(g lot.GateID) *testNode {
	l.t.Helper()
	for _, n := range l.living() {
		if slices.Contains(n.RunsHere(), g) {
			return n
		}
	}
	l.t.Fatalf("gate %d runs nowhere\n%s", g, l.dump())
	return nil
}

// allListAlive reports whether every live node lists exactly n members as alive, itself included.
func (l *lab) allListAlive(n int) bool {
	for _, x := range l.living() {
		if x.countAlive() != n {
			return false
		}
	}
	return true
}

func (n *testNode) countAlive() (alive int) {
	for _, m := range n.Members() {
		if m.Status == member.Alive {
			alive++
		}
	}
	return alive
}

func (n *testNode) has(p lot.Plate) bool { _, in := n.Vehicle(p); return in }

// received returns the events that n has emitted since it started or since clearEvents, filtered by kind if any are given.
func (n *testNode) received(kinds ...node.Kind) (out []node.Event) {
	synctest.Wait() // let pending events arrive
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, e := range n.events {
		if len(kinds) == 0 || slices.Contains(kinds, e.Kind) {
			out = append(out, e)
		}
	}
	return out
}

func (n *testNode) clearEvents() {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = nil
}

func plate(i int) lot.Plate { return lot.Plate(fmt.Sprintf("CAR %d", i)) }

func (l *lab) gateEpochs() string { return l.living()[0].gateEpochs() }

// gateEpochs formats n's view of each gate's owners and epoch, so that a test can tell whether any gate has moved.
func (n *testNode) gateEpochs() string {
	var b strings.Builder
	for _, g := range n.GateStates() {
		fmt.Fprintf(&b, "%d:%v/%d ", g.Gate, g.Owners, g.Epoch)
	}
	return b.String()
}
