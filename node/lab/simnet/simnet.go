// Package simnet is a network in memory, for tests in virtual time and for nodes in a browser tab. It has packets with
// delay and loss, streams, hosts that die or freeze, and links that are cut. It opens no socket, because the virtual time
// of a testing/synctest bubble stands still while a goroutine waits for a socket.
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

	"parking/node/core/wait"
	"parking/node/member"
)

// maxPackets limits the unread packets of one host. The network drops further packets.
const maxPackets = 4096

// A Network connects hosts. Its methods are safe for concurrent use.
type Network struct {
	// Carrier decides when each packet and each write arrives. If it is nil, they arrive after the delay of the network.
	// Set it before you add a host.
	Carrier Carrier
	// Latency returns what a link adds to the delay of the network. It may be nil. Set it before you add a host.
	Latency func(from, to string) time.Duration

	latency atomic.Int64 // the delay of packets and writes, as a time.Duration

	mu      sync.Mutex
	rand    *rand.Rand
	loss    float64            // the share of packets that get lost
	hosts   map[string]*Host   // by address
	cut     map[[2]string]bool // by the addresses of sender and receiver
	streams map[*stream]struct{}
	dials   map[dialKey]int // the number of dials from one address to another in one second
	changed wait.Signal     // signals each change of a link or a host, such as Cut or Freeze
}

// A Carrier takes data from one address to another.
type Carrier interface {
	// CarryPacket calls deliver when the packet arrives, or never.
	CarryPacket(from, to string, packet []byte, deliver func())
	// OpenStream returns a function for each direction of a new stream. The host at the address from has dialled.
	OpenStream(from, to string) (there, back CarryWrite)
}

// A CarryWrite calls deliver when the data of one write to a stream arrives. A reader gets the writes in their order, so
// a late write also delays all writes after it.
type CarryWrite func(data []byte, deliver func())

// A dialKey identifies all dials from one address to another within the same second.
type dialKey struct {
	link   [2]string
	second int64
}

// New returns a network. Packets and writes arrive after delay. The seed decides which packets get lost.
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

// SetDelay sets how long packets, new streams and writes to streams take from now on.
func (n *Network) SetDelay(d time.Duration) { n.latency.Store(int64(d)) }

// SetLoss makes the network lose the given share of all packets from now on.
func (n *Network) SetLoss(share float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = share
}

// Cut stops everything between two hosts: packets get lost, streams stall, and dials time out.
func (n *Network) Cut(a, b *Host) { n.setCut(a, b, true) }

// Heal undoes Cut. Stalled streams go on.
func (n *Network) Heal(a, b *Host) { n.setCut(a, b, false) }

func (n *Network) setCut(a, b *Host, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[[2]string{a.addr, b.addr}] = cut
	n.cut[[2]string{b.addr, a.addr}] = cut
	n.changed.Send()
}

// blockedUntil returns nil if streams between a host and an address work. If a cut or a frozen host stops them,
// it returns a channel that closes at the next change of the network. The caller must hold n.mu.
func (n *Network) blockedUntil(from *Host, addr string) <-chan struct{} {
	to := n.hosts[addr]
	isCut := n.cut[[2]string{from.addr, addr}]
	isPeerFrozen := to != nil && to.frozen
	if isCut || from.frozen || isPeerFrozen {
		return n.changed.Next()
	}
	return nil
}

// Open returns how many open streams each host has dialled to each other host. The key has the address of the
// dialling host, then the address of the other host.
func (n *Network) Open() map[[2]string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	open := make(map[[2]string]int)
	for s := range n.streams {
		open[[2]string{s.from.addr, s.to.addr}]++
	}
	return open
}

// MostDials returns the highest number of dials per second from each host to each address. The key has the address of
// the dialling host, then the dialled address.
func (n *Network) MostDials() map[[2]string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	most := make(map[[2]string]int)
	for d, count := range n.dials {
		most[d.link] = max(most[d.link], count)
	}
	return most
}

// Dials returns how often the hosts have dialled so far.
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

// A stream is an open connection between two hosts. It buffers written data, as sockets do. With net.Pipe a writer
// would wait for the reader. If the writer held a mutex meanwhile, and another goroutine waited for this mutex, virtual
// time would stop.
type stream struct {
	from, to       *Host // the dialling host and the dialled host
	client, server *conn
	once           sync.Once
}

// newStream opens a stream. The caller must hold the mutex of the network.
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

// close ends both directions: readers get err after everything that was written before.
func (s *stream) close(err error) {
	s.once.Do(func() {
		s.client.in.End(err, time.Now())
		s.server.in.End(err, time.Now())
		s.from.net.mu.Lock()
		defer s.from.net.mu.Unlock()
		delete(s.from.net.streams, s)
	})
}

// A conn is the net.Conn of one of the two hosts of a stream.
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

// Close ends this side at once. The other side reads everything that was written, then EOF.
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
