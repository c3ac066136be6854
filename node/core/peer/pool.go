package peer

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
)

// A pool is a Link's connection pool. It opens an additional connection only when the existing ones have reached their
// HTTP/2 stream limit.
//
// The pool in http.Transport dials once for every request that finds no connection. A new Link gets several requests at
// once, so it would pay for several TLS handshakes and keep only one connection.
type pool struct {
	closed  <-chan struct{}                  // closed with the Link, which closes the connections itself
	connect func() (*http.ClientConn, error) // returns within a few seconds

	mu      sync.Mutex
	conns   []*http.ClientConn
	pending *dial // the dial in progress, if any
}

// A dial is one call to pool.connect, shared by all the requests that are waiting for a connection.
type dial struct {
	done chan struct{} // closed once conn and err are set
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

// get returns a connection for one request. Cancelling ctx abandons the wait but not the dial, which later requests can
// still use.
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
		if d.err != nil || d.conn.Err() != nil { // if the peer hung up at once, fail the request instead of redialling
			return d.conn, d.err
		}
	}
}

// reserveOrDial reserves a stream on an existing connection or, failing that, returns a dial to wait for.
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
