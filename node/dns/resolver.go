// Package dns discovers seed nodes through DNS, using either a host's A and AAAA records or a service's SRV records.
// Queries are hedged across name servers, so a dead server causes only a short delay.
//
// Nothing is cached and TTLs are ignored, so call [Resolver.Seeds] again to pick up changes. Responses are untrusted:
// the package limits the number of SRV targets and seeds, and skips malformed records. It doesn't check that a node is
// listening at an address, which the caller finds out by dialling it.
//
// DNSSEC and multicast DNS are not supported.
//
// To try discovery by hand on Linux, run dnsmasq and two nodes in separate terminals. The nodes join as soon as the last
// command creates the name:
//
//	mkdir zone
//	dnsmasq --no-daemon --port 5353 --listen-address 127.0.0.1 --bind-interfaces \
//		--no-resolv --no-hosts --local=/test/ --hostsdir=$PWD/zone
//	parking --sname larry --bind 127.0.0.2:7946 --discover dns:lot.test --dns-server 127.0.0.1:5353
//	parking --sname gary --bind 127.0.0.3:7946 --discover dns:lot.test --dns-server 127.0.0.1:5353
//	printf '127.0.0.2 lot.test\n127.0.0.3 lot.test\n' > zone/lot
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

	"parking/node/wait"
)

const (
	defaultPort = 7946 // used when a host name has no port

	// MaxAddrs is the most addresses that [Resolver.Seeds] returns. If a name has more, Seeds returns a random sample.
	MaxAddrs = 256

	maxTargets = 256 // maximum number of SRV targets to resolve
	maxLookups = 8   // maximum number of SRV targets resolved concurrently

	// hedgeDelay is how long to wait for a name server before also querying the next. Go's resolver and libc's would
	// wait five seconds per server.
	hedgeDelay = 500 * time.Millisecond
	// serverTimeout limits a lookup against one server. It can be short because callers soon try again.
	serverTimeout = 3 * time.Second
	// maxServers is the number of name servers used from resolv.conf. It matches libc's limit.
	maxServers = 3
)

// [Resolver.Seeds] and [Lookup] wrap one of these errors when they find no addresses.
var (
	ErrNoName   = errors.New("no such name")
	ErrNoAnswer = errors.New("no answer in time")
	ErrServer   = errors.New("the name server failed")
)

var validHost = regexp.MustCompile(`^([A-Za-z0-9_-]{1,63}\.)*[A-Za-z0-9_-]{1,63}\.?$`)

// A Resolver resolves one host or service name to the addresses of nodes. It is safe for concurrent use.
type Resolver struct {
	name    string // as passed to New
	host    string
	port    uint16   // 0 for a service, whose SRV records supply the ports
	servers []string // HOST:PORT; empty means the system's name servers
}

// New returns a Resolver for a name of the form NAME or NAME:PORT. A name that starts with an underscore, such as
// _gossip._tcp.parking.lot, denotes a service and must not have a port.
//
// The Resolver queries the given servers (HOST:PORT), or the system's if there are none. When a server hasn't responded
// within half a second, it also tries the next. Lookups use the pure Go resolver, which honours the system's search
// list and /etc/hosts.
func New(name string, servers ...string) (*Resolver, error) {
	host, port, hasPort := strings.Cut(name, ":")
	isService := strings.HasPrefix(host, "_")
	switch {
	case len(strings.TrimSuffix(host, ".")) > 253 || !validHost.MatchString(host):
		return nil, fmt.Errorf("%.80q is not a DNS name; expected a name such as parking.lot or parking.lot:%d",
			name, defaultPort)
	case net.ParseIP(host) != nil:
		return nil, fmt.Errorf("%s is an IP address, not a DNS name; pass it to --join instead", host)
	case isService && hasPort:
		return nil, fmt.Errorf("%s gets its ports from SRV records; omit the port", host)
	case isService:
		return &Resolver{name, host, 0, servers}, nil
	case !hasPort:
		return &Resolver{name, host, defaultPort, servers}, nil
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 {
		return nil, fmt.Errorf("the port in %.80q must be a number from 1 to 65535", name)
	}
	return &Resolver{name, host, uint16(n), servers}, nil
}

// String returns the name as it was passed to [New].
func (r *Resolver) String() string { return r.name }

// Seeds resolves the name to at most [MaxAddrs] distinct HOST:PORT addresses, in sorted order. It blocks for no more
// than a few seconds. Partial results count as success, so it returns an error only if it finds no addresses. The error
// is a single line.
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

// Lookup returns a host's distinct addresses, IPv4 first. It starts with the system resolver, which may know additional
// names from sources such as the hosts file or multicast DNS. After half a second without a response, it also tries the
// system's second and then third name server.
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

// A lookupFunc performs a lookup against one server. Its errors wrap ErrNoName, ErrNoAnswer or ErrServer.
type lookupFunc = func(context.Context) ([]netip.AddrPort, error)

// queryServers runs query against each server, hedging as firstAnswer does. If servers is empty, it uses the system's
// name servers. Unless preferGo is set, the first attempt may go through libc's resolver.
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

// dialServer returns a [net.Resolver.Dial] function that redirects queries to server, unless server is empty. It closes
// each connection when ctx is done, because the resolver would otherwise keep waiting for a response.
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

// fallbackServers returns the second and third name servers in the given resolv.conf, as HOST:PORT.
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

// firstAnswer returns the addresses from the first lookup that finds any. It starts each lookup when an earlier one
// fails or after hedgeDelay. "No such name" is final only if it comes from the first server, because the fallbacks may
// not know the names on a private network.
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
	found, err := wait.First(ctx, hedgeDelay, lookups, nil)
	if len(found) > 0 {
		return found, nil
	}
	if err == nil {
		return nil, ErrNoName
	}
	return nil, pickReason(err, ErrNoName, ErrNoAnswer, ErrServer)
}

// pickReason returns the first of reasons that matches err, defaulting to the last.
func pickReason(err error, reasons ...error) error {
	for _, reason := range reasons {
		if errors.Is(err, reason) {
			return reason
		}
	}
	return reasons[len(reasons)-1]
}

// lookupHost resolves name's IPv4 and IPv6 addresses separately, so that a failure for one family doesn't lose the
// other. It may return both addresses and an error.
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

// lookupService resolves the targets of name's SRV records. It may return both addresses and an error.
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

// classifyError maps a non-nil error from package net to ErrNoName, ErrNoAnswer or ErrServer.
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
