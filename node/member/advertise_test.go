package member_test

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"parking/node/member"
)

// A node that listens on all interfaces must advertise the address that other machines are most likely to reach. Each
// case lists a machine's addresses in the order the OS reports them.
func TestAdvertisedAddr(t *testing.T) {
	for _, c := range []struct {
		name       string
		interfaces string // NAME=ADDRESS pairs; a leading "-" means no carrier, and a leading "~" a tunnel
		source     string // source address of the default route
		want       string // ends in "?" if ChooseAddr must report that it guessed
	}{
		{"wireless network", "lo=127.0.0.1/8 wlan0=192.168.1.5/24", "192.168.1.5", "192.168.1.5"},
		{"containers", "lo=127.0.0.1/8 docker0=172.17.0.1/16 br-1a2b=172.18.0.1/16 eth0=10.0.0.5/24", "10.0.0.5", "10.0.0.5"},
		{"containers, no router", "lo=127.0.0.1/8 docker0=172.17.0.1/16 virbr0=192.168.122.1/24 wlan0=192.168.1.5/24", "", "192.168.1.5"},
		{"virtual machines on macOS, no router", "lo0=127.0.0.1/8 bridge100=192.168.64.1/24 en0=192.168.1.5/24", "", "192.168.1.5"},
		{"unused bridge, no router", "lo=127.0.0.1/8 -docker0=172.17.0.1/16 wlan0=10.42.0.1/24", "", "10.42.0.1?"},
		{"unused bridge, no network", "lo=127.0.0.1/8 -docker0=172.17.0.1/16", "", "?"},
		{"only containers", "lo=127.0.0.1/8 docker0=172.17.0.1/16", "", "172.17.0.1?"},
		{"inside a container", "lo=127.0.0.1/8 eth0=172.17.0.2/16", "172.17.0.2", "172.17.0.2"},
		{"first address of a real network", "wlan0=10.0.1.7/24 eth0=10.0.0.1/24", "10.0.0.1", "10.0.0.1"},
		{"VPN", "lo=127.0.0.1/8 ~tun0=10.8.0.6/24 docker0=172.17.0.1/16 wlan0=192.168.1.5/24", "10.8.0.6", "192.168.1.5"},
		{"VPN that is not in use", "~wg0=10.8.0.6/24 wlan0=192.168.1.5/24", "", "192.168.1.5"},
		{"mobile modem and containers", "docker0=172.17.0.1/16 ~ppp0=100.64.3.4/32", "100.64.3.4", "100.64.3.4"},
		{"hotspot and VPN", "~utun3=10.8.0.6/24 bridge100=192.168.2.1/24", "", "192.168.2.1?"},
		{"link-local address", "lo=127.0.0.1/8 eth0=169.254.7.7/16", "", "?"},
		{"no network", "lo=127.0.0.1/8", "", "?"},
		{"IPv6", "lo=::1/128 docker0=fd01::1/64 eth0=fe80::5/64 eth0=10.0.0.5/24 eth0=fd00::5/64", "", "fd00::5"},
	} {
		var all []member.InterfaceAddr
		for text := range strings.FieldsSeq(c.interfaces) {
			name, addr, _ := strings.Cut(text, "=")
			flags := net.FlagUp | net.FlagRunning
			switch name[0] {
			case '-':
				flags = net.FlagUp
			case '~':
				flags |= net.FlagPointToPoint
			}
			all = append(all, member.NewInterfaceAddr(netip.MustParsePrefix(addr), flags))
		}
		source, _ := netip.ParseAddr(c.source)
		text, isGuess := strings.CutSuffix(c.want, "?")
		want, _ := netip.ParseAddr(text)
		if got, guess := member.ChooseAddr(all, source, c.name != "IPv6"); got != want || guess != isGuess {
			t.Errorf("%s: %s (guess: %v), want %s", c.name, got, guess, c.want)
		}
	}
}
