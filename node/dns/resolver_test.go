package dns_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parking/node/dns"
	"parking/node/dns/dnstest"
	"parking/node/testkit"
)

func TestMain(m *testing.M) {
	testkit.SetParallel(8)
	goleak.VerifyTestMain(m)
}

func resolver(t *testing.T, s *dnstest.Server, name string) *dns.Resolver {
	t.Helper()
	r, err := dns.New(name, s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestNew(t *testing.T) {
	for text, valid := range map[string]bool{
		"parking.lot":               true,
		"parking.lot.:1":            true,
		"parking:65535":             true,
		"_gossip._tcp.parking.lot":  true,
		strings.Repeat("a", 63):     true,
		"":                          false,
		":7946":                     false,
		"a..b":                      false,
		"lot:":                      false,
		"lot:0":                     false,
		"lot:65536":                 false,
		"lot:70x":                   false,
		"lot:1:2":                   false,
		"10.0.0.1":                  false,
		"fd00::1":                   false,
		"a b":                       false,
		"_gossip._tcp.lot:7946":     false,
		strings.Repeat("a", 64):     false,
		strings.Repeat("ab.", 90):   false,
		"parkplätze.test":           false,
		"lot.test\nname: something": false,
	} {
		_, err := dns.New(text)
		switch {
		case valid && err != nil:
			t.Errorf("New(%q) returned %v, want no error", text, err)
		case !valid && err == nil:
			t.Errorf("New(%q) succeeded, want an error", text)
		case err != nil && strings.Contains(err.Error(), "\n"):
			t.Errorf("New(%q) returned %q, want a one-line error", text, err)
		}
	}
}

// Seeds must return sorted, deduplicated addresses. A failure for one IP version or one SRV target must not hide the
// other results.
func TestSeeds(t *testing.T) {
	t.Parallel()
	records := []string{
		"lot.test. A 127.0.0.3", "lot.test. A 127.0.0.2", "lot.test. A 127.0.0.2", "lot.test. AAAA ::1",
		"zero.test. A 0.0.0.0", "zero.test. A 224.0.0.1", "zero.test. A 127.0.0.9",
		"_gossip._tcp.lot.test. SRV 0 0 7001 a.lot.test.", "_gossip._tcp.lot.test. SRV 0 0 7002 b.lot.test.",
		"_gossip._tcp.lot.test. SRV 0 0 7003 gone.lot.test.", "_gossip._tcp.lot.test. SRV 0 0 0 a.lot.test.",
		"a.lot.test. A 127.0.0.4", "b.lot.test. AAAA ::1",
		"_none._tcp.lot.test. SRV 0 0 0 .",
	}
	both := "[127.0.0.2:7946 127.0.0.3:7946 [::1]:7946]"
	for _, c := range []struct {
		name, want string
		mode       dnstest.Mode
		of         string
	}{
		{"lot.test", both, dnstest.Answer, "A"},
		{"LOT.test.", both, dnstest.Answer, "A"},
		{"lot.test:1", "[127.0.0.2:1 127.0.0.3:1 [::1]:1]", dnstest.Answer, "A"},
		{"zero.test", "[127.0.0.9:7946]", dnstest.Answer, "A"},
		{"_gossip._tcp.lot.test", "[127.0.0.4:7001 [::1]:7002]", dnstest.Answer, "A"},
		{"lot.test", "[127.0.0.2:7946 127.0.0.3:7946]", dnstest.Fail, "AAAA"},
		{"lot.test", "[127.0.0.2:7946 127.0.0.3:7946]", dnstest.Silent, "AAAA"},
		{"lot.test", "[[::1]:7946]", dnstest.Nothing, "A"},
		{"lot.test", "[[::1]:7946]", dnstest.Garbage, "A"},
		{"_gossip._tcp.lot.test", "[[::1]:7002]", dnstest.Fail, "A"},
	} {
		t.Run(fmt.Sprint(c.name, c.mode, c.of), func(t *testing.T) {
			t.Parallel() // the case with a silent server takes seconds
			s := dnstest.Start(t)
			s.Set(records...)
			s.SetMode(c.mode, c.of)
			got, err := resolver(t, s, c.name).Seeds(t.Context())
			if fmt.Sprint(got) != c.want || err != nil {
				t.Errorf("%s: %v, %v, want %s", c.name, got, err, c.want)
			}
		})
	}
}

// An error from Seeds must be a single line containing the DNS name and the cause.
func TestSeedsErrors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		mode dnstest.Mode
		want error
	}{
		{"gone.test", dnstest.Answer, dns.ErrNoName},
		{"lot.test", dnstest.Nothing, dns.ErrNoName},
		{"lot.test", dnstest.Fail, dns.ErrServer},
		{"lot.test", dnstest.Silent, dns.ErrNoAnswer},
		{"_gone._tcp.lot.test", dnstest.Answer, dns.ErrNoName},
		{"_none._tcp.lot.test", dnstest.Answer, dns.ErrNoName},
		{"_lost._tcp.lot.test", dnstest.Answer, dns.ErrNoName},
		{"_lost._tcp.lot.test", dnstest.Fail, dns.ErrServer},
	} {
		t.Run(fmt.Sprint(c.name, c.mode), func(t *testing.T) {
			t.Parallel()
			s := dnstest.Start(t)
			s.Set("lot.test. A 127.0.0.2", "_none._tcp.lot.test. SRV 0 0 0 .", "_lost._tcp.lot.test. SRV 0 0 7001 gone.test.")
			s.SetMode(c.mode)
			got, err := resolver(t, s, c.name).Seeds(t.Context())
			if len(got) > 0 || !errors.Is(err, c.want) || !strings.HasPrefix(err.Error(), c.name+": ") || strings.Contains(err.Error(), "\n") {
				t.Errorf("%s: %v, %v, want %v", c.name, got, err, c.want)
			}
		})
	}
}

// A truncated response must be retried over TCP. If there are more than MaxAddrs addresses, Seeds must return a random
// sample.
func TestLargeAnswers(t *testing.T) {
	t.Parallel()
	s := dnstest.Start(t)
	var records []string
	for i := range 100 {
		records = append(records, fmt.Sprintf("lot.test. A 127.0.1.%d", i+1))
	}
	s.Set(records...)
	got, err := resolver(t, s, "lot.test").Seeds(t.Context())
	if len(got) != 100 || err != nil || s.Queries("tcp") == 0 {
		t.Errorf("%d of 100 addresses, %v; %d queries over TCP", len(got), err, s.Queries("tcp"))
	}
	for i := range 1400 {
		records = append(records, fmt.Sprintf("lot.test. A 127.1.%d.%d", i/200, i%200+1))
	}
	s.Set(records...)
	first, err := resolver(t, s, "lot.test").Seeds(t.Context())
	second, again := resolver(t, s, "lot.test").Seeds(t.Context())
	if len(first) != dns.MaxAddrs || len(second) != dns.MaxAddrs || err != nil || again != nil {
		t.Errorf("%d and %d of 1500 addresses, %v, %v", len(first), len(second), err, again)
	}
	if slices.Equal(first, second) {
		t.Error("both answers have the same addresses")
	}
	s.SetMode(dnstest.NoTCP)
	if got, err := resolver(t, s, "lot.test").Seeds(t.Context()); len(got) > 0 || !errors.Is(err, dns.ErrNoAnswer) {
		t.Errorf("without TCP: %v, %v", got, err)
	}
}

// Seeds must fail rather than hang if the only name server refuses connections.
func TestRefusedConnection(t *testing.T) {
	r, _ := dns.New("lot.test", "127.0.0.1:1")
	begin := time.Now()
	if got, err := r.Seeds(t.Context()); len(got) > 0 || err == nil {
		t.Errorf("Seeds with a name server that refuses connections = %v, %v; want no addresses and an error", got, err)
	}
	if took := time.Since(begin); took > 20*time.Second {
		t.Errorf("it took %v", took)
	}
}

// Seeds must cache neither results nor errors.
func TestSeedsFollowChanges(t *testing.T) {
	t.Parallel()
	s := dnstest.Start(t)
	r := resolver(t, s, "_gossip._tcp.lot.test")
	for i, c := range []struct{ ports, hosts, want string }{
		{"1 2", "", "[]"}, {"1 2", "1 2", "[127.0.0.1:7001 127.0.0.2:7002]"}, {"2 3", "1 2 3", "[127.0.0.2:7002 127.0.0.3:7003]"},
		{"", "1 2 3", "[]"}, {"3", "3", "[127.0.0.3:7003]"}, {"3 1", "3 1", "[127.0.0.1:7001 127.0.0.3:7003]"},
	} {
		records := []string{"other.test. A 127.0.0.9"}
		for _, n := range strings.Fields(c.ports) {
			records = append(records, fmt.Sprintf("_gossip._tcp.lot.test. SRV 0 0 700%s h%[1]s.lot.test.", n))
		}
		for _, n := range strings.Fields(c.hosts) {
			records = append(records, fmt.Sprintf("h%s.lot.test. A 127.0.0.%[1]s", n))
		}
		s.Set(records...)
		if got, err := r.Seeds(t.Context()); fmt.Sprint(got) != c.want || (err == nil) != (c.want != "[]") {
			t.Errorf("step %d: %v, %v, want %s", i, got, err, c.want)
		}
	}
}
