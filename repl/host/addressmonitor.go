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

	"parking/node"
	"parking/node/core/lifecycle"
	"parking/node/core/wait"
	"parking/node/member"
)

const (
	addressPoll    = time.Second      // interval at which a node checks that its host still has the node's address
	noticeDelay    = 10 * time.Second // a node tells its user if its address has been missing for this time
	addressTimeout = 30 * time.Second // a node of parking serve ends if its address has been missing for this time
)

// An addressMonitor notices when the host loses the address that the node has announced to the others, for example
// because a laptop joins another wireless network, or a container moves. A running node cannot announce another
// address. So the other nodes continue to use the lost address, and list the node as failed.
type addressMonitor struct {
	name             string // the node's name
	ip               netip.Addr
	hostAddrs        func() ([]net.Addr, error)
	addrAfterRestart func() netip.Addr                // returns the address that the node would announce after a restart
	currentAddr      func() netip.Addr                // returns an address at which other hosts can reach this host now
	notice           func(format string, args ...any) // shows a line to the user
	life             *lifecycle.Lifecycle             // learns of the loss, so that probes, metrics and status agree
	needsSave        func() bool                      // reports whether a restart of the node could lose vehicles
	IsService        bool                             // the node has no prompt, and a service manager restarts it
	log              *slog.Logger
	isLost           atomic.Bool
	isReported       bool // the user has seen a notice about the lost address
}

// newAddressMonitor returns a monitor of the address that the node announces, and a transport that sends nothing while
// the host lacks this address. The function listenAddress returns the address at which the node would listen after a
// restart.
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
		a, _ := listenAddress() // after an error, a is invalid or the loopback address
		return advertisedAddr(a)
	}
	allAddrs := netip.IPv6Unspecified()
	if m.ip.Is4() {
		allAddrs = netip.IPv4Unspecified()
	}
	m.currentAddr = func() netip.Addr { return advertisedAddr(allAddrs) }
	return monitoredTransport{t, m}, m, nil
}

// run checks the address until ctx ends. A loopback address needs no checks.
//
// run returns an error, which ends the node, if the address of a service has been missing for addressTimeout and a
// restart would give the node another address. It does not end a node with a prompt, because the changes that only this
// node has would get lost.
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

// reportChange logs or shows that the host has lost the address, or has it again. The user of a prompt sees nothing
// about short interruptions, for example when a laptop wakes up.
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

// adviseNewAddress tells the user of a prompt how to start the node again at the new address of this host. It does
// nothing while the host has no new address. It recommends --sname, because without this flag the node would start only
// when it reaches the node in --join, which may be in the former network.
func (m *addressMonitor) adviseNewAddress() {
	other := m.currentAddr()
	if !other.IsValid() || other == m.ip {
		return
	}
	flags := "--sname " + m.name
	if m.addrAfterRestart() != other {
		flags += " --bind " + other.String()
	}
	steps := "type quit, and start this node again as before but with " + flags
	if m.needsSave() {
		steps = "type save lot.json and quit, start this node again as before but with " + flags +
			", and type load lot.json only if it lacks vehicles then: load also brings back those that have left meanwhile"
	}
	m.isReported = true
	m.notice("this computer has lost the address %s, at which the other nodes reach this one, and has %s now; "+
		"go back to the former network, or %s", m.ip, other, steps)
}

// needsSave reports whether a restart could lose vehicles, after this host has lost its address.
func (h *Node) needsSave() bool {
	if h.data != nil || h.Spaces().Taken == 0 {
		return false
	}
	return h.LedgerKind() != node.RaftLedger || !isMajorityElsewhere(h.Status().Group.Voters, h.Members(), h.Address.ip)
}

// isMajorityElsewhere reports whether most voters have another address than lost, and may still run.
func isMajorityElsewhere(voters []string, members []node.Member, lost netip.Addr) bool {
	elsewhere := 0
	for _, m := range members {
		at, _ := netip.ParseAddrPort(m.Addr)
		hasEnded := m.Status == member.Left || m.Reason != ""
		if slices.Contains(voters, m.Name) && at.Addr() != lost && !hasEnded {
			elsewhere++
		}
	}
	return 2*elsewhere > len(voters)
}

// problem returns an error message if the host has lost the address, and "" otherwise.
func (m *addressMonitor) problem() string {
	if !m.isLost.Load() {
		return ""
	}
	return fmt.Sprintf("this host has lost the address %s, at which other nodes reach this one; restart the node", m.ip)
}

// advertisedAddr returns the address that a node would announce if it listened at ip. It returns the zero Addr if other
// hosts can probably not reach that address.
func advertisedAddr(ip netip.Addr) netip.Addr {
	if a, isGuess := member.AdvertisedAddr(ip); !isGuess && !a.IsLoopback() {
		return a
	}
	return netip.Addr{}
}

// A monitoredTransport sends nothing while the host lacks the node's address. So this node and the other nodes list
// each other as failed, as after any other loss of the network.
//
// An ordinary transport would mislead the nodes. If the node listens at all addresses, the system sends from another
// address. The other nodes then receive gossip, but cannot answer, so they list the node as alive and as failed in turn.
type monitoredTransport struct {
	member.Transport
	address *addressMonitor
}

func (t monitoredTransport) WriteToAddress(b []byte, to member.Address) (time.Time, error) {
	if t.address.isLost.Load() {
		return time.Now(), nil // the packet gets lost
	}
	return t.Transport.WriteToAddress(b, to)
}

func (t monitoredTransport) DialAddressTimeout(to member.Address, timeout time.Duration) (net.Conn, error) {
	if t.address.isLost.Load() {
		return nil, os.NewSyscallError("connect from "+t.address.ip.String(), syscall.EADDRNOTAVAIL)
	}
	return t.Transport.DialAddressTimeout(to, timeout)
}
