package consensus

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/cookie"
	"parking/node/core/cluster"
	"parking/node/core/credential"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/testkit"
)

// A memberList is a fake membership list that several nodes can share.
type memberList struct {
	mu  sync.Mutex
	all []member.Member // sorted by name
}

func (l *memberList) Members() []member.Member {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.all)
}

// set adds m, replacing any member with the same name.
func (l *memberList) set(m member.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(slices.DeleteFunc(l.all, func(old member.Member) bool { return old.Name == m.Name }), m)
	slices.SortFunc(l.all, func(a, b member.Member) int { return strings.Compare(a.Name, b.Name) })
}

func (*memberList) Changes() <-chan struct{}       { return nil }
func (*memberList) Join(string) error              { return nil }
func (*memberList) ReportDeath(member.Death) error { return nil }
func (*memberList) RefuteLeave(string)             {}
func (*memberList) Deaths() <-chan member.Death    { return nil }

// A groupNode is a stripped-down node: just a ledger and its links to the others.
type groupNode struct {
	*Ledger
	host  *simnet.Host
	end   func() // stops the node and waits for it to exit
	feed  *news.Follower
	reads atomic.Int32 // number of news.Read events

	quorumChanges atomic.Int32
}

// notices returns the notices and newly elected leaders that n has announced since the last call.
func (n *groupNode) notices() (texts, leaders []string) {
	ended, cancel := context.WithCancel(context.Background())
	cancel() // so that Next doesn't block
	for {
		events, _ := n.feed.Next(ended)
		if len(events) == 0 {
			return texts, leaders
		}
		for _, e := range events {
			switch e.Kind {
			case news.Notice:
				texts = append(texts, e.Reason)
			case news.LeaderElected:
				leaders = append(leaders, e.Node)
			}
		}
	}
}

// A group runs nodes on a simulated network in virtual time.
type group struct {
	t       *testing.T
	network *simnet.Network
	members *memberList // the list given to newly started nodes
	keys    *cookie.Keys
	started int
	nodes   map[string]*groupNode
}

func inGroup(t *testing.T, f func(t *testing.T, g *group)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		keys, err := credential.FromSecret([]byte(strings.Repeat("k", credential.SecretSize)))
		if err != nil {
			t.Fatal(err)
		}
		g := &group{t: t, network: simnet.New(1, time.Millisecond), members: new(memberList), keys: keys, nodes: make(map[string]*groupNode)}
		defer func() { // deferred, because synctest waits for all goroutines even after t.Fatal
			for _, n := range g.nodes { // heal first, because connections can't close across a partition
				for _, o := range g.nodes {
					g.network.Heal(n.host, o.host)
				}
			}
			for name := range g.nodes {
				g.stop(name, member.Left)
			}
			time.Sleep(time.Minute) // an HTTP client keeps dialling briefly after its call is cancelled
		}()
		f(t, g)
	})
}

// An endpoint holds what one process needs to talk to the others: its simulated host, certificate and Config.
type endpoint struct {
	Config
	host        *simnet.Host
	certificate *credential.Certificate
	ctx         context.Context // cancelled when the process stops
	running     sync.WaitGroup
	end         func() // stops the process and waits for it to exit
}

// connect creates an endpoint for a new incarnation of the named node and adds it to the member list.
func (g *group) connect(name string) *endpoint {
	g.t.Helper()
	g.started++
	h, err := g.network.Host("10.0.0.1", 7000+g.started)
	if err != nil {
		g.t.Fatal(err)
	}
	self, log := lot.Host{Node: name, Incarnation: uint64(g.started)}, slog.New(slog.DiscardHandler)
	certificate, err := g.keys.Certify(credential.Identity{Cluster: "parking", Name: name, Incarnation: self.Incarnation}, cryptorand.Reader)
	if err != nil {
		g.t.Fatal(err)
	}
	g.members.set(member.Member{Name: name, Addr: h.Addr(), Incarnation: self.Incarnation, Status: member.Alive})
	ctx, cancel := context.WithCancel(context.Background())
	bus := event.NewBus(self)
	view := cluster.NewView(self, bus)
	view.Open(g.members)
	links := cluster.NewLinks(h.Mux(ctx), certificate, view, log)
	links.Sync()
	e := &endpoint{host: h, certificate: certificate, ctx: ctx, Config: Config{
		Self: self, Replica: replica.New(self, crdt.DefaultLog, time.Now, bus), View: view, Links: links, Bus: bus, Now: time.Now,
		Initial:       []lot.Setting{{Name: "spaces", Value: 1000, Initial: true}, {Name: "gates", Value: 12, Initial: true}},
		QuorumChanged: func() {}, Rand: rand.New(rand.NewPCG(self.Incarnation, 1)), Log: log,
	}}
	e.running.Go(func() { view.Run(ctx, func() { links.Sync() }) })
	e.end = sync.OnceFunc(func() {
		cancel()
		e.running.Wait()
		links.Close()
		_ = h.Shutdown()
	})
	return e
}

// A pushHandler passes each message to its push function, and fails the test if one is refused.
type pushHandler struct {
	t    *testing.T
	name string
	push func(context.Context, *wire.PushRequest) error
}

func (r pushHandler) Receive(ctx context.Context, m *wire.PushRequest) error { return r.push(ctx, m) }

func (r pushHandler) Refuse(what, from string, err error) {
	r.t.Errorf("%s refuses a %s of %s: %v", r.name, what, from, err)
}

// serve starts a peer server that calls push for each incoming message.
func (e *endpoint) serve(t *testing.T, push func(context.Context, *wire.PushRequest) error) {
	r := pushHandler{t, e.Self.Node, push}
	handlers := peer.Handlers{Calls: wireconnect.UnimplementedPeerHandler{}, Pushes: r, Refusals: r}
	e.running.Go(func() {
		if err := peer.Serve(e.ctx, e.host.Mux(e.ctx), e.certificate, handlers, e.Log); err != nil {
			t.Error(err)
		}
	})
}

// start runs a new incarnation of the named node.
func (g *group) start(name string) *groupNode {
	g.t.Helper()
	e := g.connect(name)
	n := &groupNode{host: e.host, end: e.end, feed: news.NewFeed(e.Bus).Follow(false)}
	event.On[news.Read](e.Bus).Attach(func(news.Read) { n.reads.Add(1) })
	e.QuorumChanged = func() { n.quorumChanges.Add(1) }
	n.Ledger = New(e.Config)
	e.serve(g.t, n.Receive)
	e.running.Go(func() { n.Run(e.ctx, nil) })
	g.nodes[name] = n
	g.refresh()
	return n
}

// stop shuts a node down and reports it to the others with the given status.
func (g *group) stop(name string, status member.Status) {
	n := g.nodes[name]
	delete(g.nodes, name)
	n.end()
	g.members.set(member.Member{Name: name, Addr: n.host.Addr(), Incarnation: n.Self.Incarnation, Status: status})
	g.refresh()
}

func (g *group) refresh() {
	for _, n := range g.nodes {
		n.View.Refresh()
	}
}

func (g *group) awaitQuorum() {
	g.t.Helper()
	testkit.Await(g.t, "quorum", func() bool {
		for _, n := range g.nodes {
			if !n.HasQuorum() || n.Awaited() != "" {
				return false
			}
		}
		return true
	})
}

// withGroup starts three nodes and calls f once they all accept requests. f can call stop to shut them down concurrently.
func withGroup(t *testing.T, f func(t *testing.T, network *simnet.Network, nodes []*groupNode, stop func())) {
	t.Helper()
	inGroup(t, func(t *testing.T, g *group) {
		var nodes []*groupNode
		for _, name := range []string{"gary", "harry", "larry"} {
			nodes = append(nodes, g.start(name))
		}
		g.awaitQuorum()
		f(t, g.network, nodes, func() {
			var all sync.WaitGroup
			for _, n := range nodes {
				all.Go(n.end)
			}
			all.Wait()
		})
	})
}

func entry(plate string) lot.Request {
	return lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(plate), Gate: 12}}}
}

// A node that is cut off must refuse writes while the majority stays available. Once reconnected, it must catch up on
// every acknowledged write.
func TestNodesAreCutOffInTurn(t *testing.T) {
	withGroup(t, func(t *testing.T, network *simnet.Network, nodes []*groupNode, _ func()) {
		for round := range 6 {
			off := nodes[round%3]
			others := []*groupNode{nodes[(round+1)%3], nodes[(round+2)%3]}
			for _, o := range others {
				network.Cut(off.host, o.host)
			}
			time.Sleep(3 * time.Second)
			if _, err := off.Record(t.Context(), entry(fmt.Sprint("OFF ", round))); !errors.Is(err, lot.Unreachable) {
				t.Errorf("round %d: the node that is cut off answers %v", round, err)
			}
			if off.HasQuorum() || off.CheckQuorum() == nil {
				t.Errorf("round %d: the node that is cut off has a quorum", round)
			}
			for i, o := range others {
				if _, err := o.Record(t.Context(), entry(fmt.Sprint("ON ", round, i))); err != nil {
					t.Errorf("round %d: a node of the majority answers %v", round, err)
				}
			}
			for _, o := range others {
				network.Heal(off.host, o.host)
			}
			for end := time.Now().Add(time.Minute); !off.HasQuorum() && time.Now().Before(end); {
				time.Sleep(10 * time.Millisecond)
			}
			for _, n := range nodes {
				if err := n.CatchUp(t.Context()); err != nil || n.Replica.Spaces().Taken != 2*(round+1) {
					t.Errorf("round %d: %s has %+v, %v", round, n.Self.Node, n.Replica.Spaces(), err)
				}
				all := []string{"gary", "harry", "larry"}
				s := n.Describe()
				what := fmt.Sprintf("round %d: after the heal, %s's status", round, n.Self.Node)
				if !slices.Contains(all, s.Leader) {
					t.Errorf("%s has Leader = %q, want one of %q", what, s.Leader, all)
				}
				if !slices.Equal(s.Voters, all) {
					t.Errorf("%s has Voters = %q, want %q", what, s.Voters, all)
				}
				if !s.IsVoter {
					t.Errorf("%s has IsVoter = false, want true", what)
				}
				if s.Problem != "" {
					t.Errorf("%s has Problem = %q, want none", what, s.Problem)
				}
				if s.Term == 0 {
					t.Errorf("%s has Term = 0, want at least 1", what)
				}
				if s.Applied == 0 {
					t.Errorf("%s has Applied = 0, want at least 1", what)
				}
				if g, s := n.Group(), n.Describe(); g.Leader != s.Leader || g.Term != s.Term || !slices.Equal(g.Voters, all) {
					t.Errorf("round %d: the page of %s shows the group as %+v", round, n.Self.Node, g)
				}
			}
		}
	})
}

// Shutting down the whole group under load must not leave a request hanging or leak a goroutine.
func TestRequestsWhileGroupEnds(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond} {
		withGroup(t, func(t *testing.T, _ *simnet.Network, nodes []*groupNode, stop func()) {
			var users sync.WaitGroup
			for i := range 60 {
				users.Go(func() {
					for count := 0; ; count++ {
						n, err := nodes[i%3], error(nil)
						if i%2 == 0 {
							err = n.CatchUp(t.Context())
						} else {
							_, err = n.Record(t.Context(), entry(fmt.Sprintf("%d-%d", i, count)))
						}
						if errors.Is(err, lot.Unreachable) || errors.Is(err, lot.Unknown) {
							return // the node has shut down
						}
						if err != nil && !errors.Is(err, lot.Full) {
							t.Errorf("%s answers %v", n.Self.Node, err)
							return
						}
					}
				})
			}
			time.Sleep(10*time.Millisecond + delay)
			stop()
			users.Wait()
		})
	}
}
