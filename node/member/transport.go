package member

import (
	"bufio"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sync/errgroup"
)

// A Transport sends and receives packets and streams. [Listen] returns a Transport for real networks.
type Transport = memberlist.NodeAwareTransport

// These types appear in the methods of Transport.
type (
	Packet  = memberlist.Packet
	Address = memberlist.Address
)

const (
	tlsHandshake = 0x16            // the first byte of a TLS connection, but never of a memberlist stream
	peekTimeout  = 5 * time.Second // how long a new connection may stay silent
	maxPeeks     = 256             // limits the connections whose first byte has not arrived yet
)

// A Mux shares one port between the agent and the TLS connections of other packages. It is a Transport for
// the agent, and a net.Listener for the other packages.
type Mux struct {
	Transport
	gossip, peer chan net.Conn
	addr         net.Addr
	start        func() // starts the goroutine accept at the first call
	running      sync.WaitGroup

	closing      context.Context // ends when Shutdown begins
	beginClosing context.CancelFunc
	closed       context.Context // ends after the Shutdown of the wrapped transport
	setClosed    context.CancelFunc

	packetBytes, gossipBytes, streamBytes atomic.Uint64 // see Traffic
}

// Traffic has the numbers of bytes that a node has sent so far.
type Traffic struct {
	Packets uint64 // bytes in UDP packets
	Gossip  uint64 // bytes on TCP streams of the agent
	Streams uint64 // bytes on TLS connections of other packages
}

// NewMux returns a mux that uses t. It starts no goroutine before the first Accept or StreamCh.
func NewMux(t Transport) (*Mux, error) {
	ip, port, err := t.FinalAdvertiseAddr("", 0)
	if err != nil {
		return nil, err
	}
	m := &Mux{Transport: t, gossip: make(chan net.Conn), peer: make(chan net.Conn), addr: &net.TCPAddr{IP: ip, Port: port}}
	m.start = sync.OnceFunc(func() { m.running.Go(m.accept) })
	m.closing, m.beginClosing = context.WithCancel(context.Background())
	m.closed, m.setClosed = context.WithCancel(context.Background())
	return m, nil
}

// Traffic returns the traffic of all users of the mux.
func (m *Mux) Traffic() Traffic {
	return Traffic{m.packetBytes.Load(), m.gossipBytes.Load(), m.streamBytes.Load()}
}

// WriteToAddress sends a packet from this node's agent to the agent at addr.
func (m *Mux) WriteToAddress(b []byte, addr Address) (time.Time, error) {
	m.packetBytes.Add(uint64(len(b)))
	return m.Transport.WriteToAddress(b, addr)
}

// DialAddressTimeout opens a stream from this node's agent to the agent at addr.
func (m *Mux) DialAddressTimeout(addr Address, timeout time.Duration) (net.Conn, error) {
	return m.dial(addr, timeout, &m.gossipBytes)
}

// Dial opens a stream to the node called name at addr. It serves other packages, and not the agent.
func (m *Mux) Dial(addr, name string, timeout time.Duration) (net.Conn, error) {
	return m.dial(Address{Addr: addr, Name: name}, timeout, &m.streamBytes)
}

func (m *Mux) dial(addr Address, timeout time.Duration, sent *atomic.Uint64) (net.Conn, error) {
	c, err := m.Transport.DialAddressTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	return &muxConn{c, c, sent}, nil
}

// accept receives the connections of the wrapped transport. It ends only after the transport's Shutdown has returned,
// because Shutdown may block until accept has received the last connections.
func (m *Mux) accept() {
	var peeks errgroup.Group
	peeks.SetLimit(maxPeeks)
	defer func() { _ = peeks.Wait() }()
	for {
		select {
		case c := <-m.Transport.StreamCh():
			started := peeks.TryGo(func() error {
				m.route(c)
				return nil
			})
			if !started {
				c.Close()
			}
		case <-m.closed.Done():
			return
		}
	}
}

// route reads the first byte of a connection. It passes TLS connections to Accept, and all others to StreamCh.
func (m *Mux) route(c net.Conn) {
	stop := context.AfterFunc(m.closing, func() { c.Close() })
	defer stop()
	r := bufio.NewReaderSize(c, 16)
	_ = c.SetReadDeadline(time.Now().Add(peekTimeout))
	first, err := r.Peek(1)
	if err != nil {
		c.Close()
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	to := m.gossip
	sent := &m.gossipBytes
	if first[0] == tlsHandshake {
		to = m.peer
		sent = &m.streamBytes
	}
	select {
	case to <- &muxConn{c, r, sent}:
	case <-m.closing.Done():
		c.Close()
	}
}

// StreamCh returns a channel with the streams that other agents have opened to this node's agent.
func (m *Mux) StreamCh() <-chan net.Conn {
	m.start()
	return m.gossip
}

// Accept returns the next TLS connection from another node. The agent does not use these connections.
func (m *Mux) Accept() (net.Conn, error) {
	m.start()
	select {
	case c := <-m.peer:
		return c, nil
	case <-m.closing.Done():
		return nil, net.ErrClosed
	}
}

// Shutdown ends the transport and the mux's goroutines.
func (m *Mux) Shutdown() error {
	m.beginClosing()
	err := m.Transport.Shutdown()
	m.setClosed()
	m.running.Wait()
	return err
}

// Close does nothing: the mux ends with Shutdown.
func (m *Mux) Close() error { return nil }

// Addr returns the address at which other nodes reach this one.
func (m *Mux) Addr() net.Addr { return m.addr }

// A muxConn counts the bytes that this node sends on a connection.
type muxConn struct {
	net.Conn
	r    io.Reader // the connection, or a buffer with bytes that route has read from it
	sent *atomic.Uint64
}

func (c *muxConn) Read(b []byte) (int, error) { return c.r.Read(b) }

func (c *muxConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.sent.Add(uint64(n))
	return n, err
}

// A startupTransport delivers packets and streams only after the first call of open.
//
// memberlist.Create receives packets before it adds the node to its own member list. If another member reports the
// death of the node's former process at this moment, the node lists itself as dead. It never refutes the report, so all
// members list it as failed until its next start.
type startupTransport struct {
	Transport
	opened        chan struct{}
	open          func()
	configure     func()
	packetChCalls atomic.Uint64 // the number of calls of PacketCh
}

// newStartupTransport returns a transport that delivers nothing before open. It calls configure once, after Serf has
// set the delegate of memberlist and before memberlist starts its goroutines. So configure can replace the delegate.
func newStartupTransport(t Transport, configure func()) *startupTransport {
	opened := make(chan struct{})
	return &startupTransport{
		Transport: t,
		opened:    opened,
		open:      sync.OnceFunc(func() { close(opened) }),
		configure: sync.OnceFunc(configure),
	}
}

// FinalAdvertiseAddr returns the address of this node. Its first call runs configure, because memberlist calls this
// method before all others.
func (t *startupTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	t.configure()
	return t.Transport.FinalAdvertiseAddr(ip, port)
}

// PacketCh blocks until open is called. Memberlist calls PacketCh before it receives each packet.
func (t *startupTransport) PacketCh() <-chan *Packet {
	<-t.opened
	t.packetChCalls.Add(1)
	return t.Transport.PacketCh()
}

// StreamCh blocks until open is called.
func (t *startupTransport) StreamCh() <-chan net.Conn {
	<-t.opened
	return t.Transport.StreamCh()
}

// Shutdown calls open, so that no call of PacketCh or StreamCh blocks after a failed start.
func (t *startupTransport) Shutdown() error {
	t.open()
	return t.Transport.Shutdown()
}
