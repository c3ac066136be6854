package fault

import (
	"context"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/member"
	"parking/node/wait"
)

const (
	tlsHandshake = 0x16                   // first byte of a TLS connection, never of a memberlist stream
	vetTimeout   = 300 * time.Millisecond // how long probeUnaware may hold up a memberlist stream
	admitPoll    = 5 * time.Millisecond   // how often Admit rechecks a blocked RPC
)

var errCut = connect.NewError(connect.CodeUnavailable, "an injected fault cuts the link")

// A Guard enforces cuts on the receiving side, against peers that missed the fault or have only just started. A peer
// that knows of a cut enforces it in its own [Transport], so any RPC that still arrives from it is [Direct] and must pass.
//
// A Guard also implements join.Faults, through which a starting node learns the faults before it joins.
//
// Put a zero Guard in [Config.Guard]. It is usable once [New] returns.
type Guard struct{ c *Controller }

// IsCut reports whether the link to the named node is cut in either direction.
func (g *Guard) IsCut(name string) bool {
	return slices.ContainsFunc(g.c.cfg.Table.Faults(), func(f Fault) bool { return f.cuts(g.c.cfg.Self, name) })
}

// HasFaults reports whether heal would find something to end, even if it only affects other nodes.
func (g *Guard) HasFaults() bool { return g.c.hasFaults() || len(g.c.InForce()) > 0 }

// Processes returns the members that haven't left and the endpoints of all faults, including those that have exited.
func (g *Guard) Processes() []cluster.Member { return g.c.processes() }

// Ask fetches the faults from the node at addr, then syncs with every known node so that they learn of this process.
func (g *Guard) Ask(ctx context.Context, name, addr string) {
	g.ask(ctx, endpoint{addr: addr}.member(name))
}

// AskNeighbours is like [Guard.Ask] for each running neighbour that advertises a --keep fault on the board. Hello alone
// isn't enough: the first neighbour to respond may itself be starting, on the other side of the cut.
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

// check reports whether a fault cuts this node off from h, and whether h has acknowledged such a fault.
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
		if c.isLeaving.Load() { // we keep our cuts while leaving, but h may already have dropped them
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

// Admit blocks an inbound RPC whose caller is unaware of a cut between us. If the cut heals, the RPC proceeds, as it would
// on a real network. Admit fails if the caller learns of the cut first, ctx is done, or a second passes.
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

// Calls wraps inner so that the RPCs that [guardedCalls] overrides go through [Guard.Admit]. The others are not checked.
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

// Hello tells a joining node to fetch our records first, if there are active faults or tombstones that it may be missing.
func (s guardedCalls) Hello(ctx context.Context, r *wire.HelloRequest) (*wire.HelloReply, error) {
	caller := peer.Caller(ctx)
	if r.GetIsStarting() && s.c.hasFaults() {
		newcomer := endpoint{incarnation: caller.Incarnation, addr: r.GetAddr()}.member(caller.Name)
		s.c.newcomers.Store(caller.Name, newcomer)
	}
	if r.GetWantsFaults() {
		if s.c.hasFaults() || s.c.hasUpdatesFor(caller.Incarnation) {
			return &wire.HelloReply{Schema: wire.Schema, Node: s.c.cfg.Self, HasFaults: true}, nil
		}
	}
	return admit(ctx, s.Guard, s.PeerHandler.Hello, r)
}

func (s guardedCalls) Digest(ctx context.Context, r *wire.DigestRequest) (*wire.DigestReply, error) {
	return admit(ctx, s.Guard, s.PeerHandler.Digest, r)
}

func (s guardedCalls) Pull(ctx context.Context, r *wire.PullRequest, to wireconnect.PeerPullServerStream) error {
	if err := s.Admit(ctx); err != nil {
		return err
	}
	return s.PeerHandler.Pull(ctx, r, to)
}

func (s guardedCalls) Pass(ctx context.Context, r *wire.PassRequest) (*wire.PassReply, error) {
	return admit(ctx, s.Guard, s.PeerHandler.Pass, r)
}

func (s guardedCalls) Take(ctx context.Context, r *wire.TakeRequest) (*wire.TakeReply, error) {
	return admit(ctx, s.Guard, s.PeerHandler.Take, r)
}

func (s guardedCalls) Order(ctx context.Context, r *wire.OrderRequest) (*wire.OrderReply, error) {
	return admit(ctx, s.Guard, s.PeerHandler.Order, r)
}

func (s guardedCalls) Cookie(ctx context.Context, r *wire.CookieRequest) (*wire.CookieReply, error) {
	return admit(ctx, s.Guard, s.PeerHandler.Cookie, r)
}

// Wrap adds inbound filtering to t: packets and memberlist streams that arrive across a cut are dropped.
func (g *Guard) Wrap(t *Transport) member.Transport {
	return &guardedTransport{
		Transport: t,
		guard:     g,
		packet:    make(chan *member.Packet, 1),
		stream:    make(chan net.Conn, 1),
	}
}

// A guardedTransport filters without a forwarding goroutine, which would slow every packet even without faults. Instead,
// PacketCh and StreamCh block until something arrives and return a channel holding that one value. This relies on
// memberlist and member.Mux calling them before every receive.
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
			// Wrap it even if there are no faults yet, because one may be injected before the first byte arrives.
			t.stream <- &vettedConn{Conn: c, isSuspect: func() bool { return !t.table.isEmpty() && t.guard.probeUnaware(t.ctx) }}
		}
	}
	return t.stream
}

// A vettedConn is an inbound stream that is checked on its first read. Memberlist streams carry recent changes but don't
// identify the dialler, so any that might have crossed a cut is reset, and memberlist retries later. TLS streams pass,
// because [Guard.Admit] can check their RPCs individually.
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

// probeUnaware exchanges records with the processes that may not know they are cut off from us, and reports whether any
// responded. One that doesn't respond is assumed not to have just dialled us.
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
