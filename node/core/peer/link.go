// Package peer carries RPCs, pushed changes and Raft messages between nodes, on the same port as gossip.
//
// All connections use mutual TLS 1.3, which proves that both sides know the cluster's cookie. ALPN then selects either
// HTTP/2, for RPCs, or a lighter framed protocol for the rest (see [Lane]). A [Link] is the client for one peer, and
// [Serve] is the server. Start with link.go.
package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"

	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
)

const (
	rpcProtocol = "h2"    // the ALPN name of HTTP/2
	maxMessage  = 4 << 20 // bytes per RPC or lane message
	// MaxRoundTrip is the longest round-trip time that a cluster tolerates. RPCs between members time out on slower
	// links.
	MaxRoundTrip = 2 * time.Second
	// DialTimeout bounds the TLS handshake on a fast link. Without it, dialling a paused process would hang, because
	// its port still accepts connections.
	DialTimeout = 1500 * time.Millisecond
)

// ErrDial means that a request was never sent, so it had no effect and is safe to retry.
var ErrDial = errors.New("peer: cannot reach the node")

// IsGone reports whether err proves that the peer's process has exited: its address either refuses connections or now
// belongs to a different node.
func IsGone(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, credential.ErrName) || errors.Is(err, credential.ErrCluster)
}

// A Dialer opens plaintext connections to other nodes. It is implemented by member.Mux.
type Dialer interface {
	// Dial connects to addr within timeout. name identifies the node expected there, and may be empty.
	Dial(addr, name string, timeout time.Duration) (net.Conn, error)
}

// Credentials supplies the mutual TLS configuration for both ends of a connection. It is implemented by
// [credential.Certificate] and cookie.Ring.
type Credentials interface {
	// Client returns the TLS configuration for one connection to the named node.
	Client(peer string, protocols ...string) *tls.Config
	// Server returns the TLS configuration for accepting connections.
	Server(protocols ...string) *tls.Config
	// ReadRefusal is called when the server negotiates a protocol other than the one requested. It returns a non-nil
	// error explaining the refusal, which it may read from c.
	ReadRefusal(c io.Reader) error
}

// A Link is an RPC client for one peer. It dials on first use and redials when needed, and normally multiplexes all
// RPCs over one connection. It is safe for concurrent use.
type Link struct {
	wireconnect.PeerClient
	HTTP *http.Client // reaches the peer's other services at URL
	URL  string

	dialer Dialer
	addr   string
	name   string
	creds  Credentials

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc

	mu   sync.Mutex
	peer credential.Identity // from the latest handshake
}

// A conn is a connection that is closed automatically when its Link is.
type conn struct {
	net.Conn
	stop func() bool // unregisters the automatic close
}

func (c *conn) Close() error {
	c.stop()
	return c.Conn.Close()
}

// NewLink returns a Link to the named node at addr, without dialling it. If name is empty, any node of the cluster may
// answer.
func NewLink(d Dialer, creds Credentials, name, addr string) *Link {
	l := &Link{dialer: d, addr: addr, name: name, creds: creds}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	var h2 http.Protocols
	h2.SetHTTP2(true)
	transport := &http.Transport{
		Protocols: &h2,
		DialTLSContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return l.dialTLS(ctx, rpcProtocol, DialTimeout)
		},
		DisableCompression: true,
		HTTP2: &http.HTTP2Config{
			SendPingTimeout: 5 * time.Second,
			PingTimeout:     2 * time.Second,
		},
	}
	conns := &pool{
		closed:  l.ctx.Done(),
		connect: func() (*http.ClientConn, error) { return transport.NewClientConn(l.ctx, "https", addr) },
	}
	l.HTTP = &http.Client{Transport: conns}
	l.URL = "https://" + strings.ReplaceAll(addr, "%", "%25") // escape an IPv6 zone
	l.PeerClient = wireconnect.NewPeerClient(NewClient(l.HTTP, l.URL, maxMessage))
	return l
}

// Services returns a client for the peer's other RPC services, such as Census. It accepts replies of any size.
func (l *Link) Services() *connect.Client {
	return connect.NewClient(connecthttp.NewTransport(l.HTTP, l.URL, connecthttp.WithReadMaxBytes(0)))
}

// dialTLS opens a mutually authenticated connection for the given ALPN protocol. Errors wrap ErrDial. The handshake
// gets timeout plus the time that connecting took, since it needs one more round trip.
func (l *Link) dialTLS(ctx context.Context, protocol string, timeout time.Duration) (net.Conn, error) {
	start := time.Now()
	dialled, err := l.dialer.Dial(l.addr, l.name, max(timeout, MaxRoundTrip))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDial, err)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+time.Since(start))
	defer cancel()
	stop := context.AfterFunc(l.ctx, func() { _ = dialled.Close() })
	raw := &conn{Conn: dialled, stop: stop}
	config := closeOnWrongPeer(l.creds.Client(l.name, protocol), raw)
	c := tls.Client(raw, config)
	err = credential.Classify(c.HandshakeContext(ctx))
	if err == nil && c.ConnectionState().NegotiatedProtocol != protocol {
		_ = raw.SetDeadline(time.Now().Add(DialTimeout))
		err = l.creds.ReadRefusal(c)
	}
	var peer credential.Identity
	if err == nil {
		peer, err = credential.Peer(c.ConnectionState())
	}
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("%w: %w", ErrDial, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peer = peer
	return c, nil
}

// closeOnWrongPeer returns a copy of cfg that closes c if the server has the right cookie but the wrong name or
// cluster. Otherwise crypto/tls would send the same alert as for a wrong cookie, and the server would count an
// authentication failure.
func closeOnWrongPeer(cfg *tls.Config, c net.Conn) *tls.Config {
	verify := cfg.VerifyConnection
	cfg = cfg.Clone()
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		err := verify(state)
		if errors.Is(err, credential.ErrName) || errors.Is(err, credential.ErrCluster) {
			c.Close()
		}
		return err
	}
	return cfg
}

// Peer returns the identity from the latest successful handshake, or the zero Identity if there hasn't been one.
func (l *Link) Peer() credential.Identity {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.peer
}

// Addr returns the address that the Link dials.
func (l *Link) Addr() string { return l.addr }

// RefusesConnections probes the peer's address for up to [DialTimeout] and reports whether the connection was refused.
// A refusal means that the process has exited, whereas a timeout proves nothing.
func (l *Link) RefusesConnections() bool {
	c, err := l.dialer.Dial(l.addr, l.name, DialTimeout)
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Context returns a context that is cancelled when the Link is closed.
func (l *Link) Context() context.Context { return l.ctx }

// Close closes all of the Link's connections, including its lanes. Later RPCs fail.
func (l *Link) Close() { l.cancel() }
