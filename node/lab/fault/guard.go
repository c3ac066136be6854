package fault

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	tlsHandshake = 0x16                   // the first byte of a TLS connection, but never of a memberlist stream
	vetTimeout   = 300 * time.Millisecond // how long a memberlist stream waits for the processes that may have dialled it
	admitPoll    = 5 * time.Millisecond   // between two checks of a call that a cut holds back
)

var errCut = connect.NewError(connect.CodeUnavailable, errors.New("an injected fault cuts the link"))

// A Guard enforces the cuts of a node against the processes that do not know of them: one that has missed a fault, or
// one that has just started. All others send nothing across a cut, except for the direct calls that must pass. A Guard
// also makes its own node learn the faults before it joins; it implements join.Faults.
//
// The zero Guard belongs into Config.Guard, and works after New.
type Guard struct{ c *Controller }

// IsCut reports whether a fault stops the streams between this node and the named one.
func (g *Guard) IsCut(name string) bool {
	return slices.ContainsFunc(g.c.cfg.Table.Faults(), func(f Fault) bool { return f.cuts(g.c.cfg.Self, name) })
}

// HasFaults reports whether heal would find something to end, even if it only affects other nodes.
func (g *Guard) HasFaults() bool { return g.c.hasFaults() || len(g.c.InForce()) > 0 }

// Processes returns the members that have not left, and the processes that the faults name, even ended ones.
func (g *Guard) Processes() []cluster.Member { return g.c.processes() }

// Ask learns the faults from the node at an address, and tells all nodes that this process runs.
func (g *Guard) Ask(ctx context.Context, name, addr string) {
	g.ask(ctx, endpoint{addr: addr}.member(name))
}

// AskNeighbours does the same as Ask with each neighbour whose note says that it keeps a fault. Hello alone would not
// do: the first neighbour that answers may be starting too, on the other side.
func (g *Guard) AskNeighbours(ctx context.Context, neighbours []cluster.Neighbour) {
	notes := g.c.cfg.Board.Notes()
	var keepers []cluster.Member
	for _, n := range neighbours {
		isStopped, _ := g.c.cfg.IsStopped(n.PID)
		isKeeping := notes[keepsNote(n.Incarnation)] != nil
		if isKeeping && !isStopped {
			keepers = append(keepers, endpoint{incarnation: n.Incarnation, addr: n.Addr}.member(n.Name))
		}
	}
	if len(keepers) > 0 {
		g.ask(ctx, keepers...)
	}
}

func (g *Guard) ask(ctx context.Context, first ...cluster.Member) {
	results, _ := g.c.exchangeWith(ctx, first)
	g.c.sync(ctx, func(name string) bool { return !results[name].isSilent() })
}

// check reports whether a fault cuts this node off from the process h, and whether h is known to apply such a fault.
func (g *Guard) check(h lot.Host) (isCut, isAware bool) {
	c := g.c
	if c.cfg.Table.isEmpty() {
		return false, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.cfg.Table.Faults() {
		r, isKnown := c.records[f.ID]
		if !isKnown || !f.cuts(c.cfg.Self, h.Node) {
			continue
		}
		if c.isLeaving.Load() { // this node leaves, so the others may have ended the cut before it knows
			return true, false
		}
		if r.affects(h) {
			isCut = true
			if c.acked[h.Incarnation] >= c.learned[f.ID] {
				isAware = true
			}
		}
	}
	return isCut, isAware
}

// Admit blocks while the caller in ctx sends across a cut of which it does not know. After a heal, the call goes on, as
// it would on a real network. Admit returns an error if the caller learns of the cut first, or gives up.
func (g *Guard) Admit(ctx context.Context) error {
	if g.c.cfg.Table.isEmpty() {
		return nil
	}
	id := peer.Caller(ctx)
	caller := lot.Host{Node: id.Name, Incarnation: id.Incarnation}
	isCut, isAware := g.check(caller)
	if isAware {
		return nil
	}
	deadline := time.Now().Add(callTimeout)
	for isCut {
		if isAware || time.Now().After(deadline) {
			return errCut
		}
		if !wait.For(ctx, admitPoll) {
			return errCut
		}
		isCut, isAware = g.check(caller)
	}
	return nil
}

// Calls returns a server that passes the calls of the core to inner, if Admit lets them.
func (g *Guard) Calls(inner wireconnect.PeerHandler) wireconnect.PeerHandler {
	return guardedCalls{inner, g}
}

type guardedCalls struct {
	wireconnect.PeerHandler
	*Guard
}

func admit[Request, Reply any](
	ctx context.Context, g *Guard, call func(context.Context, *Request) (*Reply, error), req *Request,
) (*Reply, error) {
	if err := g.Admit(ctx); err != nil {
		return nil, err
	}
	return call(ctx, req)
}

// Hello first sends a node that wants to join to the faults and tombstones, if there are any.
func (s guardedCalls) Hello(ctx context.Context, r *connect.Request[wire.HelloRequest]) (*connect.Response[wire.HelloReply], error) {
	caller := peer.Caller(ctx)
	if r.Msg.GetIsStarting() && s.c.hasFaults() {
		newcomer := endpoint{incarnation: caller.Incarnation, addr: r.Msg.GetAddr()}.member(caller.Name)
		s.c.newcomers.Store(caller.Name, newcomer)
	}
	if r.Msg.GetWantsFaults() {
		if s.c.hasFaults() || s.c.hasUpdatesFor(caller.Incarnation) {
			return connect.NewResponse(&wire.HelloReply{Node: s.c.cfg.Self, HasFaults: true}), nil
		}
	}
	return admit(ctx, s.Guard, s.PeerHandler.Hello, r)
}

func (s guardedCalls) Digest(ctx context.Context, r *connect.Request[wire.DigestRequest]) (*connect.Response[wire.DigestReply], error) {
	return admit(ctx, s.Guard, s.PeerHandler.Digest, r)
}

func (s guardedCalls) Pull(ctx context.Context, r *connect.Request[wire.PullRequest], to *connect.ServerStream[wire.PullChunk]) error {
	if err := s.Admit(ctx); err != nil {
		return err
	}
	return s.PeerHandler.Pull(ctx, r, to)
}

func (s guardedCalls) Pass(ctx context.Context, r *connect.Request[wire.PassRequest]) (*connect.Response[wire.PassReply], error) {
	return admit(ctx, s.Guard, s.PeerHandler.Pass, r)
}

func (s guardedCalls) Take(ctx context.Context, r *connect.Request[wire.TakeRequest]) (*connect.Response[wire.TakeReply], error) {
	return admit(ctx, s.Guard, s.PeerHandler.Take, r)
}

func (s guardedCalls) Order(ctx context.Context, r *connect.Request[wire.OrderRequest]) (*connect.Response[wire.OrderReply], error) {
	return admit(ctx, s.Guard, s.PeerHandler.Order, r)
}

func (s guardedCalls) Cookie(ctx context.Context, r *connect.Request[wire.CookieRequest]) (*connect.Response[wire.CookieReply], error) {
	return admit(ctx, s.Guard, s.PeerHandler.Cookie, r)
}

// Wrap returns a transport that does the same as t, and also stops the packets and memberlist streams that arrive
// across a cut.
func (g *Guard) Wrap(t *Transport) member.Transport {
	return &guardedTransport{
		Transport: t,
		guard:     g,
		packet:    make(chan *member.Packet, 1),
		stream:    make(chan net.Conn, 1),
	}
}

// A guardedTransport has no goroutine, which would cost each packet time even without faults. Instead, PacketCh and
// StreamCh block until something has arrived, and return a channel with this one value. memberlist and member.Mux call
// them before each receive.
type guardedTransport struct {
	*Transport
	guard  *Guard
	packet chan *member.Packet
	stream chan net.Conn
}

func (t *guardedTransport) PacketCh() <-chan *member.Packet {
	for len(t.packet) == 0 {
		select {
		case <-t.ctx.Done():
			return t.Transport.PacketCh()
		case p := <-t.Transport.PacketCh():
			if !t.isCutFrom(p.From) {
				t.packet <- p
			}
		}
	}
	return t.packet
}

func (t *guardedTransport) isCutFrom(sender net.Addr) bool {
	if t.table.isEmpty() {
		return false
	}
	faults := t.table.Faults()
	inbound := Link{From: t.nameAt(sender.String()), To: t.self}
	return combinedEffect(faults, inbound).Stops()
}

func (t *guardedTransport) StreamCh() <-chan net.Conn {
	if len(t.stream) == 0 {
		select {
		case <-t.ctx.Done():
			return t.Transport.StreamCh()
		case c := <-t.Transport.StreamCh():
			if !t.table.isEmpty() {
				c = &vettedConn{Conn: c, isSuspect: func() bool { return t.guard.probeUnaware(t.ctx) }}
			}
			t.stream <- c
		}
	}
	return t.stream
}

// A vettedConn is a stream that another node has dialled. A memberlist stream carries the latest changes, but does not
// say who has dialled it. So it breaks if it may come from across a cut; memberlist tries again later.
type vettedConn struct {
	net.Conn
	isSuspect func() bool
	first     sync.Once
}

func (c *vettedConn) Read(b []byte) (n int, err error) {
	n, err = c.Conn.Read(b)
	c.first.Do(func() {
		if n > 0 && b[0] != tlsHandshake && c.isSuspect() {
			n, err = 0, syscall.ECONNRESET
		}
	})
	return n, err
}

// probeUnaware calls the processes that may not know of their cut from this node, and reports whether one has
// answered. A process that does not answer has not just dialled this node.
func (g *Guard) probeUnaware(ctx context.Context) bool {
	unaware := slices.DeleteFunc(g.c.processes(), func(m cluster.Member) bool {
		isCut, isAware := g.check(m.Host())
		return !isCut || isAware
	})
	if len(unaware) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, vetTimeout)
	defer cancel()
	results, _ := g.c.exchangeWith(ctx, unaware)
	return slices.ContainsFunc(results.responders(), func(m cluster.Member) bool { return g.IsCut(m.Name) })
}
