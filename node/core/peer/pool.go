package peer

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
)

// A pool carries the calls of a Link. It has one connection, unless more calls run at once than HTTP/2 allows on one.
//
// The pool of an http.Transport dials once for each request that finds no connection. A new link gets several calls at
// once, so it would pay for several handshakes, and keep the result of only one.
type pool struct {
	closed  <-chan struct{}                  // closes with the link, which then closes the connections
	connect func() (*http.ClientConn, error) // returns within a few seconds

	mu      sync.Mutex
	conns   []*http.ClientConn
	pending *dial // nil unless connect is running
}

// A dial is one call of pool.connect. All requests that find no connection wait for the same dial.
type dial struct {
	done chan struct{} // closes after conn and err are set
	conn *http.ClientConn
	err  error
}

// RoundTrip implements http.RoundTripper.
func (p *pool) RoundTrip(req *http.Request) (*http.Response, error) {
	c, err := p.get(req.Context())
	if err != nil {
		if req.Body != nil {
			_ = req.Body.Close()
		}
		return nil, err
	}
	return c.RoundTrip(req)
}

// get returns a connection for one request. If ctx ends during a dial, the dial goes on for later requests.
func (p *pool) get(ctx context.Context) (*http.ClientConn, error) {
	select {
	case <-p.closed:
		return nil, fmt.Errorf("%w: %w", ErrDial, net.ErrClosed)
	default:
	}
	for {
		c, d := p.reserveOrDial()
		if c != nil {
			return c, nil
		}
		select {
		case <-d.done:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrDial, context.Cause(ctx))
		}
		if d.err != nil || d.conn.Err() != nil { // if the other node has hung up at once, the request gets that error
			return d.conn, d.err
		}
	}
}

// reserveOrDial returns a connection that has room for a request, or else the dial to wait for.
func (p *pool) reserveOrDial() (*http.ClientConn, *dial) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = slices.DeleteFunc(p.conns, func(c *http.ClientConn) bool { return c.Err() != nil })
	for _, c := range p.conns {
		if c.Reserve() == nil {
			return c, nil
		}
	}
	if p.pending == nil {
		p.pending = &dial{done: make(chan struct{})}
		go p.run(p.pending)
	}
	return nil, p.pending
}

func (p *pool) run(d *dial) {
	defer close(d.done)
	d.conn, d.err = p.connect()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = nil
	if d.err == nil {
		p.conns = append(p.conns, d.conn)
	}
}
