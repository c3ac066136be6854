package simnet

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"parking/node/member"
	"parking/node/wait"
)

// A Host is one node's [member.Transport] on a [Network].
type Host struct {
	net     *Network
	addr    string
	ip      net.IP
	port    int
	packets chan *member.Packet
	streams chan net.Conn
	ctx     context.Context // cancelled by Shutdown
	die     context.CancelFunc

	// Guarded by net.mu.
	frozen   bool
	heldBack []func() // sends and deliveries deferred while frozen
}

var _ member.Transport = (*Host)(nil)

// Addr returns the host's address as HOST:PORT.
func (h *Host) Addr() string { return h.addr }

// Mux returns a [member.Mux] on the host, for testing a component without a whole node. The Mux and the host shut down
// when ctx is done.
func (h *Host) Mux(ctx context.Context) *member.Mux {
	m, _ := member.NewMux(h) // fails only for a transport without an address
	context.AfterFunc(ctx, func() { _ = m.Shutdown() })
	return m
}

// The exported methods below, except Freeze and IsFrozen, implement member.Transport.

func (h *Host) FinalAdvertiseAddr(string, int) (net.IP, int, error) { return h.ip, h.port, nil }
func (h *Host) PacketCh() <-chan *member.Packet                     { return h.packets }
func (h *Host) StreamCh() <-chan net.Conn                           { return h.streams }

// Freeze simulates SIGSTOP or SIGCONT. While the host is frozen, its traffic is queued in both directions (except packets
// it sends through a [Carrier]) and dials hang. The node's goroutines and timers keep running.
func (h *Host) Freeze(frozen bool) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.ctx.Err() != nil || frozen == h.frozen {
		return
	}
	h.frozen = frozen
	h.net.changed.Send()
	if !frozen {
		for _, deliver := range h.heldBack {
			deliver()
		}
		h.heldBack = nil
	}
}

// IsFrozen reports whether the host is frozen.
func (h *Host) IsFrozen() bool {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return h.frozen
}

// deliver calls f, or queues it while the host is frozen. A full queue drops f. The caller must hold h.net.mu.
func (h *Host) deliver(f func()) {
	switch {
	case !h.frozen:
		f()
	case len(h.heldBack) < 2*maxPackets: // maxPackets in each direction
		h.heldBack = append(h.heldBack, f)
	}
}

func (h *Host) WriteTo(b []byte, addr string) (time.Time, error) {
	return h.WriteToAddress(b, member.Address{Addr: addr})
}

// WriteToAddress sends a packet. It never blocks.
func (h *Host) WriteToAddress(b []byte, a member.Address) (time.Time, error) {
	n := h.net
	link := [2]string{h.addr, a.Addr}
	packet := &member.Packet{Buf: append([]byte(nil), b...), From: &net.UDPAddr{IP: h.ip, Port: h.port}}
	arrive := func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		to := n.hosts[a.Addr]
		if to == nil || n.cut[link] {
			return
		}
		to.deliver(func() {
			packet.Timestamp = time.Now()
			wait.TrySend(to.packets, packet)
		})
	}
	n.mu.Lock()
	isSent := h.ctx.Err() == nil && !n.cut[link] && n.rand.Float64() >= n.loss
	if isSent && n.Carrier == nil {
		h.deliver(func() { time.AfterFunc(n.delay(h.addr, a.Addr), arrive) })
	}
	n.mu.Unlock()
	if isSent && n.Carrier != nil {
		n.Carrier.CarryPacket(h.addr, a.Addr, packet.Buf, arrive)
	}
	return time.Now(), nil
}

func (h *Host) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return h.DialAddressTimeout(member.Address{Addr: addr}, timeout)
}

// DialAddressTimeout opens a stream. A dead host refuses the connection, while a cut or a frozen host makes it hang.
func (h *Host) DialAddressTimeout(a member.Address, timeout time.Duration) (net.Conn, error) {
	s, err := h.dial(a.Addr, timeout)
	if err == nil {
		select {
		case s.to.streams <- s.server:
			return s.client, nil
		default:
			s.close(net.ErrClosed)
			err = errors.New("backlog full")
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

func (h *Host) dial(addr string, timeout time.Duration) (*stream, error) {
	n := h.net
	ctx, cancel := context.WithTimeout(h.ctx, timeout)
	defer cancel()
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.ctx.Err() == nil { // don't count dials by a crashed node's lingering goroutines
		key := dialKey{link: [2]string{h.addr, addr}, second: time.Now().Unix()}
		n.dials[key]++
	}
	for {
		changed := n.blockedUntil(h, addr)
		if changed == nil || h.ctx.Err() != nil {
			break
		}
		n.mu.Unlock()
		wait.Until(ctx, changed)
		n.mu.Lock()
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return nil, os.ErrDeadlineExceeded
		}
	}
	n.mu.Unlock()
	time.Sleep(n.delay(h.addr, addr))
	n.mu.Lock()
	to := n.hosts[addr]
	switch {
	case h.ctx.Err() != nil:
		return nil, net.ErrClosed
	case to == nil:
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	return newStream(h, to), nil
}

// Shutdown removes the host as if its process had died: its streams are reset, and dials to it are refused.
func (h *Host) Shutdown() error {
	n := h.net
	n.mu.Lock()
	if h.ctx.Err() != nil {
		n.mu.Unlock()
		return nil
	}
	h.die()
	delete(n.hosts, h.addr)
	h.heldBack = nil // queued packets die with the process
	h.frozen = false
	n.changed.Send()
	var broken []*stream
	for s := range n.streams {
		if s.from == h || s.to == h {
			broken = append(broken, s)
		}
	}
	n.mu.Unlock()
	for _, s := range broken {
		s.close(syscall.ECONNRESET)
	}
	for {
		select {
		case c := <-h.streams:
			c.Close()
		default:
			return nil
		}
	}
}
