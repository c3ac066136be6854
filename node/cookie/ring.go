package cookie

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"parking/node/core/wait"
)

// maxRetired limits the replaced cookies that a Ring remembers. If a node still uses one of them, the Ring can say why
// the node is refused.
const maxRetired = 4

// A Ring has the cookies (shared secrets of the cluster) that one node accepts, and a certificate for each. The node
// itself uses one of them. While the cluster changes its cookie, the node also accepts a second one, either the next or
// the former cookie. The ring remembers the cookie of each accepted connection.
//
// A Ring is safe for concurrent use. It never blocks a handshake.
type Ring struct {
	id     Identity
	random io.Reader
	ahead  chan struct{}

	mu             sync.Mutex
	accepted       []*Certificate            // one or two certificates, the one in use first; the slice is immutable
	staged         bool                      // true if the second cookie is the next one, false if it is the former one
	peerUsesStaged bool                      // another node uses the next cookie already
	retired        []retiredCookie           // replaced cookies, the oldest first
	conns          map[*inboundConn]struct{} // open connections that other nodes have dialled
}

// A retiredCookie is a former cookie that this node has dropped. With its certificate the node can still prove itself
// to nodes that have only this cookie, and tell them why it refuses them.
type retiredCookie struct {
	*Certificate
	retirement Retirement
}

// NewRing returns the ring of the node id. keys are the keys of the cookie that the node uses. The ring makes its
// certificates with random bytes from random; see [Keys.Certify].
func NewRing(keys *Keys, id Identity, random io.Reader) (*Ring, error) {
	c, err := keys.Certify(id, random)
	if err != nil {
		return nil, err
	}
	return &Ring{
		id:       id,
		random:   random,
		accepted: []*Certificate{c},
		ahead:    make(chan struct{}, 1),
		conns:    make(map[*inboundConn]struct{}),
	}, nil
}

// InUse returns the keys of the cookie that this node uses.
func (r *Ring) InUse() *Keys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.accepted[0].Keys()
}

// Beside returns the keys of the second accepted cookie, or nil. staged is true if the node will use this
// cookie next, and false if the node used it before.
func (r *Ring) Beside() (keys *Keys, staged bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.accepted) == 1 {
		return nil, false
	}
	return r.accepted[1].Keys(), r.staged
}

// isSecondary reports whether the second accepted cookie has the given fingerprint. The caller must hold r.mu.
func (r *Ring) isSecondary(fingerprint string) bool {
	return len(r.accepted) == 2 && r.accepted[1].Keys().Fingerprint() == fingerprint
}

// Fingerprints returns the fingerprints of the accepted cookies, with the cookie in use first.
func (r *Ring) Fingerprints() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.accepted {
		all = append(all, c.Keys().Fingerprint())
	}
	return all
}

// Retired returns the fingerprints of the latest retired cookies, the oldest first.
func (r *Ring) Retired() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, old := range r.retired {
		all = append(all, old.Keys().Fingerprint())
	}
	return all
}

// Stage makes the ring also accept the cookie with the given keys, which the node will use next. The ring drops any
// earlier second cookie. If the node already uses the cookie with these keys, the error wraps [ErrInvalid].
func (r *Ring) Stage(keys *Keys) error {
	next, err := keys.Certify(r.id, r.random)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.accepted[0].Keys().Fingerprint() == keys.Fingerprint() {
		return fmt.Errorf("%w: it is the one in use already", ErrInvalid)
	}
	r.retired = slices.DeleteFunc(r.retired, func(old retiredCookie) bool { return old.Keys().Fingerprint() == keys.Fingerprint() })
	r.accepted = []*Certificate{r.accepted[0], next}
	r.staged = true
	r.peerUsesStaged = false
	return nil
}

// Use switches to the next cookie, and accepts the former one until [Ring.Drop]. If the next cookie does not have the
// given fingerprint, Use does nothing and reports false.
func (r *Ring) Use(fingerprint string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.staged || !r.isSecondary(fingerprint) {
		return false
	}
	r.accepted = []*Certificate{r.accepted[1], r.accepted[0]}
	r.staged = false
	return true
}

// Drop stops accepting the second cookie, which is the next one or, after [Ring.Use], the former one. If the second
// cookie does not have the given fingerprint, Drop does nothing and reports false. If the ring drops the former cookie,
// nodes that still use it receive the given [Retirement] from now on. Drop closes no connections; [Ring.Sever] does.
func (r *Ring) Drop(fingerprint string, why Retirement) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isSecondary(fingerprint) {
		return false
	}
	if !r.staged {
		r.retired = append(r.retired, retiredCookie{r.accepted[1], why})
		r.retired = slices.Clone(r.retired[max(0, len(r.retired)-maxRetired):])
	}
	r.accepted = r.accepted[:1]
	r.staged = false
	return true
}

// Ahead returns a channel that gets a value when another node begins to use the next cookie.
func (r *Ring) Ahead() <-chan struct{} { return r.ahead }

// Seen returns the keys of the next cookie, if another node uses this cookie already. Otherwise ok is false.
func (r *Ring) Seen() (keys *Keys, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.staged || !r.peerUsesStaged {
		return nil, false
	}
	return r.accepted[1].Keys(), true
}

// recordHandshake records that the other side of a connection has proved that it has the cookie of c. It reports
// whether the ring still accepts this cookie.
func (r *Ring) recordHandshake(c *Certificate, conn net.Conn) (accepted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if conn, ok := conn.(*inboundConn); ok {
		conn.fingerprint = c.Keys().Fingerprint()
	}
	if r.staged && r.accepted[1] == c {
		r.peerUsesStaged = true
		wait.TrySend(r.ahead, struct{}{})
	}
	return slices.Contains(r.accepted, c)
}

// Listen returns a listener that accepts connections from l and remembers them, so that [Ring.Sever] can close them.
func (r *Ring) Listen(l net.Listener) net.Listener { return listener{l, r} }

type listener struct {
	net.Listener
	ring *Ring
}

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &inboundConn{Conn: accepted, ring: l.ring}
	l.ring.mu.Lock()
	defer l.ring.mu.Unlock()
	l.ring.conns[c] = struct{}{}
	return c, nil
}

// An inboundConn is a connection that another node has dialled.
type inboundConn struct {
	net.Conn
	ring        *Ring
	fingerprint string // of the other node's cookie, or "" before the handshake; guarded by ring.mu
}

func (c *inboundConn) Close() error {
	c.ring.mu.Lock()
	delete(c.ring.conns, c)
	c.ring.mu.Unlock()
	return c.Conn.Close()
}

// Sever closes the connections that other nodes have opened with a cookie that the ring no longer accepts. It returns
// the number of these connections.
func (r *Ring) Sever() (closed int) {
	accepted := r.Fingerprints()
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.conns {
		if c.fingerprint != "" && !slices.Contains(accepted, c.fingerprint) {
			delete(r.conns, c)
			_ = c.Conn.Close()
			closed++
		}
	}
	return closed
}
