package settings

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// NetworkPort is the usual gossip port of nodes that other hosts can reach. Nodes in pods must all use one port,
// because DNS returns only their IP addresses. On other hosts, users can open this port in the firewall before they
// start a node.
const NetworkPort = 7946

// Loopback is the address at which only this host can reach a node.
var Loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// ParseBind parses --bind. The value is ADDR, ADDR:PORT, INTERFACE, INTERFACE:PORT, or :PORT for the loopback address.
func (s *Settings) ParseBind() error {
	host, digits, err := net.SplitHostPort(s.Bind)
	if err != nil { // there is no port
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

// firstReachable returns the first address that other nodes can reach. It prefers IPv4 addresses.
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

// IsLinkLocal reports whether an IPv6 address is valid on one network interface only.
func IsLinkLocal(a netip.Addr) bool { return a.Is6() && a.IsLinkLocalUnicast() }

// ParsePodIP parses --pod-ip, which overrides the IP address of --bind, but not the port.
func (s *Settings) ParsePodIP() error {
	if s.PodIP == "" {
		return nil
	}
	ip, err := netip.ParseAddr(s.PodIP)
	if err != nil || ip.IsUnspecified() || ip.IsMulticast() {
		return fmt.Errorf("invalid --pod-ip %.80q: expected the pod's IP address, as given by status.podIP", s.PodIP)
	}
	s.Addr = ip.Unmap()
	if s.Port == 0 {
		s.Port = NetworkPort
	}
	return nil
}

// IsAddressSet reports whether the user has set the address to listen on. A port alone is not an address.
func (s *Settings) IsAddressSet() bool {
	if s.PodIP != "" {
		return true
	}
	host, _, err := net.SplitHostPort(s.Bind)
	portOnly := err == nil && host == ""
	return s.IsSet("bind") && !portOnly
}
