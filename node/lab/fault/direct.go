package fault

import (
	"net"
	"time"

	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/member"
)

// Direct opens connections that ignore injected faults, so that a fault cannot block its own removal.
type Direct struct {
	Network     member.Transport
	Credentials peer.Credentials
}

// Dial implements peer.Dialer.
func (d Direct) Dial(addr, name string, timeout time.Duration) (net.Conn, error) {
	return d.Network.DialAddressTimeout(member.Address{Addr: addr, Name: name}, timeout)
}

// Link returns a client that calls a member. The caller must close it.
func (d Direct) Link(to cluster.Member) *peer.Link {
	return peer.NewLink(d, d.Credentials, to.Name, to.Addr)
}
