package replicate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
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
)

var errLost = errors.New("lost")

// A mesh connects several replicators in memory, optionally dropping their messages.
type mesh struct {
	nodes []*meshNode

	mu     sync.Mutex
	isLost func(via string) bool // if nil, nothing is dropped
}

// lose makes the mesh drop a message whenever isLost returns true. isLost is passed "gossip", "push" or "pull".
func (m *mesh) lose(isLost func(via string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isLost = isLost
}

func (m *mesh) loses(via string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.isLost != nil && m.isLost(via)
}

// A meshNode is a replicator in a mesh. It doubles as that replicator's peer list and gossip transport.
type meshNode struct {
	*Replicator
	mesh    *mesh
	name    string
	events  chan []byte
	sent    atomic.Int32 // number of gossip events broadcast
	depth   atomic.Int32 // what QueueDepth reports
	news    atomic.Int32 // number of pulls that found something new
	hasLeft atomic.Bool
	stop    func()

	mu      sync.Mutex
	clients map[string]wireconnect.PeerClient // by peer name
}

func (n *meshNode) Names() (names []string) {
	for _, o := range n.mesh.nodes {
		if o != n && !o.hasLeft.Load() {
			names = append(names, o.name)
		}
	}
	return names
}

func (n *meshNode) find(name string) (*meshNode, bool) {
	i := slices.IndexFunc(n.mesh.nodes, func(o *meshNode) bool { return o.name == name && !o.hasLeft.Load() })
	if i < 0 {
		return nil, false
	}
	return n.mesh.nodes[i], true
}

func (n *meshNode) Client(name string) (wireconnect.PeerClient, bool) {
	to, ok := n.find(name)
	if !ok {
		return nil, false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.clients[name] == nil {
		server := serveInMemory(meshHandler{pullHandler{replicator: to.Replicator, caller: n.name}, to.server()})
		n.clients[name] = newTestClient(meshTransport{n.mesh, server}, name)
	}
	return n.clients[name], true
}

// A meshTransport carries RPCs between two nodes. When deciding what to drop, the mesh treats every RPC as a "pull".
type meshTransport struct {
	*mesh
	inMemory
}

func (t meshTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.loses("pull") {
		return nil, errLost
	}
	return t.inMemory.RoundTrip(r)
}

func (n *meshNode) server() Server {
	return Server{Replicator: n.Replicator}
}

type meshHandler struct {
	pullHandler
	server Server
}

func (h meshHandler) Digest(ctx context.Context, r *wire.DigestRequest) (*wire.DigestReply, error) {
	return h.server.Digest(ctx, r)
}

func (n *meshNode) Lane(_ context.Context, name string) (PushStream, error) {
	to, ok := n.find(name)
	if !ok {
		return nil, NotConnected(name)
	}
	return meshLane{n, to}, nil
}

type meshLane struct{ from, to *meshNode }

func (l meshLane) Carry(m *wire.PushRequest, timeout time.Duration) error {
	if l.to.mesh.loses("push") {
		return errLost
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return l.to.Receive(ctx, l.from.name, m)
}

func (meshLane) Close() {}

func (n *meshNode) Broadcast(payload []byte) error {
	n.sent.Add(1)
	for _, o := range n.mesh.nodes {
		if o == n || !n.mesh.loses("gossip") {
			select {
			case o.events <- payload:
			default: // like real gossip, drop the event if the queue is full
			}
		}
	}
	return nil
}

func (n *meshNode) Events() <-chan []byte { return n.events }
func (n *meshNode) QueueDepth() int       { return int(n.depth.Load()) }

// meshLog is the log capacity of each replica in a mesh.
const meshLog = 10_000

// inMesh runs f with count replicators in virtual time. It calls configure on each one's Config first.
func inMesh(t *testing.T, count int, configure func(*Config), f func(t *testing.T, m *mesh)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &mesh{}
		for i := range count {
			n := &meshNode{mesh: m, name: fmt.Sprint("node-", i), events: make(chan []byte, 4096), clients: make(map[string]wireconnect.PeerClient)}
			bus := new(event.Bus)
			bus.Pulled.Attach(func(e event.Pulled) {
				if e.Outcome == event.News || e.Outcome == event.FullState {
					n.news.Add(1)
				}
			})
			s := replica.New(lot.Host{Node: n.name, Incarnation: uint64(i + 1)}, meshLog, time.Now, bus)
			cfg := Config{
				Self: n.name, MaxEvent: 1000, Interval: 10 * time.Second, Rand: rand.New(rand.NewPCG(uint64(i), 1)), Log: slog.New(slog.DiscardHandler),
			}
			configure(&cfg)
			n.Replicator = New(cfg, s, bus, n)
			m.nodes = append(m.nodes, n)
		}
		for _, n := range m.nodes {
			ctx, cancel := context.WithCancel(context.Background())
			ended := make(chan struct{})
			n.Open()
			go func() { n.Run(ctx, n); close(ended) }()
			n.stop = func() { cancel(); <-ended }
		}
		defer func() { // deferred, because synctest waits for all goroutines even after t.Fatal
			for _, n := range m.nodes {
				n.stop()
			}
		}()
		synctest.Wait()
		f(t, m)
	})
}

// enter records count vehicles in a single update. Each plate is the given prefix followed by a number.
func (n *meshNode) enter(plate string, count int) []crdt.Mutation {
	return n.store.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
		for i := range count {
			ms = append(ms, d.Enter(time.Now(), lot.Plate(fmt.Sprint(plate, i)), 1))
		}
		return ms
	})
}

func (m *mesh) isEqual() bool {
	return !slices.ContainsFunc(m.nodes, func(n *meshNode) bool { return n.store.Digest() != m.nodes[0].store.Digest() })
}
