package clustertest

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"parking/node"
	"parking/node/dns"
	"parking/node/dns/dnstest"
	"parking/node/member"
	"parking/node/nodetest/machine"
	"parking/node/testkit"
)

// hostNode is a node on the real network.
type hostNode struct {
	node.Internals
	port int
	done chan error

	mu      sync.Mutex
	notices []string
}

// onHost starts a node at ip and port, or on a free port if port is 0. The node leaves when the test ends.
func onHost(t *testing.T, name, ip string, port int, change ...func(*node.Config)) *hostNode {
	t.Helper()
	testkit.NeedsAddresses(t, ip)
	network, err := member.Listen(net.ParseIP(ip), port, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ = network.FinalAdvertiseAddr("", 0)
	cfg := node.DefaultConfig()
	cfg.Name, cfg.Keys, cfg.Network = name, machine.Keys(), network
	cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), 1))
	for _, c := range change {
		c(&cfg)
	}
	n, err := node.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	h := &hostNode{Internals: n.Internals(), port: port, done: make(chan error, 1)}
	ctx, stop := context.WithCancel(context.Background())
	sub, ended := n.Subscribe(), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			events, _ := sub.Next(context.Background())
			if events == nil {
				return
			}
			h.mu.Lock()
			for _, e := range events {
				if e.Kind == node.Notice {
					h.notices = append(h.notices, e.Reason)
				}
			}
			h.mu.Unlock()
		}
	}()
	go func() { h.done <- n.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-h.done; err != nil {
			t.Errorf("stopping %s at the end of the test: Run returned %v, want nil", name, err)
		}
		<-ended
	})
	return h
}

func joinByDNS(t *testing.T, s *dnstest.Server, name string) func(*node.Config) {
	t.Helper()
	seeds, err := dns.New(name, s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	return func(c *node.Config) { c.Seeds = seeds }
}

func (h *hostNode) countNotices(substr string) (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, text := range h.notices {
		if strings.Contains(text, substr) {
			n++
		}
	}
	return n
}

func (h *hostNode) aliveNames() (names []string) {
	if !h.isReady() {
		return nil
	}
	for _, m := range h.Members() {
		if m.Status == member.Alive {
			names = append(names, m.Name)
		}
	}
	return names
}

func (h *hostNode) isReady() bool {
	select {
	case <-h.Ready():
		return true
	default:
		return false
	}
}

// membersAre returns a condition that holds when every node lists exactly the given live members, written like
// "[gary larry]".
func membersAre(names string, nodes ...*hostNode) func() bool {
	return func() bool {
		return !slices.ContainsFunc(nodes, func(h *hostNode) bool { return fmt.Sprint(h.aliveNames()) != names })
	}
}

// Discovery through a real name server must follow changing A and SRV records, survive timeouts and server failures,
// and fall back to TCP if a response is truncated.
func TestJoinByNameServer(t *testing.T) {
	testkit.NeedsLong(t, "waits for name servers in real time")
	needsRealNetwork(t)
	t.Parallel()
	s := dnstest.Start(t)
	testkit.NeedsAddresses(t, "127.0.0.2", "127.0.0.3", "127.0.0.5", "127.0.0.6")
	port := testkit.ReservePorts(t)
	name := fmt.Sprint("lot.test:", port)
	larry := onHost(t, "larry", "127.0.0.2", port, joinByDNS(t, s, name))
	gary := onHost(t, "gary", "127.0.0.3", port, joinByDNS(t, s, name))
	testkit.Await(t, "both to report that there is no such name", func() bool { return larry.countNotices("no such name") == 1 && gary.countNotices("no such name") == 1 })
	s.SetMode(dnstest.Silent)
	testkit.Await(t, "both to report that there is no answer", func() bool { return larry.countNotices("no answer") == 1 && gary.countNotices("no answer") == 1 })
	s.SetMode(dnstest.Answer)
	s.Set("lot.test. A 127.0.0.2", "lot.test. A 127.0.0.3", "lot.test. A 127.0.0.99")
	testkit.Await(t, "the two find each other", membersAre("[gary larry]", larry, gary))

	s.Set("lot.test. A 127.0.0.2", "_gossip._tcp.lot.test. SRV 0 0 "+fmt.Sprint(port)+" gary.lot.test.", "gary.lot.test. A 127.0.0.3")
	harry := onHost(t, "harry", "127.0.0.4", 0, joinByDNS(t, s, "_gossip._tcp.lot.test"))
	testkit.Await(t, "harry finds them by SRV", membersAre("[gary harry larry]", larry, gary, harry))

	mary := onHost(t, "mary", "127.0.0.5", port) // no seeds, so the others must find mary
	testkit.Await(t, "mary is alone", membersAre("[mary]", mary))
	s.Set("lot.test. A 127.0.0.2", "lot.test. A 127.0.0.5")
	testkit.Await(t, "they follow the name to mary", membersAre("[gary harry larry mary]", larry, gary, harry, mary))

	s.SetMode(dnstest.Fail)
	testkit.Await(t, "larry to report that the server fails", func() bool { return larry.countNotices("the name server failed") > 0 })
	if !membersAre("[gary harry larry mary]", larry, gary, harry, mary)() {
		t.Error("a name server that fails has cost a member")
	}
	many := []string{"lot.test. A 127.0.0.6"}
	for i := range 60 { // too many for one DNS packet; nothing listens on these
		many = append(many, fmt.Sprintf("lot.test. A 127.0.1.%d", i+1))
	}
	s.Set(many...)
	moe := onHost(t, "moe", "127.0.0.6", port)
	s.SetMode(dnstest.Answer)
	testkit.Await(t, "moe is found in an answer that was cut short", membersAre("[gary harry larry mary moe]", larry, gary, harry, mary, moe))
	if s.Queries("tcp") == 0 {
		t.Error("no node has asked over TCP")
	}
	for _, h := range []*hostNode{larry, gary} {
		if n := h.countNotices("no such name"); n > 1 {
			t.Errorf("%s reported %d times that there is no such name", h.Name(), n)
		}
	}
}

// Joining must work over IPv6, by literal address and by AAAA and SRV records.
func TestIPv6(t *testing.T) {
	needsRealNetwork(t)
	t.Parallel()
	s := dnstest.Start(t)
	larry := onHost(t, "larry", "::1", 0)
	testkit.Await(t, "larry is alone", membersAre("[larry]", larry))
	if want := fmt.Sprintf("[::1]:%d", larry.port); larry.Addr() != want {
		t.Errorf("larry is at %s, want %s", larry.Addr(), want)
	}
	gary := onHost(t, "gary", "::1", 0, func(c *node.Config) { c.Join = []string{larry.Addr()} })
	testkit.Await(t, "gary joins by address", membersAre("[gary larry]", larry, gary))
	s.Set("six.test. AAAA ::1", "six.test. A 127.0.0.1",
		fmt.Sprintf("_gossip._tcp.six.test. SRV 0 0 %d six.test.", larry.port))
	harry := onHost(t, "harry", "::1", 0, joinByDNS(t, s, fmt.Sprint("six.test:", gary.port)))
	mary := onHost(t, "mary", "::1", 0, joinByDNS(t, s, "_gossip._tcp.six.test"))
	testkit.Await(t, "harry finds them by AAAA, mary by SRV", membersAre("[gary harry larry mary]", larry, gary, harry, mary))
	if _, err := harry.TrackEntry(t.Context(), "SIX", 1); err != nil {
		t.Fatal(err)
	}
	testkit.Await(t, "equal digests", func() bool { return larry.Digest() == harry.Digest() && mary.Digest() == harry.Digest() })
}
