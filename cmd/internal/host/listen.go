package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"parking/node/dns"
	"parking/node/member"
	"parking/repl/settings"
)

// listenForNodes opens the port for cluster traffic. Unless the user chose one, it tries these in order:
//   - the well-known settings.NetworkPort, except on loopback
//   - lastPort, where peers last saw a node with this name
//   - any free port
//
// A guest skips the ports of stopped members.
func listenForNodes(s *settings.Settings, lastPort int, log *slog.Logger) (t member.Transport, err error) {
	ports := []int{s.Port}
	if s.Port == 0 {
		ports = []int{lastPort, 0}
		if !s.Addr.IsLoopback() {
			ports = []int{settings.NetworkPort, lastPort, 0}
		}
		ports = slices.DeleteFunc(ports, func(port int) bool { return port != 0 && slices.Contains(s.StoppedPorts, port) })
	}
	for _, port := range ports {
		if t, err = member.Listen(s.Addr.AsSlice(), port, log); err == nil {
			break
		}
	}
	switch {
	case errors.Is(err, member.ErrPortTaken):
		return nil, fmt.Errorf("%s is already in use; choose another port for --bind, or omit the port to get a free one",
			netip.AddrPortFrom(s.Addr, uint16(s.Port)))
	case err != nil:
		return nil, fmt.Errorf("cannot listen on %s: %w; pass one of this machine's addresses to --bind", s.Addr, err)
	}
	return t, nil
}

// listenAddress returns the configured address, or else one that the node's peers can reach. It reparses --bind on each
// call, because an interface's address can change.
func listenAddress(ctx context.Context, s settings.Settings, local *directory) (netip.Addr, error) {
	if err := cmp.Or(s.ParseBind(), s.ParsePodIP()); err != nil || s.IsAddressSet() {
		return s.Addr, err
	}
	return addressReachableFrom(peerAddrs(ctx, &s, local), member.SourceAddr), nil
}

// peerAddrs returns the IP addresses of the nodes that this node will join. It is best effort: the node repeats these
// lookups when it starts, and reports any errors then.
func peerAddrs(ctx context.Context, s *settings.Settings, local *directory) (addrs []netip.Addr) {
	peers := slices.Clone(s.Join)
	if s.JoinLocal {
		neighbours, _ := local.Neighbours()
		for _, n := range neighbours {
			peers = append(peers, n.Addr)
		}
	}
	if s.Seeds != nil {
		seeds, _ := s.Seeds.Seeds(ctx)
		peers = append(peers, seeds...)
	}
	for _, p := range peers {
		host, _, _ := net.SplitHostPort(p)
		found, _ := dns.Lookup(ctx, host) // accepts IP addresses too
		addrs = append(addrs, found...)
	}
	return addrs
}

// addressReachableFrom returns the source address of the route to the first routable peer, or a loopback address if there
// is no such peer.
func addressReachableFrom(peers []netip.Addr, source func(to netip.Addr) (netip.Addr, error)) netip.Addr {
	for _, p := range peers {
		if p.IsLoopback() || p.IsUnspecified() || settings.IsLinkLocal(p) {
			continue
		}
		if a, err := source(p); err == nil {
			return a
		}
	}
	if len(peers) > 0 && peers[0] == netip.IPv6Loopback() {
		return peers[0]
	}
	return settings.Loopback
}

// errInUse is wrapped by listenAt when the port is taken.
var errInUse = errors.New("already in use")

// listenAt is like listenTCP, but its errors tell the user which flag to change.
func listenAt(flag string, at netip.AddrPort) (net.Listener, error) {
	l, err := listenTCP(at)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("%s is %w; choose another port, or pass --%s off", at, errInUse, flag)
	case err != nil:
		return nil, fmt.Errorf("cannot listen on %s: %w; use one of this machine's addresses, or pass --%s off", at, err, flag)
	}
	return l, nil
}

// listenTCP is like net.Listen, but never takes connections away from another listener. Go sets SO_REUSEADDR so that
// connections in TIME_WAIT don't block a port. On macOS, that also lets 127.0.0.1:P shadow 0.0.0.0:P and [::]:P.
func listenTCP(at netip.AddrPort) (net.Listener, error) {
	if wouldShadow(at, canBind) {
		return nil, syscall.EADDRINUSE
	}
	return net.Listen("tcp", at.String())
}

// wouldShadow reports whether the kernel would let us bind an address at which another listener answers. It only dials
// if the bind depends on SO_REUSEADDR, because some programs exit after one connection, and WSL may not refuse the dial.
func wouldShadow(at netip.AddrPort, canBind func(at netip.AddrPort, reuseAddr int) bool) bool {
	if canBind(at, 0) || !canBind(at, 1) {
		return false
	}
	conn, err := net.DialTimeout("tcp", at.String(), 250*time.Millisecond)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

// canBind tries to bind a socket with this value of SO_REUSEADDR. The socket never listens, so it takes no connections.
func canBind(at netip.AddrPort, reuseAddr int) bool {
	family := syscall.AF_INET6
	address := syscall.Sockaddr(&syscall.SockaddrInet6{Addr: at.Addr().As16(), Port: int(at.Port())})
	if ip := at.Addr().Unmap(); ip.Is4() {
		family = syscall.AF_INET
		address = &syscall.SockaddrInet4{Addr: ip.As4(), Port: int(at.Port())}
	}
	syscall.ForkLock.RLock() // a child process must not inherit the socket
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(family, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, reuseAddr); err != nil {
		return false
	}
	return syscall.Bind(fd, address) == nil
}
