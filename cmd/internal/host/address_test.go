package host

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"parking/node/testkit"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// Without --bind, a node must pick a local address that its peers can reach, falling back to loopback.
func TestAddressTowardsPeers(t *testing.T) {
	source := func(to netip.Addr) (netip.Addr, error) { // a fake routing table
		switch {
		case to == netip.MustParseAddr("192.0.2.1"):
			return netip.Addr{}, errors.New("no route")
		case to.Is4():
			return netip.MustParseAddr("10.0.0.2"), nil
		}
		if to.IsLinkLocalUnicast() {
			return netip.MustParseAddr("fe80::2%eth0"), nil
		}
		return netip.MustParseAddr("fd00::2"), nil
	}
	for peers, want := range map[string]string{
		"":                     "127.0.0.1",
		"127.0.0.1 127.0.0.3":  "127.0.0.1",
		"::1":                  "::1",
		"127.0.0.1 ::1":        "127.0.0.1",
		"10.0.0.1":             "10.0.0.2",
		"127.0.0.1 10.0.0.1":   "10.0.0.2",
		"fd00::1 10.0.0.1":     "fd00::2",
		"fe80::1%eth0 fd00::1": "fd00::2",
		"fe80::1%eth0":         "127.0.0.1",
		"192.0.2.1 10.0.0.1":   "10.0.0.2",
		"192.0.2.1":            "127.0.0.1",
		"0.0.0.0":              "127.0.0.1",
		"192.0.2.1 fd00::1 ::": "fd00::2",
	} {
		var addrs []netip.Addr
		for p := range strings.FieldsSeq(peers) {
			addrs = append(addrs, netip.MustParseAddr(p))
		}
		if got := addressReachableFrom(addrs, source).String(); got != want {
			t.Errorf("towards %q: %s, want %s", peers, got, want)
		}
	}
}

func testDirectory(path string, id rundir.ID) *directory {
	return &directory{path: path, ownID: id, notedNodes: make(map[rundir.ID]bool), note: func(string) {}}
}

// Unless it is given an IP address, a node must listen on one that its peers can reach. Its peers include the --join
// nodes, and local nodes with the same cluster and cookie.
func TestListenAddress(t *testing.T) {
	dir := testkit.ShortDir(t)
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, id := range map[string]rundir.ID{
		"[::1]:7001":     {Name: "larry", Cluster: "parking", Fingerprint: "aaaaaaaaaaaaaaaa"},
		"127.0.0.1:7002": {Name: "larry", Cluster: "parking", Fingerprint: "bbbbbbbbbbbbbbbb"},
	} {
		c, err := rundir.ReserveName(dir, id)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Release()
		if err := c.Publish(name, 1); err != nil {
			t.Fatal(err)
		}
	}
	flag := settings.Sources{"bind": "flag --bind"}
	for _, c := range []struct {
		name        string
		s           settings.Settings
		fingerprint string
		want        string
	}{
		{"no peers", settings.Settings{JoinLocal: true}, "cccccccccccccccc", "127.0.0.1"},
		{"a neighbour", settings.Settings{JoinLocal: true}, "bbbbbbbbbbbbbbbb", "127.0.0.1"},
		{"a neighbour by IPv6", settings.Settings{JoinLocal: true}, "aaaaaaaaaaaaaaaa", "::1"},
		{"local peers are ignored", settings.Settings{}, "aaaaaaaaaaaaaaaa", "127.0.0.1"},
		{"--join before neighbours", settings.Settings{JoinLocal: true, Join: []string{"127.0.0.1:1"}}, "aaaaaaaaaaaaaaaa", "127.0.0.1"},
		{"--join ::1", settings.Settings{Join: []string{"[::1]:1"}}, "bbbbbbbbbbbbbbbb", "::1"},
		{"only a port is given", settings.Settings{JoinLocal: true, Bind: ":7001", Sources: flag}, "aaaaaaaaaaaaaaaa", "::1"},
		{"an address is given", settings.Settings{JoinLocal: true, Bind: "127.0.0.5", Sources: flag}, "aaaaaaaaaaaaaaaa", "127.0.0.5"},
		{"an address by IPv6 is given", settings.Settings{JoinLocal: true, Bind: "::1", Sources: flag}, "bbbbbbbbbbbbbbbb", "::1"},
		{"a pod's address", settings.Settings{JoinLocal: true, PodIP: "10.1.2.3"}, "aaaaaaaaaaaaaaaa", "10.1.2.3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.want == "::1" {
				testkit.NeedsAddresses(t, c.want)
			}
			if c.s.Bind == "" {
				c.s.Bind = "127.0.0.1"
			}
			got, err := listenAddress(t.Context(), c.s, testDirectory(dir, rundir.ID{Name: "gary", Cluster: "parking", Fingerprint: c.fingerprint}))
			if err != nil || got.String() != c.want {
				t.Errorf("%s, %v, want %s", got, err, c.want)
			}
		})
	}
}

// silentSeeds stands in for a DNS server that never responds.
type silentSeeds struct{}

func (silentSeeds) Seeds(ctx context.Context) ([]string, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (silentSeeds) String() string { return "lot.test" }

// A starting node's DNS lookups must stop when its context is cancelled.
func TestContextEndsLookUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		s := settings.Settings{Bind: "127.0.0.1", Seeds: silentSeeds{}}
		if got, err := listenAddress(ctx, s, testDirectory(t.TempDir(), rundir.ID{})); err != nil || got.String() != "127.0.0.1" {
			t.Errorf("listenAddress with a cancelled context = %s, %v; want 127.0.0.1, nil", got, err)
		}
	})
}
