package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/nodetest/machine"
)

// labTest adapts f for t.Run, giving it its own cluster.
func labTest(f func(*testing.T, *lab)) func(*testing.T) {
	return func(t *testing.T) { inLab(t, f) }
}

// hostsFile makes a node resolve host names from a map, preserving the order of each name's addresses.
func hostsFile(names map[string][]string) func(*node.Config) {
	return func(c *node.Config) {
		c.Lookup = func(_ context.Context, host string) (addrs []netip.Addr, err error) {
			for _, a := range names[host] {
				addrs = append(addrs, netip.MustParseAddr(a))
			}
			if len(addrs) == 0 {
				err = fmt.Errorf("%s: %w", host, errors.New("no such name"))
			}
			return addrs, err
		}
	}
}

// silentAt adds hosts that accept connections but never respond.
func (l *lab) silentAt(port int, ips ...string) (hosts []*simnet.Host) {
	for _, ip := range ips {
		h, err := l.Net.Host(ip, port)
		if err != nil {
			l.t.Fatal(err)
		}
		h.Freeze(true)
		hosts = append(hosts, h)
	}
	return hosts
}

// If only one of a host name's addresses responds, a joiner must find it without waiting for the others to time out,
// wherever it is in the list. Later addresses must not be dialled at all, even by Serf.
func TestJoinNameWithSeveralAddresses(t *testing.T) {
	silent := []string{"10.0.0.11", "10.0.0.12", "10.0.0.13", "10.0.0.14", "10.0.0.15"}
	for place := range len(silent) + 1 {
		t.Run(fmt.Sprint(place, " silent before"), labTest(func(t *testing.T, l *lab) {
			larry := l.start("larry", withoutDirectory) // at 10.0.0.1:7001
			for _, h := range l.silentAt(7001, silent...) {
				defer h.Shutdown()
			}
			addrs := slices.Insert(slices.Clone(silent), place, "10.0.0.1")
			d := &dialCounter{counts: func(addr string) bool { return !strings.HasPrefix(addr, "10.0.0.1:") }}
			begin := time.Now()
			gary := l.start("gary", joining("lot.test:7001"), hostsFile(map[string][]string{"lot.test": addrs}), func(c *node.Config) {
				d.Transport = c.Network
				c.Network = d
			})
			if took := time.Since(begin); took > 3*time.Second || gary.countAlive() != 2 {
				t.Errorf("ready after %v, with %d in view", took, gary.countAlive())
			}
			l.settled(3 * time.Second)
			d.mu.Lock()
			defer d.mu.Unlock()
			if len(d.byAddr) != place {
				t.Errorf("%d silent addresses were tried, want %d: %v", len(d.byAddr), place, d.byAddr)
			}
			if n := larry.received(node.NodeFailed); len(n) > 0 {
				t.Errorf("larry announced %v", n)
			}
		}))
	}
}

// A host name may resolve to dead addresses and to nodes with a different cookie. A joiner must still find the one that
// is a cluster member, or else report why it couldn't join.
func TestNameOfMemberAndStrangers(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry", withoutDirectory)
		stranger := l.start("moe", withoutDirectory, func(c *node.Config) {
			h, err := l.Net.Host("10.0.0.2", 7001)
			if err != nil {
				t.Fatal(err)
			}
			c.Network, c.Keys = h, machine.KeysOf("x")
		})
		stranger.dead = true // so that cluster-wide checks such as settled ignore it
		names := hostsFile(map[string][]string{
			"lot.test":     {"10.0.0.9", "2001:db8::1", "10.0.0.2", "10.0.0.1"},
			"strange.test": {"10.0.0.9", "10.0.0.2"},
			"gone.test":    {"10.0.0.9", "10.0.0.8"},
		})
		gary := l.start("gary", joining("lot.test:7001"), names)
		l.settled(3 * time.Second)
		if events := gary.received(node.Notice); len(events) > 0 {
			t.Errorf("gary announced %+v", events)
		}
		for name, want := range map[string]string{
			"strange.test:7001": "the node at strange.test:7001 (10.0.0.2) has another cookie",
			"gone.test:7001":    "cannot reach a node at gone.test:7001 (10.0.0.",
			"none.test:7001":    "cannot reach a node at none.test:7001: no such name",
		} {
			err := l.awaitRefusal(l.launch("harry", joining(name), names, func(c *node.Config) { c.MustJoin = true }))
			if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%s: %v, want %s", name, err, want)
			}
		}
		if n := larry.countAlive(); n != 2 {
			t.Errorf("larry lists %d", n)
		}
	})
}

// If the --join host name also resolves to a node's own address, the node must not mistake itself for a peer.
func TestJoinOwnName(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		names := hostsFile(map[string][]string{"lot.test": {"10.0.0.1", "10.0.0.2"}})
		place := func(ip string) func(*node.Config) {
			return func(c *node.Config) {
				h, err := l.Net.Host(ip, 7946)
				if err != nil {
					t.Fatal(err)
				}
				c.Network = h
			}
		}
		l.start("larry", place("10.0.0.1"), joining("lot.test:7946"), names)
		l.start("gary", place("10.0.0.2"), joining("lot.test:7946"), names)
		l.settled(5 * time.Second)
	})
}

// If the --join host name resolves only to the joiner itself and to a node with a different cookie, the joiner must
// exit rather than bootstrap its own cluster.
func TestJoinOwnNameWithStranger(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		stranger := l.start("moe", withoutDirectory, func(c *node.Config) {
			h, err := l.Net.Host("10.0.0.2", 7946)
			if err != nil {
				t.Fatal(err)
			}
			c.Network, c.Keys = h, machine.KeysOf("x")
		})
		stranger.dead = true // so that cluster-wide checks ignore it
		names := hostsFile(map[string][]string{"lot.test": {"10.0.0.1", "10.0.0.2"}})
		err := l.awaitRefusal(l.launchAt(7946, "gary", joining("lot.test:7946"), names))
		if !strings.Contains(err.Error(), "the node at lot.test:7946 (10.0.0.2) has another cookie") {
			t.Errorf("gary ended with %v", err)
		}
	})
}

// A loadBalancer is a transport that distributes connections to addr over several nodes, round-robin.
type loadBalancer struct {
	member.Transport
	addr  string
	nodes []string
	dials atomic.Int32
}

func (b *loadBalancer) DialAddressTimeout(a member.Address, timeout time.Duration) (net.Conn, error) {
	if a.Addr == b.addr {
		a.Addr = b.nodes[int(b.dials.Add(1)-1)%len(b.nodes)]
	}
	return b.Transport.DialAddressTimeout(a, timeout)
}

// Behind a load balancer, each connection may reach a different node. A joiner must join the one that answered its
// first request.
func TestJoinThroughLoadBalancer(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry", withoutDirectory)
		moe := l.start("moe", withoutDirectory) // a separate cluster
		gary := l.start("gary", joining("10.0.0.99:7001"), func(c *node.Config) {
			c.Network = &loadBalancer{Transport: c.Network, addr: "10.0.0.99:7001", nodes: []string{larry.Addr(), moe.Addr()}}
		})
		if !gary.lists(larry) || gary.lists(moe) || larry.countAlive() != 2 {
			t.Errorf("gary has not joined larry, but announced %+v", gary.received(node.Notice))
		}
	})
}
