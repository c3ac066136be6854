package host

import (
	"errors"
	"net/netip"
	"testing"
)

// If the default port is in use, ListenUI must find a free one, even if maxPortAttempts ports are taken. If the user
// chose the busy port explicitly, ListenUI must fail.
func TestListenUIFindsFreePort(t *testing.T) {
	first, err := ListenUI(netip.MustParseAddrPort("127.0.0.1:0"), false)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	at := netip.MustParseAddrPort(first.Addr().String())
	if _, err := ListenUI(at, false); !errors.Is(err, errInUse) {
		t.Errorf("at a chosen port that is in use: %v", err)
	}
	for i := range maxPortAttempts {
		l, err := ListenUI(at, true)
		if err != nil {
			t.Fatalf("beside %d other pages: %v", i+1, err)
		}
		defer l.Close()
	}
}
