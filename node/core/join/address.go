package join

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"parking/lot"
	"parking/node/core/peer"
	"parking/node/member"
	"parking/node/wait"
)

// Every member must be reachable from every other at its advertised address. Serf doesn't check this; it just keeps
// declaring an unreachable one failed. Both sides of a handshake therefore check addresses before the join, and
// checkConnections later covers the remaining members.

const (
	checkInterval   = time.Second             // how often checkConnections runs
	checksToConnect = 3                       // rounds before dialling a new member that has never connected
	checksToReceive = 10                      // rounds before warning that no UDP packets have arrived
	dialTimeout     = 1500 * time.Millisecond // long enough for TCP to retransmit a lost SYN, which takes 1s
)

type endpoint struct {
	name       string
	advertised netip.Addr
	observed   netip.Addr // the remote address of a connection to or from the node
}

// A sourceAddrFunc returns the local address that this host would use for a destination. See [member.SourceAddr].
type sourceAddrFunc func(to netip.Addr) (netip.Addr, error)

// isOnThisHost reports whether e is local. It relies on the source and destination addresses being equal when a host
// sends to itself.
func (r sourceAddrFunc) isOnThisHost(e endpoint) bool {
	if e.observed.IsLoopback() || e.observed.IsUnspecified() {
		return true
	}
	from, err := r(e.observed)
	return err == nil && from == e.observed
}

// IsLocal reports whether addr, given as IP:PORT, belongs to this host.
func IsLocal(addr string) bool {
	return ipOf(addr).IsValid() && sourceAddrFunc(member.SourceAddr).isOnThisHost(endpoint{observed: ipOf(addr)})
}

// ipOf returns the IP of an IP:PORT, or the zero Addr if addr is malformed.
func ipOf(addr string) netip.Addr {
	at, _ := netip.ParseAddrPort(addr)
	return at.Addr()
}

// mismatch explains why newcomer and member can't gossip at their advertised addresses, and how to fix it. It returns
// "" unless their IP versions differ, or they are on different hosts and one listens on loopback.
func (r sourceAddrFunc) mismatch(newcomer, member endpoint) string {
	hasLoopback := newcomer.advertised.IsLoopback() || member.advertised.IsLoopback()
	switch {
	case newcomer.advertised.Is4() != member.advertised.Is4():
		return fmt.Sprintf("%s listens on %s and %s on %s, and gossip does not pass between IPv4 and IPv6; start %s with %s",
			newcomer.name, newcomer.advertised, member.name, member.advertised, newcomer.name, r.bindFlag(newcomer, member))
	case !hasLoopback || r.isOnThisHost(newcomer) == r.isOnThisHost(member):
		return ""
	case !newcomer.advertised.IsLoopback():
		newcomer, member = member, newcomer
	}
	return fmt.Sprintf("%s listens on %s, where only its own machine reaches it, and %s is on another one; start %s with %s",
		newcomer.name, newcomer.advertised, member.name, newcomer.name, r.bindFlag(newcomer, member))
}

// bindFlag suggests a --bind flag that would make e reachable from other.
func (r sourceAddrFunc) bindFlag(e, other endpoint) string {
	isUsable := func(a netip.Addr) bool { return a.IsValid() && a.Is4() == other.advertised.Is4() }
	at := e.observed
	if r.isOnThisHost(e) {
		at, _ = r(other.observed)
		if !isUsable(at) && !other.advertised.IsLoopback() {
			at, _ = r(other.advertised) // no suitable route to the observed address, so try the advertised one
		}
	}
	if isUsable(at) {
		return "--bind " + at.String()
	}
	return "--bind and an address that " + other.name + " can reach"
}

// addressMismatch checks other against this node and every live member, and returns the first mismatch, or "".
// isNewcomer is true if other is joining this node and false for the reverse, which affects who is told to restart.
func (j *Joiner) addressMismatch(other endpoint, isNewcomer bool) string {
	endpoints := []endpoint{{j.Self.Node, j.Addr.Addr(), j.Addr.Addr()}}
	for _, m := range j.View.All() {
		if m.Self || m.Status != member.Alive || m.Name == other.name {
			continue
		}
		if a, err := netip.ParseAddrPort(m.Addr); err == nil {
			endpoints = append(endpoints, endpoint{m.Name, a.Addr(), a.Addr()})
		}
	}
	for _, e := range endpoints {
		newcomer, existing := e, other
		if isNewcomer {
			newcomer, existing = other, e
		}
		if why := sourceAddrFunc(member.SourceAddr).mismatch(newcomer, existing); why != "" {
			return why
		}
	}
	return ""
}

// checkAddress validates the address that a Hello caller advertises. from is the remote address of its connection. The
// result is a refusal if the advertised address can never work, or an error if it is unreachable right now.
func (j *Joiner) checkAddress(ctx context.Context, name, advertised, from string) (refusal string, err error) {
	addr, err := netip.ParseAddrPort(advertised)
	if err != nil {
		return "", nil // there is nothing to check, and we never dial such an address
	}
	observed := addr.Addr()
	if a, err := netip.ParseAddrPort(from); err == nil {
		observed = a.Addr().Unmap().WithZone("")
	}
	if name == j.Self.Node { // avoid using one name for both nodes in the message
		name = "the new node"
	}
	if why := j.addressMismatch(endpoint{name, addr.Addr(), observed}, true); why != "" {
		return why, nil
	}
	return "", j.dialBack(ctx, name, advertised)
}

// dialBack verifies that another node accepts connections at its advertised address. The error is user-facing.
func (j *Joiner) dialBack(ctx context.Context, name, advertised string) error {
	timeout := dialTimeout
	if d, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(d)*3/4)
	}
	if err := j.checkDial(name, advertised, timeout); err != nil {
		return fmt.Errorf("%s cannot connect to %s at %s (%w); "+
			"let TCP and UDP through to that port, or start %s with --bind and another address",
			j.Self.Node, name, advertised, peer.Cause(err), name)
	}
	return nil
}

// checkDial opens and closes a connection to addr. It bypasses injected faults, which the user already knows about and
// which may have been aimed at an earlier process with the same name.
func (j *Joiner) checkDial(name, addr string, timeout time.Duration) error {
	c, err := directDialer{j.Network}.Dial(addr, name, timeout)
	if err == nil {
		_ = c.Close()
	}
	return err
}

// A directDialer dials through Config.Network, bypassing injected faults.
type directDialer struct{ member.Transport }

func (d directDialer) Dial(addr, name string, timeout time.Duration) (net.Conn, error) {
	return d.DialAddressTimeout(member.Address{Addr: addr, Name: name}, timeout)
}

// checkConnections warns about new members that this node can't connect to, and about blocked UDP, until ctx is done. A
// handshake tests only one pair of nodes, and Serf's indirect probes hide a broken path between any other pair.
func (j *Joiner) checkConnections(ctx context.Context) {
	checks := make(map[lot.Host]int) // consecutive rounds seen alive
	for wait.For(ctx, checkInterval) {
		last := checks
		checks = make(map[lot.Host]int)
		var unreachable []string
		for _, m := range j.View.All() {
			if m.Self || m.Status != member.Alive {
				continue
			}
			checks[m.Host()] = last[m.Host()] + 1
			if checks[m.Host()] == checksToReceive && j.HasPackets != nil && !j.HasPackets() {
				j.Bus.NoticeOnce("udp", "%s receives no UDP packets, so changes arrive late; let UDP through to %s", j.Self.Node, j.Addr)
			}
			link, ok := j.Links.Link(m.Name)
			hasConnected := ok && link.Host == m.Host() && link.Peer().Name != ""
			if checks[m.Host()] != checksToConnect || hasConnected {
				continue
			}
			err := j.checkDial(m.Name, m.Addr, dialTimeout)
			current, _ := j.View.Find(m.Name)
			isStillAlive := current.Host() == m.Host() && current.Status == member.Alive
			if err != nil && isStillAlive {
				unreachable = append(unreachable, fmt.Sprintf("%s at %s (%v)", m.Name, m.Addr, peer.Cause(err)))
			}
		}
		if len(unreachable) > 0 {
			j.Bus.Notice("%s cannot connect to %s, although both are members; let TCP and UDP through to that port, "+
				"or use a network that lets all computers connect to each other", j.Self.Node, strings.Join(unreachable, ", "))
		}
	}
}
