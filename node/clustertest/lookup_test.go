package clustertest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/node/nodetest/machine"
)

// fakeDNS is a seed source that stands in for one DNS name.
type fakeDNS struct {
	mu      sync.Mutex
	addrs   []string
	err     error
	lookups []time.Time
}

func (b *fakeDNS) Seeds(context.Context) ([]string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lookups = append(b.lookups, time.Now())
	return slices.Clone(b.addrs), b.err
}

func (b *fakeDNS) String() string { return "parking.test" }

func (b *fakeDNS) set(err error, addrs ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addrs, b.err = slices.Clone(addrs), err // the caller may reuse its slice
}

// lookupTimes returns the times of the lookups made since it was last called.
func (b *fakeDNS) lookupTimes() []time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	asked := b.lookups
	b.lookups = nil
	return asked
}

func searchWith(b *fakeDNS) func(*node.Config) {
	return func(c *node.Config) { c.Apart, c.Seeds = true, b }
}

func (n *testNode) countNotices(substr string) (count int) {
	for _, e := range n.received(node.Notice) {
		if strings.Contains(e.Reason, substr) {
			count++
		}
	}
	return count
}

var errNoName = errors.New("parking.test: no such name")

// addrs returns n addresses on the lab's host, counting up from the given port.
func addrs(from, n int) (all []string) {
	for port := from; port < from+n; port++ {
		all = append(all, fmt.Sprintf("10.0.0.1:%d", port))
	}
	return all
}

// dialCounter counts a node's dials to selected addresses, and tracks how many are in flight.
type dialCounter struct {
	member.Transport
	counts func(addr string) bool // reports whether to count dials to addr

	mu               sync.Mutex
	current, highest int
	byAddr           map[string]int
}

func (d *dialCounter) DialAddressTimeout(a member.Address, timeout time.Duration) (net.Conn, error) {
	if d.counts(a.Addr) {
		d.mu.Lock()
		d.current++
		d.highest = max(d.highest, d.current)
		if d.byAddr == nil {
			d.byAddr = make(map[string]int)
		}
		d.byAddr[a.Addr]++
		d.mu.Unlock()
		defer func() {
			d.mu.Lock()
			d.current--
			d.mu.Unlock()
		}()
	}
	return d.Transport.DialAddressTimeout(a, timeout)
}

func (d *dialCounter) check(t *testing.T, silent []string) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.byAddr) != len(silent) {
		t.Errorf("%d of %d were tried", len(d.byAddr), len(silent))
	}
	for addr, n := range d.byAddr {
		if n < 5 || n > 20 {
			t.Errorf("%s was tried %d times in some 6 minutes", addr, n)
		}
	}
	if d.highest != 3 {
		t.Errorf("%d were tried at a time, want 3", d.highest)
	}
}

// Nodes must wait for a DNS name to resolve and then find each other through it. They must report "no such name" only
// once. If lookups later time out, they must report that once too, and keep running undisturbed.
func TestJoinByName(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		b := &fakeDNS{err: errNoName}
		larry, gary, harry := l.launch("larry", searchWith(b)), l.launch("gary", searchWith(b)), l.launch("harry", searchWith(b))
		time.Sleep(5 * time.Second)
		if larry.Addr() != "" {
			t.Error("larry has not waited for the name")
		}
		b.set(nil, addrs(7001, 3)...)
		for _, n := range []*testNode{larry, gary, harry} {
			l.await(n)
			if count := n.countNotices("no such name"); count != 1 {
				t.Errorf("%s reported %d times that there is no such name", n.Name(), count)
			}
		}
		l.settled(5 * time.Second)
		mary := l.start("mary", searchWith(b)) // the name resolves to the others, but not to mary
		l.settled(3 * time.Second)
		b.set(errors.New("parking.test: no answer in time"))
		time.Sleep(3 * time.Minute)
		l.settled(0)
		for _, n := range []*testNode{larry, mary} {
			if count := n.countNotices("no answer in time"); count != 1 {
				t.Errorf("%s reported %d times that there was no answer", n.Name(), count)
			}
		}
	})
}

// A lone node must repeat its DNS lookup about every second, and a cluster member about every five, both with jitter.
func TestLookupIntervals(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		b := &fakeDNS{}
		b.set(nil, addrs(7001, 1)...)
		begin := time.Now()
		larry := l.start("larry", searchWith(b))
		if took := time.Since(begin); took < 2*time.Second || took > 5*time.Second {
			t.Errorf("named alone, it bootstrapped after %v, want about 3s", took)
		}
		between := func(least, most time.Duration) {
			t.Helper()
			asked := b.lookupTimes()
			var all []time.Duration
			for i := range asked[1:] {
				all = append(all, asked[i+1].Sub(asked[i]))
			}
			if low, high := slices.Min(all), slices.Max(all); low < least || high > most || high-low < (most-least)/4 {
				t.Errorf("asked every %v to %v, want %v to %v", low, high, least, most)
			}
		}
		b.lookupTimes()
		time.Sleep(30 * time.Second)
		between(800*time.Millisecond, 1200*time.Millisecond)
		l.start("gary", func(c *node.Config) { c.Directory, c.Join = nil, []string{larry.Addr()} })
		l.settled(3 * time.Second)
		time.Sleep(2 * time.Second)
		b.lookupTimes()
		time.Sleep(3 * time.Minute)
		between(4*time.Second, 6*time.Second)
	})
}

// If a DNS name resolves mostly to unresponsive addresses, a node must dial three at a time and back off from each. It
// must still find the one live node among them, and another that is added later.
func TestManySilentAddresses(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.start("gary", func(c *node.Config) { c.Directory = nil })
		silent := addrs(9000, 30)
		for i := range silent {
			h, err := l.Net.Host("10.0.0.1", 9000+i)
			if err != nil {
				t.Fatal(err)
			}
			h.Freeze(true)
		}
		b := &fakeDNS{}
		b.set(nil, append(silent, "10.0.0.1:7001")...)
		d := &dialCounter{counts: func(addr string) bool { return slices.Contains(silent, addr) }}
		larry := l.start("larry", searchWith(b), func(c *node.Config) {
			d.Transport = c.Network
			c.Network = d
		})
		l.settled(40 * time.Second)
		time.Sleep(5 * time.Minute)
		d.check(t, silent)
		l.start("mary", func(c *node.Config) { c.Directory = nil })
		b.set(nil, append(silent, larry.Addr(), "10.0.0.1:7003")...)
		l.eventually(10*time.Second, "mary to be found", func() bool { return l.allListAlive(3) })
	})
}

// A node must wait indefinitely for its DNS name to resolve, rather than risk bootstrapping a second cluster. With
// MustJoin, it must instead exit and say why.
func TestUnresolvedName(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		b := &fakeDNS{err: errNoName}
		larry := l.launch("larry", searchWith(b))
		ends := l.launch("ends", searchWith(b), func(c *node.Config) { c.MustJoin = true })
		if err := l.awaitRefusal(ends); !strings.Contains(err.Error(), "cannot find a node to join: parking.test: no such name") {
			t.Errorf("it ended with %v", err)
		}
		time.Sleep(5 * time.Minute)
		if ready, why := larry.Readiness(); ready || larry.Addr() != "" || why != "looking for others: "+errNoName.Error() {
			t.Errorf("after minutes without the name larry is %v, %q", ready, why)
		}
		if count := larry.countNotices("no such name"); count != 1 {
			t.Errorf("it reported %d times that there is no such name", count)
		}
		b.set(nil, addrs(7001, 1)...)
		l.await(larry)
		if ready, why := larry.Readiness(); !ready || len(larry.RunsHere()) != 4 {
			t.Errorf("named alone it is %v, %q and runs gates %v", ready, why, larry.RunsHere())
		}
	})
}

// A node that can't reach any of its seeds must not report ready, because the seeds may be a running cluster behind a
// firewall.
func TestIsolatedNodeIsNotReady(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		b := &fakeDNS{}
		b.set(nil, addrs(7001, 2)...)
		larry := l.start("larry", searchWith(b))
		time.Sleep(time.Minute)
		if ready, why := larry.Readiness(); ready || !strings.Contains(why, "no answer from the nodes") {
			t.Errorf("alone it is %v, %q", ready, why)
		}
		l.start("gary", searchWith(b))
		l.settled(30 * time.Second)
		l.eventually(time.Second, "both to be ready", func() bool { return l.areReady("larry", "gary") })

		harry := l.start("harry", func(c *node.Config) { c.Directory, c.Join = nil, []string{"10.0.0.1:9999"} })
		if ready, why := harry.Readiness(); ready || !strings.Contains(why, "no answer from the nodes") {
			t.Errorf("a node that cannot reach its --join reports %v, %q", ready, why)
		}
		b.set(nil, addrs(7001, 3)...)
		l.settled(30 * time.Second)
		l.eventually(time.Second, "harry to be ready", func() bool { return l.areReady("larry", "harry") })
	})
}

func (l *lab) areReady(names ...string) bool {
	for _, name := range names {
		if ready, _ := l.get(name).Readiness(); !ready {
			return false
		}
	}
	return true
}

// Nodes that bootstrapped separately must merge into one cluster once the DNS name lists them all, with no vehicle lost
// and one owner per gate.
func TestBootstrappedLotsMerge(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		b := &fakeDNS{addrs: []string{"10.0.0.1:9999"}}
		begin := time.Now()
		l.launch("larry", searchWith(b))
		time.Sleep(time.Duration(l.rand.Int64N(int64(3 * time.Second))))
		l.launch("gary", searchWith(b))
		time.Sleep(time.Duration(l.rand.Int64N(int64(3 * time.Second))))
		l.launch("harry", searchWith(b))
		for _, name := range []string{"larry", "gary", "harry"} {
			n := l.await(l.get(name))
			if name == "larry" {
				if took := time.Since(begin); took < 9*time.Second || took > 11*time.Second {
					t.Errorf("larry bootstrapped after %v, want 10s", took)
				}
			}
			if len(n.RunsHere()) != 4 || n.countNotices("starting alone") != 1 {
				t.Errorf("%s runs gates %v and has announced %+v", name, n.RunsHere(), n.received(node.Notice))
			}
			if _, err := n.TrackEntry(t.Context(), lot.Plate("BY "+name), 1); err != nil {
				t.Fatal(err)
			}
		}
		b.set(nil, addrs(7001, 3)...)
		t.Logf("one cluster after %v", l.settled(10*time.Second))
		for _, name := range []string{"larry", "gary", "harry"} {
			if !l.get("gary").has(lot.Plate("BY " + name)) {
				t.Errorf("what %s recorded alone is lost", name)
			}
		}
		epochs := l.gateEpochs()
		time.Sleep(20 * time.Second)
		l.settled(0)
		if now := l.gateEpochs(); now != epochs {
			t.Errorf("gates moved on after they had settled: epochs %s, then %s", epochs, now)
		}
	})
}

// If DNS lists nodes with a different cookie or cluster name, a joiner must report each of them once and keep running.
// If the joiner's own name is taken, it must exit.
func TestNameOfOtherClusters(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		b := &fakeDNS{}
		l.start("moe", func(c *node.Config) { c.Directory, c.Keys = nil, machine.KeysOf("x") })
		l.start("curly", func(c *node.Config) { c.Directory, c.Cluster = nil, "elsewhere" })
		b.set(nil, append(addrs(7001, 3), "nonsense", "10.0.0.1:0", "[fd00::1]:7001")...)
		larry := l.start("larry", searchWith(b))
		time.Sleep(2 * time.Minute)
		for _, what := range []string{"another cookie", "another cluster"} {
			if n := larry.countNotices(what); n != 1 {
				t.Errorf("%q was reported %d times: %+v", what, n, larry.received(node.Notice))
			}
		}
		if larry.countAlive() != 1 || l.get("moe").countAlive() != 1 {
			t.Error("strangers were joined")
		}
		err := l.awaitRefusal(l.launch("larry", searchWith(b)))
		if err == nil || !strings.Contains(err.Error(), "called larry") || strings.Contains(err.Error(), "\n") {
			t.Errorf("a second larry was refused with %v", err)
		}
		for _, name := range []string{"moe", "curly"} {
			l.mu.Lock()
			l.nodes[name].dead = true // still running, but not part of the cluster under test
			l.mu.Unlock()
		}
	})
}

// An IPv4 node must suggest --bind if DNS returns only IPv6 addresses.
func TestNameOfOtherAddressFamily(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		b := &fakeDNS{}
		b.set(nil, "[fd00::1]:7946", "[fd00::2]:7946")
		larry := l.start("larry", searchWith(b))
		if larry.countNotices("--bind") != 1 {
			t.Errorf("the node announced %+v", larry.received(node.Notice))
		}
	})
}

// An address shared by several nodes, such as a load balancer's, may lead a node back to itself. The node must report
// that once, and keep trying until it reaches a peer.
func TestAddressLeadsBackToNode(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		const common = "10.0.0.99:7946"
		b := &fakeDNS{}
		b.set(nil, common)
		var leads atomic.Value
		leads.Store("10.0.0.1:7001")
		larry := l.start("larry", searchWith(b), func(c *node.Config) { c.Network = redirector{c.Network, common, &leads} })
		time.Sleep(2 * time.Minute)
		if ready, why := larry.Readiness(); !ready {
			t.Errorf("larry is not ready: %q", why)
		}
		if got := larry.countNotices("leads back to this node"); got != 1 {
			t.Errorf("it was reported %d times: %+v", got, larry.received(node.Notice))
		}
		gary := l.start("gary", func(c *node.Config) { c.Directory = nil })
		leads.Store(gary.Addr())
		l.settled(45 * time.Second)
	})
}

type redirector struct {
	member.Transport
	from string
	to   *atomic.Value
}

func (b redirector) DialAddressTimeout(to member.Address, timeout time.Duration) (net.Conn, error) {
	if to.Addr == b.from {
		to.Addr = b.to.Load().(string)
	}
	return b.Transport.DialAddressTimeout(to, timeout)
}
