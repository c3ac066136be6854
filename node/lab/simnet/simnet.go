// Package simnet is an in-memory network for tests in virtual time and for nodes in a browser tab. Real sockets won't do
// in a testing/synctest bubble, whose clock can't advance while a goroutine is blocked on one.
//
// A [Network] connects one [Host] per node, and simulates latency, packet loss, cuts, crashes and frozen processes.
// Packets are delivered by timers, and a stream is a [Pipe] in each direction. Start with host.go.
package simnet

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"parking/node/member"
	"parking/node/wait"
)

// maxPackets is the size of a host's receive buffer. Packets that don't fit are dropped.
const maxPackets = 4096

// A Network connects hosts. Its methods are safe for concurrent use.
type Network struct {
	// Carrier, if non-nil, schedules the delivery of packets and writes in place of the network's delay. Set it before
	// adding hosts.
	Carrier Carrier
	// Latency, if non-nil, returns a link's extra delay. Set it before adding hosts.
	Latency func(from, to string) time.Duration

	latency atomic.Int64 // base one-way delay, as a time.Duration

	mu      sync.Mutex
	rand    *rand.Rand
	loss    float64            // probability of packet loss
	hosts   map[string]*Host   // by address
	cut     map[[2]string]bool // by {from, to} address
	streams map[*stream]struct{}
	dials   map[dialKey]int
	changed wait.Signal // fires on Cut, Heal, Freeze and Shutdown
}

// A Carrier lets the caller decide when each packet and each write arrives.
type Carrier interface {
	// CarryPacket calls deliver when the packet should arrive. To drop the packet, it never calls deliver.
	CarryPacket(from, to string, packet []byte, deliver func())
	// OpenStream returns a CarryWrite for each direction of a new stream; from is the dialler's address. It runs with
	// the network's lock held.
	OpenStream(from, to string) (there, back CarryWrite)
}

// A CarryWrite calls deliver when one write to a stream should arrive. Writes are read in order, so a late one holds up
// those behind it.
type CarryWrite func(data []byte, deliver func())

// A dialKey buckets dials by link and second.
type dialKey struct {
	link   [2]string
	second int64
}

// New returns an empty network with the given one-way delay. seed drives packet loss.
func New(seed uint64, delay time.Duration) *Network {
	n := &Network{
		rand:    rand.New(rand.NewPCG(seed, 1)),
		hosts:   make(map[string]*Host),
		cut:     make(map[[2]string]bool),
		streams: make(map[*stream]struct{}),
		dials:   make(map[dialKey]int),
	}
	n.SetDelay(delay)
	return n
}

func (n *Network) delay(from, to string) time.Duration {
	d := time.Duration(n.latency.Load())
	if n.Latency != nil {
		d += n.Latency(from, to)
	}
	return d
}

// SetDelay sets the delay for subsequent packets, dials and writes.
func (n *Network) SetDelay(d time.Duration) { n.latency.Store(int64(d)) }

// SetLoss sets the probability of packet loss. Streams are unaffected.
func (n *Network) SetLoss(share float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = share
}

// Cut blocks both directions between two hosts: packets are lost, streams stall, and dials time out.
func (n *Network) Cut(a, b *Host) { n.setCut(a, b, true) }

// Heal undoes [Network.Cut]. Stalled streams resume without losing data.
func (n *Network) Heal(a, b *Host) { n.setCut(a, b, false) }

func (n *Network) setCut(a, b *Host, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[[2]string{a.addr, b.addr}] = cut
	n.cut[[2]string{b.addr, a.addr}] = cut
	n.changed.Send()
}

// blockedUntil returns nil unless the link is cut or either host is frozen. In that case, it returns a channel that is
// closed when the network next changes. The caller must hold n.mu.
func (n *Network) blockedUntil(from *Host, addr string) <-chan struct{} {
	to := n.hosts[addr]
	isCut := n.cut[[2]string{from.addr, addr}]
	isPeerFrozen := to != nil && to.frozen
	if isCut || from.frozen || isPeerFrozen {
		return n.changed.Next()
	}
	return nil
}

// Open counts the open streams by {client, server} address.
func (n *Network) Open() map[[2]string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	open := make(map[[2]string]int)
	for s := range n.streams {
		open[[2]string{s.from.addr, s.to.addr}]++
	}
	return open
}

// MostDials returns the peak number of dials per second, by {client, server} address.
func (n *Network) MostDials() map[[2]string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	most := make(map[[2]string]int)
	for d, count := range n.dials {
		most[d.link] = max(most[d.link], count)
	}
	return most
}

// Dials returns the total number of dials, including failed ones.
func (n *Network) Dials() (total int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, count := range n.dials {
		total += count
	}
	return total
}

// Host adds a host with the given IPv4 address and port.
func (n *Network) Host(ip string, port int) (*Host, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	addr := net.JoinHostPort(ip, strconv.Itoa(port))
	if n.hosts[addr] != nil {
		return nil, fmt.Errorf("%w: %s", member.ErrPortTaken, addr)
	}
	h := &Host{
		net:     n,
		addr:    addr,
		ip:      net.ParseIP(ip),
		port:    port,
		packets: make(chan *member.Packet, maxPackets),
		streams: make(chan net.Conn, 64),
	}
	h.ctx, h.die = context.WithCancel(context.Background())
	n.hosts[addr] = h
	return h, nil
}

// A stream is a simulated TCP connection. Unlike net.Pipe, it buffers writes: a writer that blocked while holding a
// contended mutex would stall synctest's clock.
type stream struct {
	from, to       *Host // the client's and the server's host
	client, server *conn
	once           sync.Once
}

// newStream requires the caller to hold Network.mu.
func newStream(from, to *Host) *stream {
	n := from.net
	s := &stream{from: from, to: to}
	blocked := func() <-chan struct{} {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.blockedUntil(from, to.addr)
	}
	up := NewPipe(0, blocked)
	down := NewPipe(0, blocked)
	s.client = &conn{stream: s, in: down, out: up, local: from, remote: to}
	s.server = &conn{stream: s, in: up, out: down, local: to, remote: from}
	if n.Carrier != nil {
		s.client.carry, s.server.carry = n.Carrier.OpenStream(from.addr, to.addr)
	}
	n.streams[s] = struct{}{}
	return s
}

// close shuts down both directions. Readers drain the buffered data and then get err.
func (s *stream) close(err error) {
	s.once.Do(func() {
		s.client.in.End(err, time.Now())
		s.server.in.End(err, time.Now())
		s.from.net.mu.Lock()
		defer s.from.net.mu.Unlock()
		delete(s.from.net.streams, s)
	})
}

// A conn is one end of a stream.
type conn struct {
	stream        *stream
	in, out       *Pipe
	local, remote *Host
	carry         CarryWrite // nil unless the network has a Carrier
}

func (c *conn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (c *conn) Write(b []byte) (int, error) {
	if c.carry == nil {
		delay := c.local.net.delay(c.local.addr, c.remote.addr)
		return c.out.Write(b, time.Now().Add(delay))
	}
	deliver, err := c.out.Hold(b)
	if err != nil {
		return 0, err
	}
	c.carry(b, deliver)
	return len(b), nil
}

// Close fails local reads immediately. The peer drains what was written and then gets EOF.
func (c *conn) Close() error {
	c.in.Close(net.ErrClosed)
	c.stream.close(io.EOF)
	return nil
}

func (c *conn) LocalAddr() net.Addr           { return &net.TCPAddr{IP: c.local.ip, Port: c.local.port} }
func (c *conn) RemoteAddr() net.Addr          { return &net.TCPAddr{IP: c.remote.ip, Port: c.remote.port} }
func (c *conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.SetReadDeadline(t)
	return nil
}

func (c *conn) SetWriteDeadline(time.Time) error { return nil } // writes do not block
