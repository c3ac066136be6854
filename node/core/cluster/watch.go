package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
	"parking/node/wait"
)

// Bounds on the exponential backoff for reopening a watch stream. It starts short because a dying process stops
// listening a few milliseconds after its streams break.
const minBackoff, maxBackoff = 2 * time.Millisecond, 200 * time.Millisecond

// watch is the fast path of failure detection. It holds an idle stream open to a peer until ctx is done. If the stream
// breaks and the peer's port then refuses connections, or a different process answers, watch marks the peer failed
// within milliseconds.
//
// If the peer's whole machine dies, nothing is left to refuse connections. That case falls to SWIM, which takes
// seconds. Either way, the change to the View triggers gate failover.
//
// In a large cluster only a few nodes watch each peer (see WatchedBy), and they report its death to the rest.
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

// holdStream is the client side of [Server.Hold]. It blocks until the stream ends, and reports whether the peer replied.
func holdStream(ctx context.Context, link *Link) (answered bool, err error) {
	stream, err := link.Hold(ctx, &wire.HoldRequest{})
	if err != nil {
		return false, err
	}
	err = peer.Consume(stream, func(*wire.HoldReply) error {
		answered = true
		if link.Peer().Incarnation != link.Host.Incarnation {
			return errRestarted
		}
		return nil
	})
	return answered, err
}

// A Server serves the streams that peers hold open to watch this node.
type Server struct{ Names Names }

// Names detects when a process has lost its node name to another. It is implemented by join.Server.
type Names interface {
	// AwaitNameOwner blocks until another process owns h's name, and returns it. ok is false if ctx is done first.
	AwaitNameOwner(ctx context.Context, h lot.Host) (owner Member, ok bool)
}

// Hold sends one reply and then keeps the stream open, so that the watcher notices when this process exits. If the
// watcher loses its name to another process, Hold fails with AlreadyExists and that process's address, which makes the
// watcher shut down.
func (s Server) Hold(ctx context.Context, _ *wire.HoldRequest, stream wireconnect.PeerHoldServerStream) error {
	if err := stream.Send(&wire.HoldReply{}); err != nil {
		return err
	}
	watcher := peer.Caller(ctx)
	if owner, ok := s.Names.AwaitNameOwner(ctx, lot.Host{Node: watcher.Name, Incarnation: watcher.Incarnation}); ok {
		return connect.NewError(connect.CodeAlreadyExists, owner.Addr)
	}
	return nil
}

// reportConflict signals [Links.Conflict] after reporter has told us that the process at addr owns our name.
func (l *Links) reportConflict(reporter, addr string) {
	if _, err := netip.ParseAddrPort(addr); err != nil {
		addr = "an unknown address"
	}
	wait.TrySend(l.conflict, fmt.Errorf("%s knows another node called %s, at %s, "+
		"because one of the two was unreachable when the other joined; give one of them another --sname", reporter, l.view.self.Node, addr))
}
