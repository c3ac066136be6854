package member

import (
	"bytes"
	"cmp"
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

// ErrPortTaken is wrapped by the error from [Listen] when the requested port is already in use.
var ErrPortTaken = errors.New("member: port in use")

// A netTransport is a Transport over UDP and TCP sockets that share a port number. It replaces memberlist's
// NetTransport, whose 64 KiB allocation per packet would account for most of the program's garbage.
type netTransport struct {
	advertised net.IP
	port       int
	udp        *net.UDPConn
	tcp        *net.TCPListener
	log        *slog.Logger
	packets    chan *Packet
	streams    chan net.Conn
	ctx        context.Context // cancelled by Shutdown
	cancel     context.CancelFunc
	running    sync.WaitGroup
}

// Listen returns a [Transport] bound to the given UDP and TCP port. If port is 0, it picks one that is free for both.
// log may be nil. A Transport serves one node, and can't be reopened after Shutdown.
func Listen(ip net.IP, port int, log *slog.Logger) (Transport, error) {
	bindIP, _ := netip.AddrFromSlice(ip)
	advertised, _, err := AdvertisedAddr(bindIP.Unmap())
	if err != nil {
		return nil, err
	}
	udp, tcp, err := bind(ip, port)
	// The kernel picks a free TCP port, but the same UDP port may be taken.
	for try := 0; err != nil && port == 0 && try < 10; try++ {
		udp, tcp, err = bind(ip, port)
	}
	if errors.Is(err, syscall.EADDRINUSE) && port != 0 {
		return nil, fmt.Errorf("%w: %v", ErrPortTaken, &net.TCPAddr{IP: ip, Port: port})
	}
	if err != nil {
		return nil, err
	}
	t := &netTransport{
		advertised: advertised.AsSlice(),
		port:       tcp.Addr().(*net.TCPAddr).Port,
		udp:        udp,
		tcp:        tcp,
		log:        cmp.Or(log, slog.New(slog.DiscardHandler)),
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
	// Ask for a 2 MiB receive buffer, and settle for less if the kernel refuses.
	for size := 2 << 20; size > 0; size /= 2 {
		if err := udp.SetReadBuffer(size); err == nil {
			break
		}
	}
	return udp, tcp, nil
}

func (t *netTransport) receive() {
	buf := make([]byte, 1<<16) // larger than any UDP packet
	for {
		n, from, err := t.udp.ReadFromUDPAddrPort(buf)
		switch {
		case t.ctx.Err() != nil:
			return
		case err != nil: // for example, a peer refused an earlier packet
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

// FinalAdvertiseAddr ignores its arguments and always returns the address that Listen chose. After Shutdown it also
// returns an error. Every node asks for its address first, so this stops the reuse of a transport even inside a wrapper.
func (t *netTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	if t.ctx.Err() != nil {
		return t.advertised, t.port, fmt.Errorf("%w; a transport serves only one node, so call member.Listen again", net.ErrClosed)
	}
	return t.advertised, t.port, nil
}
