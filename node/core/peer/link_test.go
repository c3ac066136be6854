package peer_test

import (
	"errors"
	"net"
	"testing"
	"time"

	"parking/lot/wire"
	"parking/node/core/credential"
	"parking/node/core/peer"
)

type refusingDialer struct{ dialled string }

func (d *refusingDialer) Dial(addr, _ string, _ time.Duration) (net.Conn, error) {
	d.dialled = addr
	return nil, errors.New("refused")
}

// A link must dial its address unchanged, even an IPv6 address with a zone.
func TestAddressesOfLinks(t *testing.T) {
	for _, addr := range []string{"10.0.0.1:7001", "[fd00::1]:7001", "[fe80::1%eth0]:7001"} {
		d := &refusingDialer{}
		link := peer.NewLink(d, &credential.Certificate{}, "", addr)
		if _, err := link.Digest(t.Context(), &wire.DigestRequest{}); !errors.Is(err, peer.ErrDial) || d.dialled != addr {
			t.Errorf("a call to %s connected to %q: %v", addr, d.dialled, err)
		}
		link.Close()
	}
}
