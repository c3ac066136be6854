package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
	"parking/node/core/replicate"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	// renewTimeout is how long the old links stay open after Renew has replaced them.
	renewTimeout = 5 * time.Second
	// watch waits minRetry before it reopens a broken stream, and doubles this delay up to maxRetry. The first delay
	// is short, because a process that dies stops listening a few milliseconds after its streams break.
	minRetry, maxRetry = 2 * time.Millisecond, 200 * time.Millisecond
)

// Links holds a link to each live member except this node.
type Links struct {
	dialer   peer.Dialer
	creds    peer.Credentials
	view     *View
	log      *slog.Logger
	conflict chan error

	ctx    context.Context // ends when Close begins
	cancel context.CancelFunc
	mu     sync.Mutex
	byName map[string]*Link
	wg     sync.WaitGroup
}

// A Link is the connection to another node. A node that restarts gets a new Link.
type Link struct {
	*peer.Link
	Host    lot.Host
	unwatch context.CancelFunc // stops the method watch; nil if it is not running
}

// NewLinks returns an empty set of links. Sync opens the links.
func NewLinks(d peer.Dialer, creds peer.Credentials, v *View, log *slog.Logger) *Links {
	l := &Links{dialer: d, creds: creds, view: v, log: log, conflict: make(chan error, 1), byName: make(map[string]*Link)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Conflict returns a channel that receives an error if another process owns this node's name.
func (l *Links) Conflict() <-chan error { return l.conflict }

// Sync opens a link to each new live member, and closes the links to members that have gone.
func (l *Links) Sync() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.syncLocked()
}

// syncLocked does the work of Sync. The caller must hold l.mu.
func (l *Links) syncLocked() {
	live := make(map[string]Member)
	for _, m := range l.view.All() {
		if !m.Self && m.Status == member.Alive {
			live[m.Name] = m
		}
	}
	for name, k := range l.byName {
		if m, ok := live[name]; !ok || m.Host() != k.Host || m.Addr != k.Addr() {
			l.closeLocked(k)
		}
	}
	watched := WatchedBy(l.view.self.Node, slices.Sorted(maps.Keys(live)))
	for name, m := range live {
		if l.ctx.Err() != nil {
			return
		}
		k := l.byName[name]
		if k == nil {
			k = &Link{Link: peer.NewLink(l.dialer, l.creds, name, m.Addr), Host: m.Host()}
			l.byName[name] = k
		}
		switch watch := slices.Contains(watched, name); {
		case watch && k.unwatch == nil:
			var watching context.Context
			watching, k.unwatch = context.WithCancel(k.Context())
			l.wg.Go(func() { l.watch(watching, k) })
		case !watch && k.unwatch != nil:
			k.unwatch()
			k.unwatch = nil
		}
	}
}

// watch keeps a stream to a node open until ctx ends. After the stream breaks, watch marks the node as failed if its
// address refuses connections or another process answers. This takes milliseconds. But if a whole computer dies,
// nothing is left that could refuse connections. Then only Serf's failure detector (SWIM) notices the death, after some
// seconds without an answer. In both cases the view changes, and the gates.Controller plans again.
//
// In a small cluster, each node watches all others. In a large cluster, it watches only a few nodes, and reports their
// deaths to all others.
func (l *Links) watch(ctx context.Context, k *Link) {
	report := sync.OnceFunc(func() { l.reportDeath(k.Host) })
	for retry := minRetry; ctx.Err() == nil; retry = min(2*retry, maxRetry) {
		answered, err := holdStream(ctx, k)
		switch refusal, _ := errors.AsType[*connect.Error](err); {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errRestarted):
			l.view.MarkFailed(k.Host, "restarted")
			return
		case refusal != nil && refusal.Code() == connect.CodeAlreadyExists:
			l.reportConflict(k.Host.Node, refusal.Message())
		}
		if answered {
			retry = minRetry
		}
		l.log.Debug("watch interrupted", "peer", k.Host.Node, "err", err)
		if k.RefusesConnections() && ctx.Err() == nil {
			report()
			l.view.MarkFailed(k.Host, connectionRefused)
		}
		wait.For(ctx, retry)
	}
}

var errRestarted = errors.New("cluster: another process answers")

// holdStream opens a stream to a node and blocks until the stream ends. It reports whether the node answered.
func holdStream(ctx context.Context, k *Link) (answered bool, err error) {
	stream, err := k.Hold(ctx, connect.NewRequest(&wire.HoldRequest{}))
	if err != nil {
		return false, err
	}
	defer stream.Close()
	for stream.Receive() {
		answered = true
		if k.Peer().Incarnation != k.Host.Incarnation {
			return true, errRestarted
		}
	}
	return answered, stream.Err()
}

func (l *Links) reportConflict(by, addr string) {
	if _, err := netip.ParseAddrPort(addr); err != nil {
		addr = "an address it did not tell"
	}
	wait.TrySend(l.conflict, fmt.Errorf("node: %s has another node called %s in its view, at %s: one of the two was silent when the other came; give one of them another --sname", by, l.view.self.Node, addr))
}

// Renew replaces all links after the credentials have changed. Running calls can continue on the old links for some
// seconds.
func (l *Links) Renew() {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.byName
	l.byName = make(map[string]*Link)
	l.syncLocked()
	for _, k := range old {
		l.wg.Go(func() {
			wait.For(l.ctx, renewTimeout)
			k.Close()
		})
	}
}

// Close closes all links and waits for their goroutines.
func (l *Links) Close() {
	l.cancel()
	l.mu.Lock()
	for _, k := range l.byName {
		l.closeLocked(k)
	}
	l.mu.Unlock()
	l.wg.Wait()
}

// closeLocked closes one link. The caller must hold l.mu.
func (l *Links) closeLocked(k *Link) {
	k.Close()
	delete(l.byName, k.Host.Node)
}

// Names returns the names of the other live nodes. Some of these nodes may not have a link yet.
func (l *Links) Names() []string { return l.view.Others() }

// Link returns the link to the node with the given name, and reports whether there is one.
func (l *Links) Link(name string) (*Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k, ok := l.byName[name]
	return k, ok
}

// Client returns a client for calls to a node, or false if there is no link to it.
func (l *Links) Client(name string) (wireconnect.PeerClient, bool) {
	k, ok := l.Link(name)
	if !ok {
		return nil, false
	}
	return k.Link, true
}

// Lane opens a connection that carries pushed changes to a node.
func (l *Links) Lane(ctx context.Context, name string) (replicate.PushStream, error) {
	k, ok := l.Link(name)
	if !ok {
		return nil, replicate.NotConnected(name)
	}
	return k.Lane(ctx, peer.DialTimeout)
}
