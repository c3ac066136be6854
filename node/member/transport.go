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

// A Transport carries an Agent's packets and streams. [Listen] returns one for a real network.
type Transport = memberlist.NodeAwareTransport

// These types appear in the methods of Transport.
type (
	Packet  = memberlist.Packet
	Address = memberlist.Address
)

const (
	tlsHandshake = 0x16            // first byte of a TLS connection; never starts a memberlist stream
	peekTimeout  = 5 * time.Second // how long to wait for a connection's first byte
	maxPeeks     = 256             // limit on connections waiting to be routed
)

// A Mux multiplexes memberlist's streams and the node's TLS connections on one port, telling them apart by their first
// byte. It is both the Agent's [Transport] and a [net.Listener] for the TLS connections.
type Mux struct {
	Transport
	gossip, peer chan net.Conn
	addr         net.Addr
	start        func() // starts accept, once
	running      sync.WaitGroup

	closing      context.Context // done when Shutdown begins
	beginClosing context.CancelFunc
	closed       context.Context // done once the underlying Transport has shut down
	setClosed    context.CancelFunc

	packetBytes, gossipBytes, streamBytes atomic.Uint64 // see Traffic
}

// Traffic counts the bytes that a node has sent.
type Traffic struct {
	Packets uint64 // in UDP packets
	Gossip  uint64 // on memberlist's TCP streams
	Streams uint64 // on TLS connections
}

// NewMux returns a Mux that wraps t. It starts no goroutines until the first call to Accept or StreamCh.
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

// Traffic returns the totals since the Mux was created.
func (m *Mux) Traffic() Traffic {
	return Traffic{m.packetBytes.Load(), m.gossipBytes.Load(), m.streamBytes.Load()}
}

// WriteToAddress sends a memberlist packet, counting it in Traffic.Packets.
func (m *Mux) WriteToAddress(b []byte, addr Address) (time.Time, error) {
	m.packetBytes.Add(uint64(len(b)))
	return m.Transport.WriteToAddress(b, addr)
}

// DialAddressTimeout opens a memberlist stream, whose writes count in Traffic.Gossip.
func (m *Mux) DialAddressTimeout(addr Address, timeout time.Duration) (net.Conn, error) {
	return m.dial(addr, timeout, &m.gossipBytes)
}

// Dial opens a connection to the named node for the caller to run TLS over. Its writes count in Traffic.Streams.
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

// accept routes incoming connections. It has to outlive the underlying Transport's Shutdown, which may block until its
// pending connections have been received.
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

// route peeks at c's first byte and hands c to Accept if it is TLS, or to StreamCh otherwise.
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

// StreamCh returns the channel of incoming memberlist streams.
func (m *Mux) StreamCh() <-chan net.Conn {
	m.start()
	return m.gossip
}

// Accept waits for the next incoming TLS connection. The handshake is left to the caller.
func (m *Mux) Accept() (net.Conn, error) {
	m.start()
	select {
	case c := <-m.peer:
		return c, nil
	case <-m.closing.Done():
		return nil, net.ErrClosed
	}
}

// Shutdown shuts down the underlying Transport and waits for the Mux's goroutines to exit.
func (m *Mux) Shutdown() error {
	m.beginClosing()
	err := m.Transport.Shutdown()
	m.setClosed()
	m.running.Wait()
	return err
}

// Close is a no-op that satisfies [net.Listener]. Use [Mux.Shutdown] to stop the Mux.
func (m *Mux) Close() error { return nil }

// Addr returns the advertised address, which may differ from the bind address.
func (m *Mux) Addr() net.Addr { return m.addr }

// A muxConn counts the bytes written to a connection.
type muxConn struct {
	net.Conn
	r    io.Reader // reads Conn, starting with any bytes that route peeked at
	sent *atomic.Uint64
}

func (c *muxConn) Read(b []byte) (int, error) { return c.r.Read(b) }

func (c *muxConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.sent.Add(uint64(n))
	return n, err
}

// A startupTransport holds back incoming packets and streams until open is called.
//
// It works around a race in memberlist.Create, which starts listening before it adds the local node to the member list.
// If gossip about the death of this node's previous process arrives in between, the node marks itself dead and never
// refutes it. The whole cluster then considers it failed until it restarts.
type startupTransport struct {
	Transport
	opened        chan struct{}
	open          func()
	configure     func()
	packetChCalls atomic.Uint64 // see Agent.HasPackets
}

// newStartupTransport wraps t. configure is called once, after Serf has installed its delegate and before memberlist
// starts any goroutines, so it can safely replace the delegate.
func newStartupTransport(t Transport, configure func()) *startupTransport {
	opened := make(chan struct{})
	return &startupTransport{
		Transport: t,
		opened:    opened,
		open:      sync.OnceFunc(func() { close(opened) }),
		configure: sync.OnceFunc(configure),
	}
}

// FinalAdvertiseAddr is the first method that memberlist calls, which makes it the hook for configure.
func (t *startupTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	t.configure()
	return t.Transport.FinalAdvertiseAddr(ip, port)
}

// PacketCh blocks until open is called. memberlist calls it before receiving each packet.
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

// Shutdown also unblocks PacketCh and StreamCh, in case startup failed before open was called.
func (t *startupTransport) Shutdown() error {
	t.open()
	return t.Transport.Shutdown()
}
