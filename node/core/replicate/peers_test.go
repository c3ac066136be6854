package replicate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/wait"
)

type fakePeers struct {
	all  map[string]*fakePeer
	gone atomic.Value // the name of a peer that has left, if any
}

func (m *fakePeers) Names() (names []string) {
	for name := range m.all {
		if name != m.gone.Load() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (m *fakePeers) Client(name string) (wireconnect.PeerClient, bool) { return m.all[name], true }

// A fakePeer acknowledges pushes and records them.
type fakePeer struct {
	wireconnect.PeerClient
	mu      sync.Mutex
	pushes  []*wire.PushRequest
	delay   time.Duration                 // how long it takes to acknowledge a push
	err     error                         // returned for each push
	handle  func(*wire.PushRequest) error // if set, overrides err
	digest  crdt.Digest
	digests int
	pulls   int
	onPull  func(*wire.PullRequest)
}

type fakeLane struct {
	*fakePeer
	ctx context.Context
}

func (m *fakePeers) Lane(ctx context.Context, name string) (PushStream, error) {
	return fakeLane{m.all[name], ctx}, nil
}

func (l fakeLane) Carry(m *wire.PushRequest, _ time.Duration) error {
	l.mu.Lock()
	l.pushes = append(l.pushes, m)
	delay, err, handle := l.delay, l.err, l.handle
	l.mu.Unlock()
	if !wait.For(l.ctx, delay) {
		return l.ctx.Err()
	}
	if handle != nil {
		return handle(m)
	}
	return err
}

func (l fakeLane) Close() {}

func (m *fakePeer) Digest(context.Context, *wire.DigestRequest) (*wire.DigestReply, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.digests++
	return &wire.DigestReply{Digest: m.digest[:]}, nil
}

func (m *fakePeer) Pull(_ context.Context, r *wire.PullRequest) (wireconnect.PeerPullClientStream, error) {
	if m.onPull != nil {
		m.onPull(r)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pulls++
	return wireconnect.PeerPullClientStream{}, errors.New("not now")
}

func (m *fakePeer) set(delay time.Duration, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.delay, m.err = delay, err
}

// pushed returns the number of mutations in each push so far, or -1 for one that told the peer to pull.
func (m *fakePeer) pushed(t *testing.T) (sizes []int) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.pushes {
		ms, err := crdt.Decode(p.GetDelta())
		if err != nil {
			t.Fatal(err)
		}
		if n := len(ms); p.GetVersion() == nil {
			sizes = append(sizes, n)
		} else {
			sizes = append(sizes, -1)
		}
	}
	return sizes
}

// fakeGossip counts and discards broadcasts. It delivers only what the test sends on its events channel.
type fakeGossip struct {
	broadcast atomic.Int64
	events    chan []byte
}

func (q *fakeGossip) Broadcast([]byte) error { q.broadcast.Add(1); return nil }
func (q *fakeGossip) Events() <-chan []byte  { return q.events }
func (q *fakeGossip) QueueDepth() int        { return 0 }

type testReplicator struct {
	*Replicator
	peers  fakePeers
	gossip *fakeGossip
	t      *testing.T
	plates int
	stop   func() // cancels Run and waits for it to return
}

func withPeers(t *testing.T, others int, f func(*testReplicator)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		d := &testReplicator{gossip: &fakeGossip{events: make(chan []byte)}, t: t}
		d.peers.all = make(map[string]*fakePeer)
		for i := range others {
			d.peers.all[fmt.Sprintf("peer-%02d", i)] = &fakePeer{delay: time.Millisecond}
		}
		s := replica.New(lot.Host{Node: "larry", Incarnation: 1}, crdt.DefaultLog, time.Now, new(event.Bus))
		d.Replicator = New(Config{
			Self: "larry", MaxEvent: 1000, Direct: true, Interval: time.Minute,
			Rand: rand.New(rand.NewPCG(1, 1)), Log: slog.New(slog.DiscardHandler),
		}, s, new(event.Bus), &d.peers)
		ctx, cancel := context.WithCancel(t.Context())
		var ran sync.WaitGroup
		d.Open()
		ran.Go(func() { d.Run(ctx, d.gossip) })
		d.stop = func() {
			cancel()
			ran.Wait()
		}
		defer d.stop()
		synctest.Wait()
		f(d)
	})
}

func (d *testReplicator) write(n int) []crdt.Mutation {
	return d.store.Update(func(doc *crdt.Document) (ms []crdt.Mutation) {
		for range n {
			d.plates++
			ms = append(ms, doc.Enter(time.Now(), lot.Plate(fmt.Sprint("P", d.plates)), 1))
		}
		return ms
	})
}

func (d *testReplicator) wantPushes(what string, name string, want ...int) {
	d.t.Helper()
	if got := d.peers.all[name].pushed(d.t); !slices.Equal(got, want) {
		d.t.Errorf("%s: %s was told %v, want %v", what, name, got, want)
	}
}
