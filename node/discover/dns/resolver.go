// Package dns finds nodes by a name in the Domain Name System: by the A and AAAA records of a host, or by the
// SRV records of a service.
//
// The package caches nothing: to follow the changes of a name, call [Resolver.Seeds] again. It does not trust
// name servers. It limits their answers and skips malformed parts of them, and does not check whether a node
// listens at an address. The caller finds out when it connects to the address.
//
// The package supports neither DNSSEC nor multicast DNS, and ignores the records' time to live.
package dns

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	miekg "github.com/miekg/dns"
	"golang.org/x/sync/errgroup"

	"parking/node/core/hedge"
)

const (
	defaultPort = 7946 // the port of the nodes if the user gives only a name

	// MaxAddrs limits the addresses that [Resolver.Seeds] returns. If the name has more, Seeds chooses at random.
	MaxAddrs = 256

	maxTargets = 256 // limits the hosts from the SRV records of one name
	maxLookups = 8   // limits the concurrent look-ups of hosts

	// hedgeDelay is how long a name server may be silent before the resolver also asks the next one. Go's
	// resolver and the C library's wait five seconds for each server.
	hedgeDelay = 500 * time.Millisecond
	// serverTimeout limits a look-up at one server. It is short, because callers look up again soon.
	serverTimeout = 3 * time.Second
	// maxServers limits the name servers that the resolver uses from resolv.conf, as in the C library.
	maxServers = 3
)

// These errors say why a look-up has found no address. The errors of [Resolver.Seeds] and [Lookup] wrap them.
var (
	ErrNoName   = errors.New("no such name")
	ErrNoAnswer = errors.New("no answer in time")
	ErrServer   = errors.New("the name server failed")
)

var validHost = regexp.MustCompile(`^([A-Za-z0-9_-]{1,63}\.)*[A-Za-z0-9_-]{1,63}\.?$`)

// A Resolver looks up the name of a host or a service at which nodes listen. It is safe for concurrent use.
type Resolver struct {
	name    string // as the user has typed it
	host    string
	port    uint16   // 0 for a service, because its SRV records have the ports
	servers []string // as HOST:PORT; if empty, the resolver asks the system's name servers
}

// New returns a resolver for NAME or NAME:PORT. A name that begins with an underscore, such as
// _gossip._tcp.parking.lot, names a service and cannot have a port.
//
// The resolver asks the given name servers, which have the form HOST:PORT. Without them it asks the system's name
// servers. If a server does not answer within half a second, the resolver also asks the next one. Go's own resolver
// does each look-up: it applies the system's search list and reads /etc/hosts.
func New(name string, servers ...string) (*Resolver, error) {
	host, port, hasPort := strings.Cut(name, ":")
	isService := strings.HasPrefix(host, "_")
	switch {
	case len(strings.TrimSuffix(host, ".")) > 253 || !validHost.MatchString(host):
		return nil, fmt.Errorf("%.80q is not a DNS name; give one such as parking.lot or parking.lot:%d",
			name, defaultPort)
	case net.ParseIP(host) != nil:
		return nil, fmt.Errorf("%s is an address, and not a DNS name; give it to --join", host)
	case isService && hasPort:
		return nil, fmt.Errorf("the SRV records of %s contain the ports; leave the port out", host)
	case isService:
		return &Resolver{name, host, 0, servers}, nil
	case !hasPort:
		return &Resolver{name, host, defaultPort, servers}, nil
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 {
		return nil, fmt.Errorf("the port in %.80q is not 1 to 65535", name)
	}
	return &Resolver{name, host, uint16(n), servers}, nil
}

// String returns the name that the resolver looks up.
func (r *Resolver) String() string { return r.name }

// Seeds looks up the name and returns up to MaxAddrs different addresses as HOST:PORT, sorted. It blocks for
// a few seconds at most. It returns an error only if it has found no address. The error has one line.
func (r *Resolver) Seeds(ctx context.Context) ([]string, error) {
	found, err := queryServers(ctx, r.servers, true, func(ctx context.Context, dns *net.Resolver) ([]netip.AddrPort, error) {
		if r.port == 0 {
			return lookupService(ctx, dns, r.host)
		}
		return lookupHost(ctx, dns, r.host, r.port)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.name, err)
	}
	slices.SortStableFunc(found, netip.AddrPort.Compare)
	found = slices.Compact(found)
	if len(found) > MaxAddrs {
		rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
		found = found[:MaxAddrs]
		slices.SortStableFunc(found, netip.AddrPort.Compare)
	}
	addrs := make([]string, len(found))
	for i, a := range found {
		addrs[i] = a.String()
	}
	return addrs, nil
}

// Lookup returns the different addresses of a host, IPv4 first. It first uses the system's own resolver,
// which may know more names, for example from the hosts file or multicast DNS. If there is no answer within
// half a second, it also asks the system's second and third name server.
func Lookup(ctx context.Context, name string) (addrs []netip.Addr, err error) {
	found, err := queryServers(ctx, nil, false, func(ctx context.Context, dns *net.Resolver) ([]netip.AddrPort, error) {
		return lookupHost(ctx, dns, name, 0)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	for _, a := range found {
		if !slices.Contains(addrs, a.Addr()) {
			addrs = append(addrs, a.Addr())
		}
	}
	return addrs, nil
}

// A lookupFunc finds addresses. Its errors wrap ErrNoName, ErrNoAnswer or ErrServer.
type lookupFunc = func(context.Context) ([]netip.AddrPort, error)

// queryServers calls query with a resolver for each server, until one call has found addresses. If servers is
// empty, it asks the system's name servers. If preferGo is false, the first call may use the C library's
// resolver.
func queryServers(
	ctx context.Context, servers []string, preferGo bool, query func(context.Context, *net.Resolver) ([]netip.AddrPort, error),
) ([]netip.AddrPort, error) {
	if len(servers) == 0 {
		servers = append([]string{""}, fallbackServers("/etc/resolv.conf")...)
	}
	var lookups []lookupFunc
	for i, server := range servers {
		lookups = append(lookups, func(ctx context.Context) ([]netip.AddrPort, error) {
			ctx, cancel := context.WithTimeout(ctx, serverTimeout)
			defer cancel()
			return query(ctx, &net.Resolver{PreferGo: preferGo || i > 0, Dial: dialServer(ctx, server)})
		})
	}
	return firstAnswer(ctx, lookups)
}

// dialServer returns a function that connects Go's resolver to server, or to the system's servers if server is empty.
// The function closes the connection at the end of ctx, because the resolver does not stop waiting by itself.
func dialServer(ctx context.Context, server string) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, network, addr string) (net.Conn, error) {
		if server != "" {
			addr = server
		}
		var d net.Dialer
		c, err := d.DialContext(ctx, network, addr)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = c.Close() })
		}
		return c, err
	}
}

// fallbackServers returns the second and the third name server in the resolv.conf at path, as HOST:PORT.
func fallbackServers(path string) (servers []string) {
	config, err := miekg.ClientConfigFromFile(path)
	if err != nil {
		return nil
	}
	for _, s := range config.Servers {
		if a, err := netip.ParseAddr(s); err == nil {
			servers = append(servers, netip.AddrPortFrom(a, 53).String())
		}
	}
	return servers[min(1, len(servers)):min(maxServers, len(servers))]
}

// firstAnswer returns the result of the first look-up that finds addresses. It starts the next look-up after
// hedgeDelay, or when one fails. If the first server answers "no such name", the search ends at once. The same answer
// from a later server does not end the search, because that server may not know the names of a private network.
func firstAnswer(ctx context.Context, lookups []lookupFunc) ([]netip.AddrPort, error) {
	for i, look := range lookups {
		lookups[i] = func(ctx context.Context) ([]netip.AddrPort, error) {
			found, err := look(ctx)
			err = pickReason(err, ErrNoAnswer, ErrServer, ErrNoName)
			isFinalDenial := i == 0 && errors.Is(err, ErrNoName)
			if len(found) > 0 || isFinalDenial {
				return found, nil
			}
			return nil, err
		}
	}
	found, err := hedge.First(ctx, hedgeDelay, lookups, nil)
	if len(found) > 0 {
		return found, nil
	}
	if err == nil {
		return nil, ErrNoName
	}
	return nil, pickReason(err, ErrNoName, ErrNoAnswer, ErrServer)
}

// pickReason returns the first of the reasons that err wraps. If err wraps none, it returns the last reason.
func pickReason(err error, reasons ...error) error {
	for _, reason := range reasons {
		if errors.Is(err, reason) {
			return reason
		}
	}
	return reasons[len(reasons)-1]
}

// lookupHost returns the addresses of a host. It asks for IPv4 and IPv6 addresses separately, so that it can return
// those of one kind if the look-up of the other kind fails.
func lookupHost(ctx context.Context, dns *net.Resolver, name string, port uint16) (found []netip.AddrPort, err error) {
	networks := [...]string{"ip4", "ip6"}
	var addrs [len(networks)][]netip.Addr
	var errs [len(networks)]error
	var group sync.WaitGroup
	for i, network := range networks {
		group.Go(func() {
			addrs[i], errs[i] = dns.LookupNetIP(ctx, network, name)
			errs[i] = classifyError(errs[i])
		})
	}
	group.Wait()
	for _, a := range slices.Concat(addrs[:]...) {
		a = a.Unmap()
		if a.IsValid() && !a.IsUnspecified() && !a.IsMulticast() {
			found = append(found, netip.AddrPortFrom(a, port))
		}
	}
	return found, errors.Join(errs[:]...)
}

// lookupService returns the addresses of the hosts in the SRV records of name.
func lookupService(ctx context.Context, dns *net.Resolver, name string) ([]netip.AddrPort, error) {
	_, records, err := dns.LookupSRV(ctx, "", "", name)
	if err != nil && len(records) == 0 {
		return nil, classifyError(err)
	}
	records = slices.DeleteFunc(records, func(s *net.SRV) bool { return s.Port == 0 || s.Target == "." })
	records = records[:min(len(records), maxTargets)] // LookupSRV has sorted them by priority and weight
	found := make([][]netip.AddrPort, len(records))
	errs := make([]error, len(records))
	var group errgroup.Group
	group.SetLimit(maxLookups)
	for i, s := range records {
		group.Go(func() error {
			found[i], errs[i] = lookupHost(ctx, dns, s.Target, s.Port)
			return nil
		})
	}
	_ = group.Wait()
	return slices.Concat(found...), errors.Join(errs...)
}

// classifyError turns an error of Go's resolver into ErrNoName, ErrNoAnswer or ErrServer. It returns nil for nil.
func classifyError(err error) error {
	var d *net.DNSError
	isDNS := errors.As(err, &d)
	isDNSTimeout := isDNS && d.IsTimeout
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded) || isDNSTimeout:
		return ErrNoAnswer
	case isDNS && d.IsNotFound:
		return ErrNoName
	}
	return ErrServer
}
