package host

import (
	"errors"
	"net/netip"
	"testing"
)

// By default, a page must find a free port however many are taken. A port that the user chose must not be swapped for
// another.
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
