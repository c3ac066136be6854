package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// ErrPortTaken means that another process uses the port. The error of [Listen] wraps it.
var ErrPortTaken = errors.New("member: port in use")

// A netTransport is a Transport for real networks, with UDP and TCP on one port. It allocates only the memory that a
// packet needs. Memberlist's NetTransport allocates 64 KiB per packet, and so would make most of the garbage in this
// program.
type netTransport struct {
	advertised net.IP // the address at which other nodes reach this one
	port       int
	udp        *net.UDPConn
	tcp        *net.TCPListener
	log        *slog.Logger
	packets    chan *Packet
	streams    chan net.Conn
	ctx        context.Context // ends with Shutdown
	cancel     context.CancelFunc
	running    sync.WaitGroup
}

// Listen listens for packets and streams at ip and port. For port 0 it chooses a free port.
func Listen(ip net.IP, port int, log *slog.Logger) (Transport, error) {
	udp, tcp, err := bind(ip, port)
	// For port 0 the kernel chooses a free TCP port. If the UDP port with that number is in use, try again.
	for try := 0; err != nil && port == 0 && try < 10; try++ {
		udp, tcp, err = bind(ip, port)
	}
	if errors.Is(err, syscall.EADDRINUSE) && port != 0 {
		return nil, fmt.Errorf("%w: %v", ErrPortTaken, &net.TCPAddr{IP: ip, Port: port})
	}
	if err != nil {
		return nil, err
	}
	bindIP, _ := netip.AddrFromSlice(ip)
	advertised, _ := AdvertisedAddr(bindIP.Unmap())
	t := &netTransport{
		advertised: advertised.AsSlice(),
		port:       tcp.Addr().(*net.TCPAddr).Port,
		udp:        udp,
		tcp:        tcp,
		log:        log,
		packets:    make(chan *Packet),
		streams:    make(chan net.Conn),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.running.Go(t.receive)
	t.running.Go(t.accept)
	return t, nil
}

func bind(ip net.IP, port int) (*net.UDPConn, *net.TCPListener, error) {
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip, Port: port})
	if err != nil {
		return nil, nil, err
	}
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: tcp.Addr().(*net.TCPAddr).Port})
	if err != nil {
		_ = tcp.Close()
		return nil, nil, err
	}
	// The kernel should buffer up to 2 MiB of unread packets. If it refuses this size, try smaller ones.
	for size := 2 << 20; size > 0; size /= 2 {
		if err := udp.SetReadBuffer(size); err == nil {
			break
		}
	}
	return udp, tcp, nil
}

// receive passes packets to PacketCh until Shutdown.
func (t *netTransport) receive() {
	buf := make([]byte, 1<<16) // larger than any UDP packet
	for {
		n, from, err := t.udp.ReadFromUDPAddrPort(buf)
		switch {
		case t.ctx.Err() != nil:
			return
		case err != nil: // for example, another host has refused a packet of this node
			t.log.Debug("packet not received", "err", err)
			continue
		case n == 0:
			continue
		}
		p := &Packet{Buf: bytes.Clone(buf[:n]), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}
		select {
		case t.packets <- p:
		case <-t.ctx.Done():
			return
		}
	}
}

// accept passes connections to StreamCh until Shutdown.
func (t *netTransport) accept() {
	for t.ctx.Err() == nil {
		c, err := t.tcp.Accept()
		if err != nil {
			if t.ctx.Err() == nil { // for example, too many open files
				t.log.Warn("connection not accepted", "err", err)
				time.Sleep(50 * time.Millisecond)
			}
			continue
		}
		select {
		case t.streams <- c:
		case <-t.ctx.Done():
			c.Close()
		}
	}
}

// The methods below implement Transport.

func (t *netTransport) PacketCh() <-chan *Packet  { return t.packets }
func (t *netTransport) StreamCh() <-chan net.Conn { return t.streams }

func (t *netTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, err
	}
	_, err = t.udp.WriteToUDPAddrPort(b, to)
	return time.Now(), err
}

func (t *netTransport) WriteToAddress(b []byte, to Address) (time.Time, error) {
	return t.WriteTo(b, to.Addr)
}

func (t *netTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

func (t *netTransport) DialAddressTimeout(to Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(to.Addr, timeout)
}

func (t *netTransport) Shutdown() error {
	if t.ctx.Err() != nil {
		return nil
	}
	t.cancel()
	err := errors.Join(t.udp.Close(), t.tcp.Close())
	t.running.Wait()
	return err
}

// FinalAdvertiseAddr returns the address at which other nodes reach this one. It stays the same for the life of the
// node.
func (t *netTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.advertised, t.port, nil
}
