package settings

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// NetworkPort is the default gossip port for nodes reachable from other machines. It is fixed because DNS gives pods
// only each other's IP addresses, and so that users can open it in a firewall ahead of time.
const NetworkPort = 7946

// Loopback is 127.0.0.1, the default bind address.
var Loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// ParseBind sets s.Addr and s.Port from --bind, which is ADDR[:PORT], INTERFACE[:PORT], or :PORT for loopback.
func (s *Settings) ParseBind() error {
	host, digits, err := net.SplitHostPort(s.Bind)
	if err != nil { // assume the port was omitted
		host = strings.Trim(s.Bind, "[]")
		digits = "0"
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return fmt.Errorf("invalid --bind %.80q: expected ADDR, ADDR:PORT or :PORT, where ADDR is an IP address or interface name", s.Bind)
	}
	s.Addr = Loopback
	s.Port = int(port)
	if host == "" {
		return nil
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		s.Addr = ip
		return errorfIf(IsLinkLocal(ip),
			"--bind %.80s is a link-local address, which other nodes can't reach; use one of this machine's other addresses", s.Bind)
	}
	all, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("--bind %.80q: cannot list network interfaces: %w", s.Bind, err)
	}
	var names []string
	for _, i := range all {
		if i.Name == host {
			addrs, err := i.Addrs()
			if err != nil {
				return fmt.Errorf("--bind %s: %w", host, err)
			}
			s.Addr = firstReachable(addrs)
			return errorfIf(!s.Addr.IsValid(),
				"--bind %s: the interface has no usable address; choose a different interface or an IP address", host)
		}
		names = append(names, i.Name)
	}
	return fmt.Errorf("invalid --bind %.80q: expected an IP address or one of this machine's interfaces (%s)",
		s.Bind, strings.Join(names, ", "))
}

// firstReachable returns the first global unicast or loopback address, preferring IPv4, or the zero Addr if there is none.
func firstReachable(addrs []net.Addr) (first netip.Addr) {
	for _, a := range addrs {
		prefix, err := netip.ParsePrefix(a.String())
		if err != nil {
			continue
		}
		ip := prefix.Addr()
		switch {
		case !ip.IsGlobalUnicast() && !ip.IsLoopback():
			continue
		case ip.Is4():
			return ip
		case !first.IsValid():
			first = ip
		}
	}
	return first
}

// IsLinkLocal reports whether a is an IPv6 link-local unicast address.
func IsLinkLocal(a netip.Addr) bool { return a.Is6() && a.IsLinkLocalUnicast() }

// ParsePodIP applies --pod-ip, if set, on top of [Settings.ParseBind]. It overrides the address and defaults the port to
// [NetworkPort].
func (s *Settings) ParsePodIP() error {
	if s.PodIP == "" {
		return nil
	}
	ip, err := netip.ParseAddr(s.PodIP)
	if err != nil || ip.IsUnspecified() || ip.IsMulticast() {
		return fmt.Errorf("invalid --pod-ip %.80q: expected the pod's IP address, as given by status.podIP", s.PodIP)
	}
	s.Addr = ip.Unmap()
	s.Port = cmp.Or(s.Port, NetworkPort)
	return nil
}

// IsAddressSet reports whether the user chose a listen address, as opposed to just a port.
func (s *Settings) IsAddressSet() bool {
	if s.PodIP != "" {
		return true
	}
	host, _, err := net.SplitHostPort(s.Bind)
	portOnly := err == nil && host == ""
	return s.IsSet("bind") && !portOnly
}
