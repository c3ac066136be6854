package host

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"parking/node/core/lifecycle"
	"parking/node/member"
	"parking/node/wait"
)

const (
	addressPoll    = time.Second      // how often the host's addresses are checked
	noticeDelay    = 10 * time.Second // how long the address must be gone before the prompt says so
	addressTimeout = 30 * time.Second // how long it must be gone before "parking serve" exits
)

// An addressMonitor detects that the host has lost the node's advertised address, as when a laptop switches networks or
// a container moves. A running node can't advertise a new address, so its peers keep dialling the old one and mark it
// failed. See newAddressMonitor and New for how it is wired up.
type addressMonitor struct {
	name             string // the node's name
	ip               netip.Addr
	hostAddrs        func() ([]net.Addr, error)
	addrAfterRestart func() netip.Addr // what the node would advertise if restarted with the same flags
	currentAddr      func() netip.Addr // an address at which other hosts can reach this one
	notice           func(format string, args ...any)
	life             *lifecycle.Lifecycle // records the loss, so that probes, metrics and status agree
	IsService        bool                 // the node has no prompt, and a service manager restarts it
	log              *slog.Logger
	isLost           atomic.Bool
	isReported       bool // the user has been told of the loss
}

// newAddressMonitor returns a monitor for t's advertised address, and t wrapped in a [monitoredTransport].
// listenAddress returns the address that the node would bind after a restart.
func newAddressMonitor(
	name string, t member.Transport, listenAddress func() (netip.Addr, error), log *slog.Logger,
) (member.Transport, *addressMonitor, error) {
	ip, _, err := t.FinalAdvertiseAddr("", 0)
	if err != nil {
		return t, nil, err
	}
	announced, _ := netip.AddrFromSlice(ip)
	m := &addressMonitor{name: name, ip: announced.Unmap(), hostAddrs: net.InterfaceAddrs, log: log}
	m.addrAfterRestart = func() netip.Addr {
		a, _ := listenAddress() // on error, a is invalid or loopback
		return advertisedAddr(a)
	}
	allAddrs := netip.IPv6Unspecified()
	if m.ip.Is4() {
		allAddrs = netip.IPv4Unspecified()
	}
	m.currentAddr = func() netip.Addr { return advertisedAddr(allAddrs) }
	return monitoredTransport{t, m}, m, nil
}

// run polls the host's addresses until ctx is done.
//
// For a service, it returns an error, which stops the node, once the address has been gone for addressTimeout and a
// restart would pick a different one. A node with a prompt keeps running, because it may hold unreplicated changes.
func (m *addressMonitor) run(ctx context.Context) error {
	if m.ip.IsLoopback() {
		return nil
	}
	var lostAt time.Time
	for wait.For(ctx, addressPoll) {
		addrs, err := m.hostAddrs()
		if err != nil {
			m.log.Debug("this host's addresses are not known", "err", err)
			continue
		}
		present := slices.ContainsFunc(addrs, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.Equal(m.ip.AsSlice())
		})
		wasPresent := !m.isLost.Swap(!present)
		if present != wasPresent {
			lostAt = time.Now()
			m.life.Enter(lifecycle.Displaced, m.problem())
			m.reportChange()
		}
		missing := time.Since(lostAt)
		switch {
		case present:
		case !m.IsService && !m.isReported && missing >= noticeDelay:
			m.adviseNewAddress()
		case m.IsService && missing >= addressTimeout:
			if ip := m.addrAfterRestart(); ip.IsValid() && ip != m.ip {
				return fmt.Errorf("this host lost the address %s, at which other nodes reach this one, %v ago; "+
					"restart the node to use %s", m.ip, addressTimeout, ip)
			}
		}
	}
	return nil
}

// reportChange is called when the address disappears or comes back. A service logs both. A prompt stays quiet about
// brief outages, such as when a laptop wakes up.
func (m *addressMonitor) reportChange() {
	switch {
	case m.isLost.Load() && m.IsService:
		m.log.Error(m.problem())
	case m.isLost.Load():
	case m.IsService:
		m.log.Info(fmt.Sprintf("this host has the address %s again", m.ip))
	case m.isReported:
		m.notice("this computer has the address %s again, so the other nodes can reach this one", m.ip)
		m.isReported = false
	}
}

// adviseNewAddress tells the user how to restart the node on the host's new address, if there is one yet. The advice
// includes --sname because an unnamed node would wait for its --join node, which may be on the old network.
func (m *addressMonitor) adviseNewAddress() {
	other := m.currentAddr()
	if !other.IsValid() || other == m.ip {
		return
	}
	flags := "--sname " + m.name
	if m.addrAfterRestart() != other {
		flags += " --bind " + other.String()
	}
	m.isReported = true
	m.notice("this computer has lost the address %s, at which the other nodes reach this one, and has %s now; "+
		"go back to the former network, or type quit, and start this node again as before but with %s", m.ip, other, flags)
}

// problem describes the loss of the address, or returns "" if all is well.
func (m *addressMonitor) problem() string {
	if !m.isLost.Load() {
		return ""
	}
	return fmt.Sprintf("this host has lost the address %s, at which other nodes reach this one; restart the node", m.ip)
}

// advertisedAddr returns the address that a node bound to ip would advertise, or the zero Addr if other hosts are
// unlikely to reach it.
func advertisedAddr(ip netip.Addr) netip.Addr {
	if a, isGuess, _ := member.AdvertisedAddr(ip); !isGuess && !a.IsLoopback() {
		return a
	}
	return netip.Addr{}
}

// A monitoredTransport drops packets and refuses to dial while the node's address is gone, so that the loss looks like
// any other network failure.
//
// Otherwise a node bound to the wildcard address would keep gossiping from a different source address. Its peers would
// hear it but be unable to reply, and its status would flap between alive and failed.
type monitoredTransport struct {
	member.Transport
	address *addressMonitor
}

func (t monitoredTransport) WriteToAddress(b []byte, to member.Address) (time.Time, error) {
	if t.address.isLost.Load() {
		return time.Now(), nil
	}
	return t.Transport.WriteToAddress(b, to)
}

func (t monitoredTransport) DialAddressTimeout(to member.Address, timeout time.Duration) (net.Conn, error) {
	if t.address.isLost.Load() {
		return nil, os.NewSyscallError("connect from "+t.address.ip.String(), syscall.EADDRNOTAVAIL)
	}
	return t.Transport.DialAddressTimeout(to, timeout)
}
