package join

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

// If two nodes can't gossip at their advertised addresses, mismatch must say which one needs a different --bind. The
// fake local host has the addresses 10.0.0.1 and fd00::1.
func TestMismatch(t *testing.T) {
	source := func(to netip.Addr) (netip.Addr, error) {
		switch {
		case to.IsLoopback():
			return to, nil
		case to.Is4():
			return netip.MustParseAddr("10.0.0.1"), nil
		case to.IsLinkLocalUnicast():
			return netip.Addr{}, errors.New("no interface is given")
		}
		return netip.MustParseAddr("fd00::1"), nil
	}
	for _, c := range []struct{ newcomer, from, member, start string }{
		{"127.0.0.1", "127.0.0.1", "127.0.0.3", ""},
		{"10.0.0.2", "10.0.0.2", "10.0.0.1", ""},
		{"10.0.0.2", "10.0.0.9", "10.0.0.3", ""}, // the newcomer is behind a router
		{"fd00::2", "fd00::2", "fd00::1", ""},
		{"127.0.0.1", "10.0.0.1", "10.0.0.1", ""}, // all on this host
		{"10.0.0.1", "10.0.0.1", "127.0.0.1", ""},
		{"127.0.0.1", "10.0.0.2", "10.0.0.1", "start newcomer with --bind 10.0.0.2"},
		{"127.0.0.1", "127.0.0.1", "10.0.0.2", "start newcomer with --bind 10.0.0.1"},
		{"10.0.0.2", "10.0.0.2", "127.0.0.1", "start member with --bind 10.0.0.1"},
		{"::1", "fd00::2", "fd00::1", "start newcomer with --bind fd00::2"},
		{"::1", "127.0.0.1", "127.0.0.1", "start newcomer with --bind 127.0.0.1"},
		{"127.0.0.1", "::1", "::1", "start newcomer with --bind ::1"},
		{"10.0.0.2", "fd00::2", "fd00::1", "start newcomer with --bind fd00::2"},
		{"10.0.0.2", "10.0.0.2", "fd00::1", "start newcomer with --bind and an address that member can reach"},
		// A dual-stack member advertises IPv6, but was reached over IPv4.
		{"10.0.0.1", "10.0.0.1", "fd00::2 at 10.0.0.2", "start newcomer with --bind fd00::1"},
		{"127.0.0.1", "127.0.0.1", "fd00::2 at fe80::2", "start newcomer with --bind fd00::1"},
	} {
		announced, at, called := strings.Cut(c.member, " at ")
		if !called {
			at = announced
		}
		a, m := netip.MustParseAddr(c.newcomer), netip.MustParseAddr(announced)
		got := sourceAddrFunc(source).mismatch(endpoint{"newcomer", a, netip.MustParseAddr(c.from)}, endpoint{"member", m, netip.MustParseAddr(at)})
		if _, start, _ := strings.Cut(got, "; "); start != c.start {
			t.Errorf("%s from %s joins %s: %q, want %q", c.newcomer, c.from, c.member, got, c.start)
		}
	}
}
