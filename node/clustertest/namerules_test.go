package clustertest

import (
	"context"
	cryptorand "crypto/rand"
	"fmt"
	"net/netip"

	"parking/lot"
	"parking/node/core/credential"
	"parking/node/core/join"
	"parking/node/core/peer"
	"parking/node/nodetest/machine"
)

// newcomer returns a node that has yet to choose its name, on the computer that owns port (see slotAt).
func (l *lab) newcomer(port int) join.Newcomer {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newcomers++
	host, err := l.Net.Host(machine.IP, port+portStride*(1000+l.newcomers))
	l.must(err)
	l.cutFromVanished(host)
	return join.Newcomer{
		Lookup: func(_ context.Context, ip string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
		Dialer: rawDialer{host},
		Certify: func(h lot.Host) (peer.Credentials, error) {
			id := credential.Identity{Cluster: "parking", Name: h.Node, Incarnation: h.Incarnation}
			return machine.Keys().Certify(id, cryptorand.Reader)
		},
		RuntimeDir: fmt.Sprint(slotAt(host.Addr())),
		IsLocal:    func(addr string) bool { return addr != "" && slotAt(addr) == slotAt(host.Addr()) },
	}
}

// chooseName checks the name that x's next process would pick for itself. The process starts as x.name regardless, as if
// given --sname, because the models identify nodes by name.
func (s *sim) chooseName(x *slot) {
	n := s.newcomer(x.port)
	teacher := s.slots[0]
	for _, o := range s.slots {
		isRemote := o != x && s.computers == classroom
		if o.node == nil || isRemote {
			continue
		}
		if s.disk != "none" {
			n.Stored = append(n.Stored, o.name)
		}
		if !s.isDead(o.node) {
			n.Taken = append(n.Taken, o.name)
			n.Found = append(n.Found, o.node.Host.Addr())
		}
	}
	if s.computers == oneComputer {
		n.RuntimeDir = ""
		n.IsLocal = func(addr string) bool { return addr != "" }
	} else if x != teacher {
		n.Join = addrs(firstPort, 1)
	}
	known := s.knownNames()
	choice, err := n.Choose(s.t.Context())
	name := choice.Name
	s.logf("the computer of %s chooses %q: %v", x.name, name, err)
	if name != x.name {
		s.reserved.Store(name, true)
	}
	_, isGivenAway := s.reserved.Load(x.name) // another computer picked x's name, which is allowed once the cluster forgets it
	switch {
	case err != nil && s.pace != overlapping:
		s.failf("names", "%s gets no name: %v", x.name, err)
	case err != nil || name == x.name:
	case s.computers == oneComputer:
		if want := lot.FreeName(n.Taken); name != want {
			s.failf("names", "a node chooses %s, but the first free name on its computer is %s", name, want)
		}
	case known[name]:
		s.failf("names", "the computer of %s takes %s from another one that the cluster knew", x.name, name)
	case !isGivenAway && (known[x.name] || len(n.Stored) > 0 || x == teacher):
		s.failf("names", "%s returns as %s", x.name, name)
	}
}

// knownNames returns the names that a new node is sure to learn. It collects them from the past and present member
// lists of the nodes that will respond.
func (s *sim) knownNames() map[string]bool {
	known := make(map[string]bool)
	for _, n := range s.running() {
		isTeacher := n == s.slots[0].node
		if isTeacher || (s.pace != overlapping && !n.Host.IsFrozen()) {
			known[n.Name()] = true
			for name := range n.hasListed.Range {
				known[name.(string)] = true
			}
		}
	}
	return known
}
