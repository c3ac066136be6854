package cluster

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/wire/wireconnect"
	"parking/node/core/peer"
	"parking/node/core/replicate"
	"parking/node/core/wait"
	"parking/node/member"
)

// drainTimeout is how long the calls on a link may go on after Renew has replaced it, or its member has left.
const drainTimeout = 5 * time.Second

// Links holds a link to each live member except this node.
type Links struct {
	dialer   peer.Dialer
	creds    peer.Credentials
	view     *View
	log      *slog.Logger
	conflict chan error
	opened   wait.Signal // sent after each new link

	ctx    context.Context // ends when Close begins
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu sync.Mutex
	// Invariant: after Sync, byName has a link for each other member that is alive in view, to its present incarnation and
	// address. Between a change of view and the next Sync, a link may be missing or old.
	byName map[string]*Link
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

// Sync opens a link to each new live member, and closes the links to members that have gone. A member that is
// leaving keeps its link, because it still answers, and because only the link shows if it dies meanwhile.
func (l *Links) Sync() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.syncLocked()
}

// syncLocked does the work of Sync. The caller must hold l.mu.
func (l *Links) syncLocked() {
	members := l.view.All()
	live := make(map[string]Member)
	for _, m := range members {
		if !m.Self && m.Status == member.Alive {
			live[m.Name] = m
		}
	}
	for name, link := range l.byName {
		m, _ := find(members, func(m Member) bool { return m.Name == name })
		isStale := m.Host() != link.Host || m.Addr != link.Addr()
		switch {
		case isStale || m.Status == member.Failed:
			l.closeLocked(link)
		case m.Status == member.Left: // its last answers may be on their way
			delete(l.byName, name)
			l.drain(link)
		}
	}
	watched := WatchedBy(l.view.self.Node, slices.Sorted(maps.Keys(live)))
	for name, m := range live {
		if l.ctx.Err() != nil {
			return
		}
		link := l.byName[name]
		if link == nil {
			link = &Link{Link: peer.NewLink(l.dialer, l.creds, name, m.Addr), Host: m.Host()}
			l.byName[name] = link
			l.opened.Send()
		}
		watch := slices.Contains(watched, name)
		switch {
		case watch && link.unwatch == nil:
			var watching context.Context
			watching, link.unwatch = context.WithCancel(link.Context())
			l.wg.Go(func() { l.watch(watching, link) })
		case !watch && link.unwatch != nil:
			link.unwatch()
			link.unwatch = nil
		}
	}
}

// Renew replaces all links after the credentials have changed. Running calls can continue on the old links for some
// seconds.
func (l *Links) Renew() {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.byName
	l.byName = make(map[string]*Link)
	l.syncLocked()
	for _, link := range old {
		l.drain(link)
	}
}

// drain closes a link that gets no new calls, after the running ones have had their time. The caller must hold l.mu.
func (l *Links) drain(link *Link) {
	if link.unwatch != nil {
		link.unwatch()
	}
	l.wg.Go(func() {
		wait.For(l.ctx, drainTimeout)
		link.Close()
	})
}

// Close closes all links and waits for their goroutines.
func (l *Links) Close() {
	l.cancel()
	l.mu.Lock()
	for _, link := range l.byName {
		l.closeLocked(link)
	}
	l.mu.Unlock()
	l.wg.Wait()
}

// closeLocked closes one link. The caller must hold l.mu.
func (l *Links) closeLocked(link *Link) {
	link.Close()
	delete(l.byName, link.Host.Node)
}

// Names returns the names of the other live nodes. Some of these nodes may not have a link yet.
func (l *Links) Names() []string { return l.view.Others() }

// Link returns the link to the node with the given name, and reports whether there is one.
func (l *Links) Link(name string) (*Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	link, ok := l.byName[name]
	return link, ok
}

// AwaitLink does the same as Link, but waits for the link until ctx ends.
func (l *Links) AwaitLink(ctx context.Context, name string) (*Link, bool) {
	for {
		opened := l.opened.Next()
		if link, ok := l.Link(name); ok {
			return link, true
		}
		if !wait.Until(ctx, opened) {
			return nil, false
		}
	}
}

// Client returns a client for calls to a node, or false if there is no link to it.
func (l *Links) Client(name string) (wireconnect.PeerClient, bool) {
	link, ok := l.Link(name)
	if !ok {
		return nil, false
	}
	return link.Link, true
}

// Lane opens a connection that carries pushed changes to a node.
func (l *Links) Lane(ctx context.Context, name string) (replicate.PushStream, error) {
	link, ok := l.Link(name)
	if !ok {
		return nil, replicate.NotConnected(name)
	}
	return link.Lane(ctx, peer.DialTimeout)
}
