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
	"parking/node/core/wait"
	"parking/node/member"
)

// All members must reach each other at the addresses that they announce. Serf does not check that, and reports an
// unreachable member as failed again and again. So both nodes of a handshake check their addresses before the newcomer
// joins. Later, each node checks whether it can connect to all other members.

const (
	checkInterval   = time.Second             // between two checks of the members
	checksToConnect = 3                       // if a new member has no connection after so many checks, this node dials it
	checksToReceive = 10                      // a member's probes must have arrived after so many checks
	dialTimeout     = 1500 * time.Millisecond // limits a dial; TCP repeats a lost packet only after 1 s
)

// An endpoint has the addresses of a node.
type endpoint struct {
	name       string
	advertised netip.Addr // the address that the node announces
	observed   netip.Addr // the address that this node has seen on a connection to or from that node
}

// A sourceAddrFunc returns the local address from which this host sends packets to another address, as
// [member.SourceAddr] does.
type sourceAddrFunc func(to netip.Addr) (netip.Addr, error)

// isOnThisHost reports whether a node runs on this host. If it does, this host sends packets to the node from the
// node's own address.
func (r sourceAddrFunc) isOnThisHost(e endpoint) bool {
	if e.observed.IsLoopback() || e.observed.IsUnspecified() {
		return true
	}
	from, err := r(e.observed)
	return err == nil && from == e.observed
}

// IsLocal reports whether IP:PORT is an address of this computer.
func IsLocal(addr string) bool {
	return ipOf(addr).IsValid() && sourceAddrFunc(member.SourceAddr).isOnThisHost(endpoint{observed: ipOf(addr)})
}

// ipOf returns the first part of IP:PORT, or the zero Addr.
func ipOf(addr string) netip.Addr {
	at, _ := netip.ParseAddrPort(addr)
	return at.Addr()
}

// mismatch returns "" if a newcomer and a member can exchange gossip at their addresses. Otherwise it says
// why they cannot, and what the user should do.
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

// bindFlag returns the flag --bind with which the user should start the node e, so that the other node can reach it.
func (r sourceAddrFunc) bindFlag(e, other endpoint) string {
	isUsable := func(a netip.Addr) bool { return a.IsValid() && a.Is4() == other.advertised.Is4() }
	at := e.observed
	if r.isOnThisHost(e) {
		at, _ = r(other.observed)
		if !isUsable(at) && !other.advertised.IsLoopback() {
			at, _ = r(other.advertised) // other.seen has no route or another IP version, so use the announced address
		}
	}
	if isUsable(at) {
		return "--bind " + at.String()
	}
	return "--bind and an address that " + other.name + " can reach"
}

// addressMismatch compares the addresses of another node with those of the live members. If that node and a member
// cannot exchange gossip, addressMismatch says why, and what the user should do. Otherwise it returns "". isNewcomer is
// true if the other node wants to join this one, and false if this node wants to join the other one.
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

// checkAddress checks whether the members could exchange gossip with a caller. It compares the address that the caller
// announces with the address from which it calls. It returns a refusal if the announced address cannot be right, and an
// error if this node cannot connect to that address now.
func (j *Joiner) checkAddress(ctx context.Context, name, advertised, from string) (refusal string, err error) {
	addr, err := netip.ParseAddrPort(advertised)
	if err != nil {
		return "", nil // a node of an old version does not send its address
	}
	observed := addr.Addr()
	if a, err := netip.ParseAddrPort(from); err == nil {
		observed = a.Addr().Unmap().WithZone("")
	}
	if name == j.Self.Node { // otherwise the message would give both nodes the same name
		name = "the new node"
	}
	if why := j.addressMismatch(endpoint{name, addr.Addr(), observed}, true); why != "" {
		return why, nil
	}
	return "", j.dialBack(ctx, name, advertised)
}

// dialBack checks that this node can connect to the announced address of another node. The error tells the user what to
// do.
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

// checkDial returns an error if this node cannot connect to another one. It ignores network faults that the user has
// injected, because the user knows about them, and because such a fault may have been meant for a former process of
// that node.
func (j *Joiner) checkDial(name, addr string, timeout time.Duration) error {
	c, err := directDialer{j.Network}.Dial(addr, name, timeout)
	if err == nil {
		_ = c.Close()
	}
	return err
}

// A directDialer makes Config.Network a peer.Dialer.
type directDialer struct{ member.Transport }

func (d directDialer) Dial(addr, name string, timeout time.Duration) (net.Conn, error) {
	return d.DialAddressTimeout(member.Address{Addr: addr, Name: name}, timeout)
}

// Until ctx ends, checkConnections warns the user of each new member to which this node cannot connect. The handshake
// has checked only the connection between the newcomer and one member. Serf does not notice such a fault either,
// because it also probes a member through other members.
func (j *Joiner) checkConnections(ctx context.Context) {
	checks := make(map[lot.Host]int) // the number of checks in a row in which each member was alive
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
