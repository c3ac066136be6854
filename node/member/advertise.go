package member

import (
	"fmt"
	"net"
	"net/netip"
)

// These addresses are reserved for documentation, so no host has them. They stand for any host of another network.
var (
	documentationIPv4 = netip.MustParseAddr("198.51.100.1")
	documentationIPv6 = netip.MustParseAddr("2001:db8::1")
)

// AdvertisedAddr returns the address that a node announces to the others if it listens at ip. If ip stands for all
// addresses of this host, as 0.0.0.0 does, AdvertisedAddr chooses the address of the same IP version that other hosts
// can most probably reach, or else the loopback address. isGuess is true if other hosts can probably not reach the
// returned address.
func AdvertisedAddr(ip netip.Addr) (_ netip.Addr, isGuess bool) {
	if !ip.IsUnspecified() {
		return ip, false
	}
	outside := documentationIPv6
	loopback := netip.IPv6Loopback()
	if ip.Is4() {
		outside = documentationIPv4
		loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	source, _ := SourceAddr(outside) // invalid if there is no route to other networks
	if a, isGuess := chooseAddr(hostAddrs(), source, ip.Is4()); a.IsValid() {
		return a, isGuess
	}
	return loopback, true
}

// An interfaceAddr is an address of this host, with its subnet and the flags of its network interface.
type interfaceAddr struct {
	netip.Prefix
	flags net.Flags
}

// hostAddrs returns all addresses of this host.
func hostAddrs() (all []interfaceAddr) {
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, interfaceAddr{p, i.Flags})
			}
		}
	}
	return all
}

// chooseAddr returns the address that other hosts can most probably reach, or the zero Addr if there is none. source is
// the address from which this host sends to other networks. The best address is the first of these:
//
//  1. source, unless it belongs to a tunnel, such as that of a VPN. Only hosts in the same VPN can reach a tunnel.
//  2. an address of a usual network, such as a wireless network without a router to the internet.
//  3. source, although it belongs to a tunnel.
//  4. an address that is the first one of its subnet. Such an address usually belongs to a bridge of containers or
//     virtual machines, such as docker0, which other hosts cannot reach. But a laptop also has such an address if it
//     provides a hotspot.
//  5. an address of another tunnel.
//
// The last two are guesses.
func chooseAddr(all []interfaceAddr, source netip.Addr, isIPv4 bool) (best netip.Addr, isGuess bool) {
	bestRank := 6
	for _, a := range all {
		ip := a.Addr()
		isTunnel := a.flags&net.FlagPointToPoint != 0
		rank := 2
		switch {
		case !ip.IsGlobalUnicast() || ip.Is4() != isIPv4:
			continue
		case ip == source && !isTunnel:
			rank = 1
		case ip == source:
			rank = 3
		case a.flags&net.FlagRunning == 0: // for example, no cable is plugged in, or no container uses the bridge
			continue
		case isTunnel:
			rank = 5
		case ip == a.Masked().Addr().Next():
			rank = 4
		}
		if rank < bestRank {
			best, bestRank = ip, rank
		}
	}
	return best, bestRank > 3
}

// SourceAddr returns the local address from which this host sends to another address. If that address belongs to this
// host, SourceAddr returns it unchanged, with one exception: for all loopback addresses, such as 127.0.0.2, it returns
// 127.0.0.1. SourceAddr asks the kernel and sends nothing.
func SourceAddr(to netip.Addr) (netip.Addr, error) {
	// Connecting a UDP socket only looks up the route. The port does not matter.
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("no route: %w", err)
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), nil
}
