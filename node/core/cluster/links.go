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
	"parking/node/member"
	"parking/node/wait"
)

// drainTimeout is how long in-flight calls get to finish after a link is renewed or its peer leaves.
const drainTimeout = 5 * time.Second

// Links maintains a [Link] to each live peer in a [View].
type Links struct {
	dialer   peer.Dialer
	creds    peer.Credentials
	view     *View
	log      *slog.Logger
	conflict chan error
	opened   wait.Signal // signalled when a link is added

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu sync.Mutex
	// After Sync, byName has a link to the current process and address of every live peer. Between a change to the view
	// and the next Sync, links may be missing or stale.
	byName map[string]*Link
}

// A Link is a connection to one process. A peer that restarts gets a new Link.
type Link struct {
	*peer.Link
	Host    lot.Host
	unwatch context.CancelFunc // stops Links.watch; nil if the peer isn't watched
}

// NewLinks returns an empty Links. Call [Links.Sync] whenever v changes.
func NewLinks(d peer.Dialer, creds peer.Credentials, v *View, log *slog.Logger) *Links {
	l := &Links{dialer: d, creds: creds, view: v, log: log, conflict: make(chan error, 1), byName: make(map[string]*Link)}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Conflict returns a channel that receives an error if another process has taken this node's name. The node should then exit.
func (l *Links) Conflict() <-chan error { return l.conflict }

// Sync opens, closes and watches links to match the View. A peer that is leaving keeps its link, since it still serves
// requests and only the link would reveal a crash during the leave.
func (l *Links) Sync() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.syncLocked()
}

// syncLocked implements Sync. The caller must hold l.mu.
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
		case m.Status == member.Left: // its last responses may still be in flight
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

// Renew replaces every link after a change of credentials. In-flight calls get a few seconds to finish on the old links.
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

// drain stops watching link and closes it after drainTimeout. The caller must hold l.mu.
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

// closeLocked closes link without draining it. The caller must hold l.mu.
func (l *Links) closeLocked(link *Link) {
	link.Close()
	delete(l.byName, link.Host.Node)
}

// Names returns the names of the live peers, some of which may not have a link yet.
func (l *Links) Names() []string { return l.view.Others() }

// Link returns the link to the named peer and reports whether there is one.
func (l *Links) Link(name string) (*Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	link, ok := l.byName[name]
	return link, ok
}

// AwaitLink is like [Links.Link], but waits until the link exists or ctx is done.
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

// Client returns an RPC client for the named peer, or false if there is no link to it.
func (l *Links) Client(name string) (wireconnect.PeerClient, bool) {
	link, ok := l.Link(name)
	if !ok {
		return nil, false
	}
	return link.Link, true
}

// Lane dials a dedicated stream for pushing mutations to the named peer.
func (l *Links) Lane(ctx context.Context, name string) (replicate.PushStream, error) {
	link, ok := l.Link(name)
	if !ok {
		return nil, replicate.NotConnected(name)
	}
	return link.Lane(ctx, peer.DialTimeout)
}
