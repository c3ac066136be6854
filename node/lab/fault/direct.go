package fault

import (
	"net"
	"time"

	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/member"
)

// Direct dials connections that bypass injected faults, so that a fault can't block its own removal.
type Direct struct {
	Network     member.Transport
	Credentials peer.Credentials
}

// Dial implements peer.Dialer.
func (d Direct) Dial(addr, name string, timeout time.Duration) (net.Conn, error) {
	return d.Network.DialAddressTimeout(member.Address{Addr: addr, Name: name}, timeout)
}

// Link returns an RPC client for a member. The caller must close it.
func (d Direct) Link(to cluster.Member) *peer.Link {
	return peer.NewLink(d, d.Credentials, to.Name, to.Addr)
}
