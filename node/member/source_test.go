package member_test

import (
	"net"
	"net/netip"
	"testing"

	"parking/node/member"
)

// When the destination is one of this host's own addresses, SourceAddr must return that same address. Nodes rely on
// this to recognize others on their host.
func TestSourceOnThisHost(t *testing.T) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		ip, _ := netip.AddrFromSlice(a.(*net.IPNet).IP)
		if ip = ip.Unmap(); ip.IsLinkLocalUnicast() {
			continue // a link-local address needs a zone
		}
		if from, err := member.SourceAddr(ip); err != nil || from != ip {
			t.Errorf("this host sends to its own %s from %s, %v", ip, from, err)
		}
	}
}

// For a remote destination, SourceAddr must either fail or return a valid, different address. 192.0.2.1 is reserved for
// documentation, so it can't belong to this host.
func TestSourceToAnotherHost(t *testing.T) {
	other := netip.MustParseAddr("192.0.2.1")
	if from, err := member.SourceAddr(other); err == nil && (from == other || !from.IsValid() || from.IsUnspecified()) {
		t.Errorf("this host sends to %s from %s", other, from)
	}
}
