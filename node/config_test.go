package node_test

import (
	"errors"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/cookie"
	"parking/node/core"
	"parking/node/disk"
	"parking/node/member"
	"parking/node/nodetest/machine"
)

// A stubTransport records whether it has been shut down. It supports only what New needs.
type stubTransport struct {
	member.Transport
	closed bool
}

func (*stubTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(127, 0, 0, 1), 7000, nil
}

func (t *stubTransport) Shutdown() error {
	t.closed = true
	return nil
}

// shortConfig sets only the fields that DefaultConfig leaves to the caller.
func shortConfig() node.Config {
	cfg := node.DefaultConfig()
	cfg.Name = "larry"
	cfg.Keys = machine.Keys()
	cfg.Network = new(stubTransport)
	return cfg
}

func shortCoreConfig() core.Config {
	cfg := core.DefaultConfig()
	cfg.Name = "larry"
	cfg.Keys = machine.Keys()
	cfg.Network = new(stubTransport)
	return cfg
}

// wantFields fails the test unless err is a single line naming exactly the fields in want, which must be sorted.
func wantFields(t *testing.T, err error, want string) {
	t.Helper()
	var got []string
	if err != nil {
		for _, m := range regexp.MustCompile(`\bConfig\.(\w+)`).FindAllStringSubmatch(err.Error(), -1) {
			got = append(got, m[1])
		}
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want {
		t.Fatalf("New returned %v, want an error that names the fields %q", err, want)
	}
	if err != nil && strings.Contains(err.Error(), "\n") {
		t.Errorf("New returned %q, want one line", err)
	}
}

func TestNewNamesInvalidFields(t *testing.T) {
	for _, c := range []struct {
		want   string
		change func(*node.Config)
	}{
		{"Name", func(c *node.Config) { c.Name = "Larry" }},
		{"Cluster", func(c *node.Config) { c.Cluster = "a b" }},
		{"Keys", func(c *node.Config) { c.Keys = nil }},
		{"Keys", func(c *node.Config) { c.Keys = new(cookie.Keys) }},
		{"Network", func(c *node.Config) { c.Network = nil }},
		{"Gates", func(c *node.Config) { c.Gates.Value = -1 }},
		{"Spaces", func(c *node.Config) { c.Spaces.Value = 0 }},
		{"Ledger", func(c *node.Config) { c.Ledger = "paxos" }},
		{"Push", func(c *node.Config) { c.Push = "mail" }},
		{"Profile", func(c *node.Config) { c.Profile = "wan" }},
		{"Ack", func(c *node.Config) { c.Ack = node.MaxAck + 1 }},
		{"Gossip", func(c *node.Config) { c.Gossip = -time.Second }},
		{"Pull", func(c *node.Config) { c.Pull = -time.Second }},
		{"Die", func(c *node.Config) { c.Die = nil }},
		{"Now", func(c *node.Config) { c.Now = nil }},
		{"Log", func(c *node.Config) { c.Log = nil }},
		{"Keys Name Network", func(c *node.Config) { *c = node.DefaultConfig() }},
		{"Cluster Die Gates Keys Log Name Network Now Profile Pull Push Spaces", func(c *node.Config) { *c = node.Config{} }},
	} {
		t.Run(c.want, func(t *testing.T) {
			cfg := shortConfig()
			c.change(&cfg)

			_, err := node.New(cfg)

			wantFields(t, err, c.want)
		})
	}
}

func TestCoreNamesInvalidFields(t *testing.T) {
	for _, c := range []struct {
		want   string
		change func(*core.Config)
	}{
		{"", func(c *core.Config) { c.Push, c.Profile = "", "" }},
		{"", func(c *core.Config) { c.Push, c.Profile = "mail", "wan" }}, // the core falls back to the defaults
		{"Ack Gossip", func(c *core.Config) { c.Ack, c.Gossip = -1, -1 }},
		{"Keys Name Network", func(c *core.Config) { *c = core.DefaultConfig() }},
		{"Cluster Gates Keys Log Lookup Name Network Now Pull Spaces", func(c *core.Config) { *c = core.Config{} }},
	} {
		t.Run(c.want, func(t *testing.T) {
			cfg := shortCoreConfig()
			c.change(&cfg)

			_, err := core.New(cfg)

			wantFields(t, err, c.want)
		})
	}
}

func TestInvalidConfigKeepsErrorCodes(t *testing.T) {
	cfg := shortConfig()
	cfg.Name = "Larry"
	cfg.Spaces.Value = 0

	_, err := node.New(cfg)

	for _, code := range []lot.Code{lot.Usage, lot.Range} {
		if !errors.Is(err, code) {
			t.Errorf("New with a bad name and no spaces returned %v, want it to wrap %v", err, code)
		}
	}
}

func TestInvalidConfigClosesNetworkAndSparesData(t *testing.T) {
	network := new(stubTransport)
	cfg := shortConfig()
	cfg.Keys = nil
	cfg.Network = network
	cfg.Data = new(disk.Memory)

	_, err := node.New(cfg)

	wantFields(t, err, "Keys")
	if !network.closed {
		t.Error("New failed and left the network open, want it shut down")
	}
	if names, _ := cfg.Data.Names(); len(names) > 0 {
		t.Errorf("New failed and left the files %q, want none", names)
	}
}

// Two runs of a node must get different incarnations unless Config.Rand has the same seed, because every change ID
// includes the incarnation.
func TestIncarnationRepeatsOnlyWithSeed(t *testing.T) {
	for name, incarnation := range map[string]func(*rand.Rand) (uint64, error){
		"node": func(r *rand.Rand) (uint64, error) {
			cfg := shortConfig()
			cfg.Rand = r
			n, err := node.New(cfg)
			if err != nil {
				return 0, err
			}
			return n.Internals().Self.Incarnation, nil
		},
		"core": func(r *rand.Rand) (uint64, error) {
			cfg := shortCoreConfig()
			cfg.Rand = r
			n, err := core.New(cfg)
			if err != nil {
				return 0, err
			}
			return n.Self.Incarnation, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			var got []uint64
			for _, r := range []*rand.Rand{nil, nil, rand.New(rand.NewPCG(1, 2)), rand.New(rand.NewPCG(1, 2))} {
				i, err := incarnation(r)
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, i)
			}

			if got[0] == got[1] {
				t.Errorf("two nodes without Rand both got the incarnation %x, want different ones", got[0])
			}
			if got[2] != got[3] {
				t.Errorf("two nodes with the same seed got the incarnations %x and %x, want the same", got[2], got[3])
			}
		})
	}
}
