package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/wait"
)

// watch waits minBackoff before it reopens a broken stream, and doubles this delay up to maxBackoff. The first delay
// is short, because a process that dies stops listening a few milliseconds after its streams break.
const minBackoff, maxBackoff = 2 * time.Millisecond, 200 * time.Millisecond

// watch keeps a stream to a node open until ctx ends. After the stream breaks, watch marks the node as failed if its
// address refuses connections or another process answers. This takes milliseconds. But if a whole computer dies,
// nothing is left that could refuse connections. Then only Serf's failure detector (SWIM) notices the death, after some
// seconds without an answer. In both cases the view changes, and the gates.Controller plans again.
//
// In a small cluster, each node watches all others. In a large cluster, it watches only a few nodes, and reports their
// deaths to all others.
func (l *Links) watch(ctx context.Context, link *Link) {
	report := sync.OnceFunc(func() { l.reportDeath(link.Host) })
	for backoff := minBackoff; ctx.Err() == nil; backoff = min(2*backoff, maxBackoff) {
		answered, err := holdStream(ctx, link)
		rpcErr, _ := errors.AsType[*connect.Error](err)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errRestarted):
			l.view.MarkFailed(link.Host, "restarted")
			return
		case rpcErr != nil && rpcErr.Code() == connect.CodeAlreadyExists:
			l.reportConflict(link.Host.Node, rpcErr.Message())
			return
		}
		if answered {
			backoff = minBackoff
		}
		l.log.Debug("watch interrupted", "peer", link.Host.Node, "err", err)
		if link.RefusesConnections() && ctx.Err() == nil {
			report()
			l.view.MarkFailed(link.Host, connectionRefused)
		}
		wait.For(ctx, backoff)
	}
}

var errRestarted = errors.New("another process answers")

// holdStream is the watcher's end of the stream. It blocks until the stream ends, and reports whether the node answered.
func holdStream(ctx context.Context, link *Link) (answered bool, err error) {
	stream, err := link.Hold(ctx, connect.NewRequest(&wire.HoldRequest{}))
	if err != nil {
		return false, err
	}
	defer stream.Close()
	for stream.Receive() {
		answered = true
		if link.Peer().Incarnation != link.Host.Incarnation {
			return true, errRestarted
		}
	}
	return answered, stream.Err()
}

// A Server answers the nodes that watch this one.
type Server struct{ Names Names }

// Names finds out whether a process has lost its name. join.Server implements it.
type Names interface {
	// AwaitNameOwner blocks until another process owns the name of h, and returns it. ok is false if ctx ends first.
	AwaitNameOwner(ctx context.Context, h lot.Host) (owner Member, ok bool)
}

// Hold is the watched node's end of the stream. It answers once, and then keeps the stream open until either process
// ends. If the watcher loses its name to another process, Hold returns the address of that process, which ends the
// watcher: see reportConflict.
func (s Server) Hold(ctx context.Context, _ *connect.Request[wire.HoldRequest], stream *connect.ServerStream[wire.HoldReply]) error {
	if err := stream.Send(&wire.HoldReply{}); err != nil {
		return err
	}
	watcher := peer.Caller(ctx)
	if owner, ok := s.Names.AwaitNameOwner(ctx, lot.Host{Node: watcher.Name, Incarnation: watcher.Incarnation}); ok {
		return connect.NewError(connect.CodeAlreadyExists, errors.New(owner.Addr))
	}
	return nil
}

// reportConflict makes this node end, because the node reporter lists another process with its name, at addr.
func (l *Links) reportConflict(reporter, addr string) {
	if _, err := netip.ParseAddrPort(addr); err != nil {
		addr = "an unknown address"
	}
	wait.TrySend(l.conflict, fmt.Errorf("%s knows another node called %s, at %s, "+
		"because one of the two was unreachable when the other joined; give one of them another --sname", reporter, l.view.self.Node, addr))
}
