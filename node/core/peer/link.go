// Package peer connects nodes through TLS 1.3 on the port that also carries the gossip. Both sides prove with
// certificates that they have the cookie, the shared secret of the cluster. Calls use HTTP/2. Pushed changes have
// connections of their own, called lanes.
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

	"connectrpc.com/connect"

	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
)

const (
	// rpcProtocol is the ALPN name of connections that carry calls.
	rpcProtocol = "h2"
	// maxMessage is the largest size of a message, in bytes.
	maxMessage = 4 << 20
	// MaxRoundTrip is the round trip of the slowest link on which members work, because their calls wait that long.
	MaxRoundTrip = 2 * time.Second
	// DialTimeout limits the TLS handshake on a fast link. A paused process accepts connections, but does not answer.
	DialTimeout = 1500 * time.Millisecond
)

// ErrDial means that a call was never sent, and therefore had no effect.
var ErrDial = errors.New("peer: cannot reach the node")

// IsGone reports whether the error of a call proves that the called process has ended: its address refuses
// connections, or belongs to another node.
func IsGone(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, credential.ErrName) || errors.Is(err, credential.ErrCluster)
}

// A Dialer opens unencrypted streams to other nodes. A member.Mux implements it.
type Dialer interface {
	// Dial connects to the named node within timeout. It uses addr, unless it knows a newer address of the node.
	Dial(addr, name string, timeout time.Duration) (net.Conn, error)
}

// Credentials prove this node's identity and verify the identity of other nodes. A [credential.Certificate] implements
// it.
type Credentials interface {
	// Client returns the TLS configuration for one connection to the named node.
	Client(peer string, protocols ...string) *tls.Config
	// Server returns the TLS configuration for accepting connections.
	Server(protocols ...string) *tls.Config
	// ReadRefusal reads from the connection c why the other side refuses this node, and returns this reason. A Link
	// calls ReadRefusal if the other side has chosen another protocol than the Link needs.
	ReadRefusal(c io.Reader) error
}

// A Link carries the calls to one other node on one connection. It connects at the first call, and reconnects if the
// connection breaks. A Link is safe for concurrent use.
type Link struct {
	wireconnect.PeerClient
	HTTP *http.Client // for the other services of the node, at URL
	URL  string

	dialer Dialer
	addr   string
	name   string
	creds  Credentials

	ctx    context.Context // ends when the link closes
	cancel context.CancelFunc

	mu   sync.Mutex
	peer credential.Identity // the identity of the other node in the latest handshake
}

// A conn is an open connection of a link. When the link closes, it also closes the connection.
type conn struct {
	net.Conn
	stop func() bool // tells the link that it need not close the connection any more
}

func (c *conn) Close() error {
	c.stop()
	return c.Conn.Close()
}

// NewLink returns a link to the node at addr. The link connects at the first call. If name is empty, any node may
// answer at addr.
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
			SendPingTimeout: 5 * time.Second, // send a ping after this much silence
			PingTimeout:     2 * time.Second,
		},
	}
	conns := &pool{
		closed:  l.ctx.Done(),
		connect: func() (*http.ClientConn, error) { return transport.NewClientConn(l.ctx, "https", addr) },
	}
	l.HTTP = &http.Client{Transport: conns}
	l.URL = "https://" + strings.ReplaceAll(addr, "%", "%25") // escape the zone of a link-local address
	// Do not ask for compressed answers, because the messages are compact.
	l.PeerClient = wireconnect.NewPeerClient(l.HTTP, l.URL,
		connect.WithReadMaxBytes(maxMessage), connect.WithAcceptCompression("gzip", nil, nil))
	return l
}

// dialTLS opens an authenticated connection for an ALPN protocol. The connection closes when the link closes.
func (l *Link) dialTLS(ctx context.Context, protocol string, timeout time.Duration) (net.Conn, error) {
	start := time.Now()
	dialled, err := l.dialer.Dial(l.addr, l.name, max(timeout, MaxRoundTrip))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDial, err)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+time.Since(start)) // the handshake needs another round trip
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

// closeOnWrongPeer returns a configuration that closes the connection if the other side has the cookie, but another name or
// cluster. crypto/tls would send the same alert as for a wrong cookie, and the other side would count a stranger.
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

// Peer returns the identity of the other node in the latest handshake, or an empty one before the first handshake.
func (l *Link) Peer() credential.Identity {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.peer
}

// Addr returns the address of the other node.
func (l *Link) Addr() string { return l.addr }

// RefusesConnections reports whether the other node's address refuses connections, which means that the process has
// ended. A node that does not answer at all may still be alive. The method blocks for at most DialTimeout.
func (l *Link) RefusesConnections() bool {
	c, err := l.dialer.Dial(l.addr, l.name, DialTimeout)
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// Context returns a context that ends when the link closes.
func (l *Link) Context() context.Context { return l.ctx }

// Close closes the link for good. Later calls on it fail.
func (l *Link) Close() { l.cancel() }
