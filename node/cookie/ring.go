package cookie

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"parking/node/core/credential"
	"parking/node/wait"
)

// maxRetired is how many retired cookies a Ring remembers in order to tell outdated nodes why they are refused.
const maxRetired = 4

// A Ring is a node's keyring: the cookies that it accepts, each with its own certificate. There is always a primary
// cookie, which the node prefers. During a rotation there is also a secondary, either the staged cookie that will
// become primary or the former primary. [Ring.Stage], [Ring.Use] and [Ring.Drop] are the steps of a rotation.
//
// A Ring is safe for concurrent use and never blocks a handshake.
type Ring struct {
	id     credential.Identity
	random io.Reader
	ahead  chan struct{}

	mu             sync.Mutex
	accepted       []*credential.Certificate // the primary, then the secondary if any; never modified in place
	staged         bool                      // the secondary is the next cookie rather than the former one
	peerUsesStaged bool                      // a peer has presented a certificate for the staged cookie
	retired        []retiredCookie           // oldest first
	conns          map[*inboundConn]struct{}
}

// A retiredCookie is a former primary that is no longer accepted. Its certificate is kept so that this node can still
// authenticate itself to outdated nodes and tell them why they are refused.
type retiredCookie struct {
	*credential.Certificate
	retirement Retirement
}

// NewRing returns a Ring for the node id with keys as its primary. It passes random to [Keys.Certify] whenever it
// issues a certificate.
func NewRing(keys *Keys, id credential.Identity, random io.Reader) (*Ring, error) {
	c, err := keys.Certify(id, random)
	if err != nil {
		return nil, err
	}
	return &Ring{
		id:       id,
		random:   random,
		accepted: []*credential.Certificate{c},
		ahead:    make(chan struct{}, 1),
		conns:    make(map[*inboundConn]struct{}),
	}, nil
}

// InUse returns the keys of the primary cookie.
func (r *Ring) InUse() *Keys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.accepted[0].Keys()
}

// Beside returns the keys of the secondary cookie, or nil if there is none. staged reports whether it is the next
// cookie rather than the former one.
func (r *Ring) Beside() (keys *Keys, staged bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.accepted) == 1 {
		return nil, false
	}
	return r.accepted[1].Keys(), r.staged
}

// isSecondary reports whether fingerprint identifies the secondary cookie. The caller must hold r.mu.
func (r *Ring) isSecondary(fingerprint string) bool {
	return len(r.accepted) == 2 && r.accepted[1].Keys().Fingerprint() == fingerprint
}

// Fingerprints returns the fingerprints of the accepted cookies, primary first.
func (r *Ring) Fingerprints() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.accepted {
		all = append(all, c.Keys().Fingerprint())
	}
	return all
}

// Retired returns the fingerprints of the most recently retired cookies, oldest first.
func (r *Ring) Retired() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, old := range r.retired {
		all = append(all, old.Keys().Fingerprint())
	}
	return all
}

// Stage installs keys as the secondary cookie, ready for [Ring.Use]. Any previous secondary is discarded without being
// retired. If keys is already the primary, the error wraps [ErrInvalid].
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
	r.accepted = []*credential.Certificate{r.accepted[0], next}
	r.staged = true
	r.peerUsesStaged = false
	return nil
}

// Use promotes the staged cookie to primary. The former primary remains accepted until [Ring.Drop]. If no cookie with
// the given fingerprint is staged, Use does nothing and returns false.
func (r *Ring) Use(fingerprint string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.staged || !r.isSecondary(fingerprint) {
		return false
	}
	r.accepted = []*credential.Certificate{r.accepted[1], r.accepted[0]}
	r.staged = false
	return true
}

// Drop removes the secondary cookie if it has the given fingerprint, and reports whether it did. A staged cookie is
// simply forgotten. A former primary is retired, so that nodes that still dial with it receive the given [Retirement].
// Existing connections stay open until [Ring.Sever].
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

// Ahead returns a channel that is signalled when a peer turns out to be using the staged cookie. Signals are coalesced
// and may be stale, so confirm with [Ring.Seen].
func (r *Ring) Ahead() <-chan struct{} { return r.ahead }

// Seen returns the keys of the staged cookie if a peer has been seen using it.
func (r *Ring) Seen() (keys *Keys, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.staged || !r.peerUsesStaged {
		return nil, false
	}
	return r.accepted[1].Keys(), true
}

// recordHandshake notes that a peer has presented a certificate for c's cookie, and reports whether the ring still
// accepts that cookie. conn is nil for an outbound connection.
func (r *Ring) recordHandshake(c *credential.Certificate, conn net.Conn) (accepted bool) {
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

// Listen wraps l so that the ring tracks each inbound connection and its cookie, for [Ring.Sever].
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

type inboundConn struct {
	net.Conn
	ring        *Ring
	fingerprint string // of the peer's cookie, or "" before the handshake; guarded by ring.mu
}

func (c *inboundConn) Close() error {
	c.ring.mu.Lock()
	delete(c.ring.conns, c)
	c.ring.mu.Unlock()
	return c.Conn.Close()
}

// Sever closes the inbound connections whose cookie is no longer accepted, and returns how many it closed.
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
