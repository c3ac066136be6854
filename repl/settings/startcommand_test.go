package settings

import (
	"net/netip"
	"strings"
	"testing"
)

// The command for starting another node on this host must keep the user's bind address, but not reuse this node's ports.
func TestStartCommandAvoidsPortConflicts(t *testing.T) {
	for _, c := range []struct {
		bind, metrics string
		source        string // where --bind and --metrics were set
		want          string
	}{
		{"127.0.0.2:7000", ListenerOff, "flag --x", " --bind 127.0.0.2"},
		{":7000", ListenerOff, "flag --x", ""},
		{":7000", "127.0.0.1:9102", "flag --x", ""},
		{":7000", ListenerOff, "file x", " --bind :0"},
		{"127.0.0.2:7000", "127.0.0.1:9102", "env X", " --bind 127.0.0.2 --metrics off"},
		{"127.0.0.2", "127.0.0.1:0", "file x", " --bind 127.0.0.2"},
	} {
		s := Settings{Bind: c.bind, Metrics: c.metrics, Sources: Sources{"bind": c.source, "metrics": c.source}}
		if err := s.ParseBind(); err != nil {
			t.Fatal(err)
		}
		s.MetricsAddr, _ = netip.ParseAddrPort(c.metrics) // stays zero if metrics are off
		if _, got, _ := strings.Cut(s.StartCommand("gary", "", ""), "--sname gary"); got != c.want {
			t.Errorf("--bind %s --metrics %s (%v): %q, want %q", c.bind, c.metrics, c.source, got, c.want)
		}
	}
}

// The suggested command for joining from another machine must reveal the cookie only if the user passed it as a flag.
func TestInvitation(t *testing.T) {
	at := netip.MustParseAddrPort("192.168.1.5:7946")
	for _, c := range []struct {
		sources Sources
		want    string
	}{
		{Sources{"cookie": "flag --cookie"}, "on another machine: parking --join 192.168.1.5:7946 --cookie 'it is'"},
		{Sources{"cookie": "env PARKING_COOKIE"}, "on another machine, with larry's cookie in place of SECRET: parking --join 192.168.1.5:7946 --cookie SECRET"},
		{Sources{"cookie": "file lot.yaml", "cluster": "flag --cluster"}, "on another machine, with larry's cookie in place of SECRET: parking --join 192.168.1.5:7946 --cookie SECRET --cluster lots"},
		{Sources{"profile": "flag --profile"}, "on another machine, with a copy of ~/.parking.cookie: parking --join 192.168.1.5:7946 --profile lan"},
		{Sources{"cookie-file": "flag --cookie-file"}, "on another machine, with a copy of my.cookie saved as ~/.parking.cookie: parking --join 192.168.1.5:7946"},
	} {
		s := &Settings{Sources: c.sources, Name: "larry", Cookie: "it is", CookieFile: "my.cookie", Cluster: "lots", Profile: "lan"}
		hint, command := s.Invitation(at)
		if got := hint + " " + command; got != c.want {
			t.Errorf("%v:\n%s, want\n%s", c.sources, got, c.want)
		}
	}
}
