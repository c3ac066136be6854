package dns_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/dns"
	"parking/node/dns/dnstest"
)

// If a name server is silent or fails, the resolver must try the next. A "no such name" from the first server is final.
func TestNextServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first []dnstest.Mode
		name  string
		want  string
		err   error
	}{
		{[]dnstest.Mode{dnstest.Silent}, "lot.test", "[127.0.0.2:7946]", nil},
		{[]dnstest.Mode{dnstest.Silent, dnstest.Silent}, "lot.test", "[127.0.0.2:7946]", nil},
		{[]dnstest.Mode{dnstest.Silent}, "_gossip._tcp.lot.test", "[127.0.0.2:7001]", nil},
		{[]dnstest.Mode{dnstest.Silent}, "gone.test", "[]", dns.ErrNoName},
		{[]dnstest.Mode{dnstest.Fail}, "lot.test", "[127.0.0.2:7946]", nil},
		{[]dnstest.Mode{dnstest.Fail, dnstest.Silent}, "lot.test", "[127.0.0.2:7946]", nil},
		{[]dnstest.Mode{dnstest.Garbage}, "lot.test", "[127.0.0.2:7946]", nil},
		{[]dnstest.Mode{dnstest.Nothing}, "lot.test", "[]", dns.ErrNoName},
	} {
		t.Run(fmt.Sprint(c.first, c.name), func(t *testing.T) {
			t.Parallel()
			var servers []string
			for _, mode := range c.first {
				s := dnstest.Start(t)
				s.SetMode(mode)
				servers = append(servers, s.Addr)
			}
			last := dnstest.Start(t)
			last.Set("lot.test. A 127.0.0.2", "_gossip._tcp.lot.test. SRV 0 0 7001 lot.test.")
			r, err := dns.New(c.name, append(servers, last.Addr)...)
			if err != nil {
				t.Fatal(err)
			}
			got, err := r.Seeds(t.Context())
			if fmt.Sprint(got) != c.want || !errors.Is(err, c.err) {
				t.Errorf("%v, %v, want %s, %v", got, err, c.want, c.err)
			}
		})
	}
}

// A quick "no such name" from the second server must not beat a slow answer from the first, which may be the only one
// that knows a private network's names.
func TestSlowFirstServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		private := netip.MustParseAddrPort("10.0.0.1:7946")
		got, err := dns.FirstAnswer(t.Context(), []func(context.Context) ([]netip.AddrPort, error){
			func(context.Context) ([]netip.AddrPort, error) {
				time.Sleep(time.Second)
				return []netip.AddrPort{private}, nil
			},
			func(context.Context) ([]netip.AddrPort, error) { return nil, dns.ErrNoName },
		})
		if err != nil || !slices.Equal(got, []netip.AddrPort{private}) {
			t.Errorf("FirstAnswer = %v, %v; want the slow first server's answer [%v], nil", got, err, private)
		}
	})
}

func TestOtherServers(t *testing.T) {
	for text, want := range map[string]string{
		"":                      "[]",
		"nameserver 10.0.0.1\n": "[]",
		"# nameserver 10.0.0.9\nsearch test\nnameserver 10.0.0.1\nnameserver\t10.0.0.2 # second\noptions ndots:5\n": "[10.0.0.2:53]",
		"nameserver ::1\nnameserver nowhere\nnameserver\nnameserver fe80::1%eth0":                                   "[[fe80::1%eth0]:53]",
		strings.Repeat("nameserver 10.0.0.1\n", 5):                                                                  "[10.0.0.1:53 10.0.0.1:53]",
	} {
		path := filepath.Join(t.TempDir(), "resolv.conf")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(dns.OtherServers(path)); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

// Lookup must resolve localhost, which needs no name server.
func TestLookup(t *testing.T) {
	got, err := dns.Lookup(t.Context(), "localhost")
	if err != nil {
		t.Errorf("Lookup(localhost) returned %v, want no error", err)
	} else if len(got) == 0 || !got[0].IsLoopback() {
		t.Errorf("Lookup(localhost) = %v, want a loopback address first", got)
	}
}
