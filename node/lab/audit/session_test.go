package audit

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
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
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/simnet"
	"parking/node/member"
)

// A session runs several nodes' auditors on one simulated machine, inside a synctest bubble. The test stands in for the
// rest of each node: membership, replication and gates.
type session struct {
	t       *testing.T
	kind    string // the ledger: "crdt" or "raft"
	keys    *cookie.Keys
	network *simnet.Network
	archive *history.Dir
	members []member.Member
	nodes   []*node
}

// A node represents one process. Restarting it creates a new node with the same name.
type node struct {
	*Auditor
	session *session
	host    *simnet.Host
	bus     *event.Bus
	stop    context.CancelFunc // stops the peer server
	served  chan error

	mu     sync.Mutex // guards the fields below
	faults []fault.Fault
	gates  []lot.GateID
	refuse func(*wire.TestifyRequest) error // optional hook; its error fails the Testify request
}

// change runs f with n.mu held, because the node's server reads the same fields concurrently.
func (n *node) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *node) running() []lot.GateID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.gates
}

func (n *node) inForce() []fault.Fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.faults
}

// The calls type serves peers' requests for reports.
type calls struct {
	wireconnect.UnimplementedPeerHandler
	node *node
}

func (c calls) Testify(ctx context.Context, req *wire.TestifyRequest, stream wireconnect.PeerTestifyServerStream) error {
	c.node.mu.Lock()
	refuse := c.node.refuse
	c.node.mu.Unlock()
	if refuse != nil {
		if err := refuse(req); err != nil {
			return err
		}
	}
	return Server{Auditor: c.node.Auditor}.Testify(ctx, req, stream)
}

// newSession starts count nodes, named n1, n2 and so on, and divides 12 gates among them.
func newSession(t *testing.T, kind string, count int) *session {
	keys, err := credential.FromSecret([]byte(strings.Repeat("k", credential.SecretSize)))
	if err != nil {
		t.Fatal(err)
	}
	s := &session{t: t, kind: kind, keys: keys, network: simnet.New(1, time.Millisecond), archive: history.NewDir(t.TempDir(), "test")}
	for range count {
		s.start(fmt.Sprint("n", len(s.nodes)+1))
	}
	s.record(s.nodes[0], lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 12, Initial: true}, {Name: "spaces", Value: 50, Initial: true}}})
	for g := range lot.GateID(12) {
		s.nodes[int(g)%count].runGate(g + 1)
	}
	s.exchange()
	return s
}

func (s *session) start(name string) *node {
	self := lot.Host{Node: name, Incarnation: uint64(len(s.nodes)) + 1}
	host, err := s.network.Host("10.0.0.1", 7000+len(s.nodes))
	if err != nil {
		s.t.Fatal(err)
	}
	certificate, err := s.keys.Certify(credential.Identity{Cluster: "parking", Name: name, Incarnation: self.Incarnation}, rand.Reader)
	if err != nil {
		s.t.Fatal(err)
	}
	n := &node{session: s, host: host, bus: event.NewBus(self), served: make(chan error, 1)}
	n.Auditor = &Auditor{
		Self: self, Ready: func(context.Context) error { return nil }, Kind: s.kind,
		Ledger: replica.New(self, crdt.DefaultLog, time.Now, n.bus),
		View:   cluster.NewView(self, n.bus), Direct: fault.Direct{Network: host, Credentials: certificate},
		HasMajority: func() bool { return true }, IsHindered: func() bool { return false }, Running: n.running,
		Faults: n.inForce, Archive: s.archive, Log: slog.New(slog.DiscardHandler),
	}
	n.OpenHistory(n.bus)
	ctx, stop := context.WithCancel(s.t.Context())
	n.stop = stop
	go func() {
		n.served <- peer.Serve(ctx, host.Mux(ctx), certificate, peer.Handlers{Calls: calls{node: n}, Refusals: ignoreRefusals{}}, n.Log)
	}()
	s.nodes = append(s.nodes, n)
	s.members = slices.DeleteFunc(s.members, func(m member.Member) bool { return m.Name == name })
	s.members = append(s.members, member.Member{Name: name, Addr: host.Addr(), Incarnation: self.Incarnation, Status: member.Alive})
	slices.SortFunc(s.members, func(a, b member.Member) int { return strings.Compare(a.Name, b.Name) })
	s.list()
	return n
}

// list publishes the member list to every node.
func (s *session) list() {
	for _, n := range s.nodes {
		n.View.Open(agent{s})
	}
}

func (s *session) setStatus(name string, status member.Status) {
	for i := range s.members {
		if s.members[i].Name == name {
			s.members[i].Status = status
		}
	}
	s.list()
}

// An agent is a fake Serf agent, backed by the session's member list.
type agent struct{ *session }

func (a agent) Members() []member.Member       { return slices.Clone(a.members) }
func (a agent) Changes() <-chan struct{}       { return nil }
func (a agent) Deaths() <-chan member.Death    { return nil }
func (a agent) ReportDeath(member.Death) error { return nil }
func (a agent) RefuteLeave(string)             {}
func (a agent) Join(string) error              { return nil }

// leave stops the node gracefully.
func (n *node) leave() {
	n.bus.End.Emit(event.End{})
	n.end()
}

// end stops the node without a trace in its history, as SIGKILL does.
func (n *node) end() {
	if n.stop == nil {
		return
	}
	n.cutOff()
	n.Close()
	n.change(func() { n.gates = nil })
}

func (n *node) cutOff() {
	if n.stop != nil {
		n.stop()
		_ = n.host.Shutdown()
		if err := <-n.served; err != nil {
			n.session.t.Error(err)
		}
		n.stop = nil
	}
}

func (s *session) close() {
	for _, n := range s.nodes {
		n.cutOff()
	}
}

func (n *node) runGate(g lot.GateID) {
	claim := lot.Claim{Host: n.Self, Epoch: n.session.epoch(g) + 1}
	n.session.record(n, lot.Request{Claims: []lot.GateClaim{{Gate: g, Claim: claim}}})
	n.change(func() { n.gates = append(slices.Clone(n.gates), g) })
	n.bus.Gate.Emit(event.Gate{Gate: g, Transition: event.Started})
}

// epoch returns the highest epoch at which g has been claimed.
func (s *session) epoch(g lot.GateID) (epoch uint64) {
	for _, n := range s.nodes {
		for _, c := range n.Ledger.Layout().Claims[g] {
			epoch = max(epoch, c.Epoch)
		}
	}
	return epoch
}

// record applies r to n's ledger. If r is a single entry or exit, record also emits a Command event, as if a user had
// typed the command.
func (s *session) record(n *node, r lot.Request) {
	start, stamp := time.Now(), n.Ledger.Clock()
	time.Sleep(time.Millisecond)
	receipt, err := n.Ledger.Record(s.t.Context(), r)
	if err != nil {
		s.t.Fatal(err)
	}
	if len(r.Movements) == 1 {
		m := r.Movements[0]
		n.bus.Command.Emit(event.Command{
			Name: replica.CommandName(r, m), Plate: m.Plate, Gate: m.Gate, Start: start, StartStamp: stamp,
			Stamp: n.Ledger.Clock(), Host: receipt.Host, First: receipt.First, Last: receipt.Last,
		})
	}
}

func (s *session) enter(n *node, p lot.Plate) {
	s.record(n, lot.Request{Movements: []lot.Movement{{Plate: p, Gate: 12}}})
}

func (s *session) exit(n *node, p lot.Plate) {
	s.record(n, lot.Request{Movements: []lot.Movement{{Plate: p, Gate: 11, Out: true}}})
}

// exchange syncs every pair of live nodes. It makes two passes so that changes can be relayed.
func (s *session) exchange() {
	time.Sleep(time.Millisecond)
	for range 2 {
		for _, from := range s.nodes {
			for _, to := range s.nodes {
				if from == to || from.stop == nil || to.stop == nil {
					continue
				}
				var ms []crdt.Mutation
				theirs := to.Ledger.Version()
				from.Ledger.View(func(d *crdt.Document) { ms, _ = d.Since(theirs) })
				if err := to.Ledger.Merge(ms, replica.Delivery{Via: event.Pull, From: from.Self.Node}); err != nil {
					s.t.Fatal(err)
				}
			}
		}
	}
}

type ignoreRefusals struct{}

func (ignoreRefusals) Refuse(string, string, error) {}
