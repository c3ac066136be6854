package member

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
)

// These addresses are reserved for documentation and never assigned, so looking one up finds the default route.
var (
	documentationIPv4 = netip.MustParseAddr("198.51.100.1")
	documentationIPv6 = netip.MustParseAddr("2001:db8::1")
)

// AdvertisedAddr returns the address that a node listening on ip should advertise. That is ip itself unless it is a
// wildcard such as 0.0.0.0, in which case AdvertisedAddr picks the local address of the same family that other hosts
// are most likely to reach, falling back to loopback. isGuess reports that the result is probably unreachable from
// other hosts. It fails only if it can't list the interfaces and there is no default route either.
func AdvertisedAddr(ip netip.Addr) (_ netip.Addr, isGuess bool, _ error) {
	if !ip.IsUnspecified() {
		return ip, false, nil
	}
	outside := documentationIPv6
	loopback := netip.IPv6Loopback()
	if ip.Is4() {
		outside = documentationIPv4
		loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	source, _ := SourceAddr(outside) // invalid if there is no default route
	all, err := hostAddrs()
	if err != nil && !source.IsGlobalUnicast() {
		return netip.Addr{}, true, fmt.Errorf("cannot list network interfaces: %w", err)
	}
	if err != nil { // hardened systemd units forbid netlink
		return source, false, nil
	}
	best, isGuess := chooseAddr(all, source, ip.Is4())
	return cmp.Or(best, loopback), isGuess, nil
}

type interfaceAddr struct {
	netip.Prefix
	flags net.Flags
}

func hostAddrs() (all []interfaceAddr, _ error) {
	interfaces, err := net.Interfaces()
	for _, i := range interfaces {
		addrs, addrErr := i.Addrs()
		err = cmp.Or(err, addrErr)
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				all = append(all, interfaceAddr{p, i.Flags})
			}
		}
	}
	return all, err
}

// chooseAddr returns the address that other hosts are most likely to reach, or the zero Addr if none qualifies. source
// is the source address of the default route. In order of preference, it picks:
//
//  1. source, unless it is on a tunnel, which only hosts in the same VPN could reach.
//  2. An address on an ordinary network, such as Wi-Fi without internet access.
//  3. source, even though it is on a tunnel.
//  4. The first address of a subnet. This is usually an unreachable container or VM bridge such as docker0, but could
//     be a laptop acting as a hotspot.
//  5. An address on any other tunnel.
//
// The last two count as guesses.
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
		case a.flags&net.FlagRunning == 0: // such as an unplugged cable or an unused bridge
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

// SourceAddr returns the source address that the kernel would use to reach to, without sending anything. A local
// address is its own source, except that all of 127.0.0.0/8 maps to 127.0.0.1.
func SourceAddr(to netip.Addr) (netip.Addr, error) {
	// Connecting a UDP socket only looks up the route. The port does not matter.
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("no route: %w", err)
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), nil
}
