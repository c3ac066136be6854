package gates

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"parking/lot"
)

// A fakeCluster runs one controller per node. Claims replicate instantly, except across a partition.
type fakeCluster struct {
	t     *testing.T
	mu    sync.Mutex
	nodes map[string]*fakeNode
}

type fakeNode struct {
	*Controller
	cluster *fakeCluster
	layout  lot.Layout
	crashed bool
	cutOff  map[string]bool // nodes on the other side of a partition
	split   []lot.GateID    // gates reported to OnSplit

	isMinority  bool        // makes HasQuorum return false
	refusal     error       // if set, Record fails with this error
	last        lot.Request // the last request that Record accepted
	announced   sync.Map    // the set of running gates, according to OnRun
	passed      map[lot.GateID]lot.Passed
	isForgetful bool // makes Joined return false
}

// startCluster starts the named nodes in order, so the first one claims every gate.
func startCluster(t *testing.T, gates int, names ...string) *fakeCluster {
	w := &fakeCluster{t: t, nodes: make(map[string]*fakeNode)}
	for _, name := range names {
		n := &fakeNode{cluster: w, layout: lot.Layout{Gates: gates, Claims: make(map[lot.GateID][]Claim)}, cutOff: make(map[string]bool)}
		n.Controller = NewController(Config{
			Self: host(name), Ledger: n, Members: n.members, Peers: fakePeers{n}, Log: slog.New(slog.DiscardHandler),
			Joined: func() bool { return !n.isForgetful }, HasQuorum: func() bool { return !n.isMinority }, Ready: func(context.Context) error { return nil }, CheckNode: func(string) error { return nil },
			Changed: func() <-chan struct{} { return nil }, OnCrash: func(lot.GateID, string) {},
			OnRun: func(g lot.GateID, on bool) {
				if on {
					n.announced.Store(g, true)
				} else {
					n.announced.Delete(g)
				}
			},
			OnSplit: func(gates []lot.GateID) { n.split = append(n.split, gates...) },
		})
		w.mu.Lock()
		for _, o := range w.nodes {
			n.layout.Claims = clone(o.layout.Claims)
		}
		w.nodes[name] = n
		w.mu.Unlock()
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			n.Run(ctx)
		}()
		t.Cleanup(func() {
			stop()
			<-done
			n.Close()
		})
		w.settle()
	}
	return w
}

func clone(claims map[lot.GateID][]Claim) map[lot.GateID][]Claim {
	c := make(map[lot.GateID][]Claim, len(claims))
	for g, all := range claims {
		c[g] = slices.Clone(all)
	}
	return c
}

// settle wakes every controller several times, so that they can react to each other's claims.
func (w *fakeCluster) settle() {
	for range 4 {
		for _, n := range w.nodes {
			n.Wake()
		}
		synctest.Wait()
	}
}

func (n *fakeNode) reaches(o *fakeNode) bool {
	return !n.crashed && !o.crashed && !n.cutOff[o.Self.Node] && !o.cutOff[n.Self.Node]
}

func (n *fakeNode) members() (members []Member) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	for _, o := range n.cluster.nodes {
		reaches := o == n || n.reaches(o)
		members = append(members, Member{Host: o.Self, Alive: reaches, Silent: !reaches && !o.crashed})
	}
	slices.SortFunc(members, func(a, b Member) int { return a.Host.Compare(b.Host) })
	return members
}

// Record implements lot.Ledger. A claim with a higher epoch replaces the gate's claims on every node that n can reach.
func (n *fakeNode) Record(_ context.Context, r lot.Request) (lot.Receipt, error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if n.refusal != nil {
		return lot.Receipt{}, n.refusal
	}
	n.last = r
	for _, c := range r.Claims {
		if lot.HighestEpoch(n.layout.Claims[c.Gate]) >= c.Epoch {
			continue
		}
		for _, o := range n.cluster.nodes {
			if o == n || n.reaches(o) {
				o.layout.Claims[c.Gate] = []Claim{c.Claim}
			}
		}
	}
	return lot.Receipt{}, nil
}

func (n *fakeNode) refuseAll(err error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.refusal = err
}

func (n *fakeNode) Layout() lot.Layout {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	layout := n.layout
	layout.Claims = clone(layout.Claims)
	return layout
}

func (n *fakeNode) Passed() map[lot.GateID]lot.Passed { return n.passed }

func (w *fakeCluster) heal() {
	w.mu.Lock()
	all := make(map[lot.GateID][]Claim)
	for _, n := range w.nodes {
		clear(n.cutOff)
		for g, claims := range n.layout.Claims {
			for _, c := range claims {
				if !slices.Contains(all[g], c) {
					all[g] = append(all[g], c)
				}
			}
		}
	}
	for _, n := range w.nodes {
		n.layout.Claims = clone(all)
	}
	w.mu.Unlock()
	w.settle()
}

func (n *fakeNode) peer(name string) (*fakeNode, error) {
	if o := n.cluster.nodes[name]; o != nil && o != n && n.reaches(o) { // a node cannot call itself
		return o, nil
	}
	return nil, ErrUnreached
}

func (n *fakeNode) Ping(_ context.Context, node string) error {
	_, err := n.peer(node)
	return err
}

// fakePeers implements Peers by calling the other controllers directly.
type fakePeers struct{ *fakeNode }

func (n fakePeers) Pass(ctx context.Context, node string, g lot.GateID, p Passage) (r lot.Receipt, err error) {
	o, err := n.peer(node)
	if err != nil {
		return r, err
	}
	return o.Supervisor.Pass(ctx, g, p)
}

func (n fakePeers) Crash(ctx context.Context, node string, g lot.GateID) error {
	o, err := n.peer(node)
	if err != nil {
		return err
	}
	return o.Supervisor.Crash(ctx, g)
}

func (n fakePeers) HandOver(ctx context.Context, node string, g lot.GateID, to, reason string) error {
	o, err := n.peer(node)
	if err == nil {
		_, err = o.HandOver(ctx, g, to, reason)
	}
	return err
}

func (n fakePeers) Take(ctx context.Context, node string, g lot.GateID, reason string) (r lot.Receipt, err error) {
	o, err := n.peer(node)
	if err != nil {
		return r, err
	}
	return o.Take(ctx, n.Self.Node, g, reason)
}

// checkEachRunsOnce fails the test unless each gate runs on exactly one live node and OnRun has reported which gates
// are running.
func (w *fakeCluster) checkEachRunsOnce(when string) {
	w.t.Helper()
	runs := make(map[lot.GateID][]string)
	gates := 0
	for name, n := range w.nodes {
		gates = n.layout.Gates
		for _, g := range n.Running() {
			if !n.crashed {
				runs[g] = append(runs[g], name)
			}
		}
		for g := lot.GateID(1); int(g) <= gates; g++ {
			if _, isAnnounced := n.announced.Load(g); isAnnounced != n.Runs(g) {
				w.t.Errorf("%s: %s announces that gate %d runs: %v", when, name, g, isAnnounced)
			}
		}
	}
	for g := lot.GateID(1); int(g) <= gates; g++ {
		if len(runs[g]) != 1 {
			w.t.Errorf("%s: gate %d runs on %v", when, g, runs[g])
		}
	}
}

// wantAll lets the cluster settle, then checks that the named node runs every gate and no other live node runs any.
func (w *fakeCluster) wantAll(when, name string) {
	w.t.Helper()
	w.settle()
	w.checkEachRunsOnce(when)
	if n := w.nodes[name]; len(n.Running()) != n.layout.Gates {
		w.t.Errorf("%s: %s runs only the gates %v", when, name, n.Running())
	}
}
