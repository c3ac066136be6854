//go:build unix

package member_test

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/serf/serf"

	"parking/node/member"
	"parking/node/testkit"
)

const (
	baselineEventSize = 30                    // in bytes; about the size of one change to the lot
	baselinePeriod    = 10 * time.Millisecond // time between events
	baselineWarmUp    = time.Second
	baselineDrain     = 3 * time.Second // the time allowed for the last event to reach all nodes
)

// BenchmarkBaseline compares parking's agent with plain Serf, at its LAN defaults and at its best gossip interval. It takes
// about a minute:
//
//	go test ./node/member -run '^$' -bench Baseline -benchtime 500x
//
// The nodes take turns sending 100 events a second in an open loop, over encrypted UDP on the loopback interface.
//
//	p50-ms, p90-ms   the time until all nodes have an event; one that misses a node counts as +Inf
//	delivered-%      the events that reach all nodes
//	cpu-ms/event     the CPU time of all nodes together, including their idle work
//
// At its defaults, Serf sends at most three packets of 1,400 bytes every 200 ms. That is too little for this load, so its
// figures depend heavily on baselineEventSize.
//
// All nodes share one process. That leaves out the context switches between processes, a Go runtime per node, and the
// delay and loss of a real network. It also leaves out everything above the agent: the replica, the history, and the pulls
// that repair what gossip misses. parking bench measures whole nodes in separate processes.
func BenchmarkBaseline(b *testing.B) {
	// bestInterval is the gossip interval that gave Serf its lowest p50 on two cores. It may differ on other hardware.
	for _, c := range []struct {
		nodes        int
		bestInterval time.Duration
	}{
		{3, time.Millisecond},
		{30, 10 * time.Millisecond},
	} {
		b.Run(fmt.Sprint("nodes=", c.nodes), func(b *testing.B) {
			b.Run("parking", func(b *testing.B) { measureBaseline(b, c.nodes, startParking) })
			b.Run("serf-default", func(b *testing.B) { measureBaseline(b, c.nodes, serfStarter(0)) })
			b.Run("serf-tuned", func(b *testing.B) { measureBaseline(b, c.nodes, serfStarter(c.bestInterval)) })
		})
	}
}

func measureBaseline(b *testing.B, size int, start baselineStarter) {
	seen := &deliveries{nodes: size}
	nodes := make([]baselineNode, size)
	for i := range nodes {
		nodes[i] = start(b, fmt.Sprint("node-", i), func(payload []byte) { seen.receive(i, payload) })
	}
	for range 2 { // joining again gives each node the full member list, without waiting for gossip
		for _, n := range nodes[1:] {
			if err := n.join(nodes[0].addr); err != nil {
				b.Fatal(err)
			}
		}
	}
	for _, n := range nodes {
		testkit.Await(b, "a complete cluster", func() bool { return n.hasJoined(size) })
	}

	begin, sent := time.Now(), 0
	sendNext := func() {
		// If the sender is behind schedule, count that delay as latency. Don't count the time by which Sleep overshoots.
		due := begin.Add(time.Duration(sent) * baselinePeriod)
		if wait := time.Until(due); wait > 0 {
			time.Sleep(wait)
			due = time.Now()
		}
		if err := nodes[sent%size].broadcast(seen.newEvent(due)); err != nil {
			b.Fatal(err)
		}
		sent++
	}
	for time.Since(begin) < baselineWarmUp {
		sendNext()
	}
	first, cpuBefore := sent, cpuTime(b)
	for b.Loop() {
		sendNext()
	}
	end, cpu := sent, cpuTime(b)-cpuBefore
	// Keep up the load, so that the last events don't have the network to themselves.
	for deadline := time.Now().Add(baselineDrain); time.Now().Before(deadline) && seen.countDelivered(first, end) < b.N; {
		sendNext()
	}

	latencies := seen.sortedLatencies(first, end)
	b.ReportMetric(0, "ns/op") // suppress ns/op, which would only show baselinePeriod
	b.ReportMetric(latencies[b.N/2], "p50-ms")
	b.ReportMetric(latencies[b.N*9/10], "p90-ms")
	b.ReportMetric(100*float64(seen.countDelivered(first, end))/float64(b.N), "delivered-%")
	b.ReportMetric(1000*cpu.Seconds()/float64(b.N), "cpu-ms/event")
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// deliveries tracks which nodes have each event. Events are numbered from 0.
type deliveries struct {
	nodes int

	mu     sync.Mutex
	events []delivery
}

type delivery struct {
	sent, lastArrival time.Time
	receivers         map[int]bool // the sender receives its own event, too
}

// newEvent returns the payload of the next event: its number, and random bytes that Serf can't compress.
func (d *deliveries) newEvent(sent time.Time) []byte {
	payload := make([]byte, baselineEventSize)
	rand.Read(payload)
	d.mu.Lock()
	defer d.mu.Unlock()
	binary.BigEndian.PutUint32(payload, uint32(len(d.events)))
	d.events = append(d.events, delivery{sent: sent, receivers: make(map[int]bool, d.nodes)})
	return payload
}

func (d *deliveries) receive(node int, payload []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if e := &d.events[binary.BigEndian.Uint32(payload)]; !e.receivers[node] {
		e.receivers[node], e.lastArrival = true, time.Now()
	}
}

func (d *deliveries) countDelivered(first, end int) (n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.events[first:end] {
		if len(e.receivers) == d.nodes {
			n++
		}
	}
	return n
}

// sortedLatencies returns how many milliseconds each event in [first, end) took to reach all nodes. An event that
// missed a node counts as +Inf.
func (d *deliveries) sortedLatencies(first, end int) (ms []float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, e := range d.events[first:end] {
		latency := math.Inf(1)
		if len(e.receivers) == d.nodes {
			latency = 1000 * e.lastArrival.Sub(e.sent).Seconds()
		}
		ms = append(ms, latency)
	}
	slices.Sort(ms)
	return ms
}

// A baselineNode is either parking's agent or plain Serf.
type baselineNode struct {
	addr      string
	join      func(addr string) error
	hasJoined func(size int) bool
	broadcast func(payload []byte) error
}

// A baselineStarter starts a node that calls receive for each event. The node is stopped when the benchmark ends.
type baselineStarter func(b *testing.B, name string, receive func(payload []byte)) baselineNode

func startParking(b *testing.B, name string, receive func([]byte)) baselineNode {
	silent := slog.New(slog.DiscardHandler)
	transport, err := member.Listen(net.IPv4(127, 0, 0, 1), 0, silent)
	if err != nil {
		b.Fatal(err)
	}
	a, err := member.New(member.Config{
		Name:        name,
		Incarnation: 1,
		Cluster:     "parking",
		Key:         make([]byte, 32),
		Profile:     member.Laptop,
		Transport:   transport,
		Log:         silent,
	})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = a.Close() })
	go func() {
		for {
			select {
			case payload := <-a.Events():
				receive(payload)
			case <-a.Done():
				return
			}
		}
	}()
	return baselineNode{
		addr:      a.Members()[0].Addr,
		join:      a.Join,
		hasJoined: func(size int) bool { return len(a.Members()) == size },
		broadcast: a.Broadcast,
	}
}

// serfStarter starts Serf with its own transport and LAN defaults, plus encryption. A nonzero interval overrides the
// gossip interval.
func serfStarter(interval time.Duration) baselineStarter {
	return func(b *testing.B, name string, receive func([]byte)) baselineNode {
		events := make(chan serf.Event, 4096)
		conf := serf.DefaultConfig()
		conf.NodeName, conf.EventCh, conf.Logger = name, events, log.New(io.Discard, "", 0)
		ml := conf.MemberlistConfig
		ml.BindAddr, ml.BindPort, ml.SecretKey, ml.Logger = "127.0.0.1", 0, make([]byte, 32), conf.Logger
		if interval > 0 {
			ml.GossipInterval = interval
		}
		s, err := serf.Create(conf)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = s.Shutdown() })
		go func() {
			for {
				select {
				case e := <-events:
					if e, ok := e.(serf.UserEvent); ok {
						receive(e.Payload)
					}
				case <-s.ShutdownCh():
					return
				}
			}
		}()
		self := s.LocalMember()
		return baselineNode{
			addr: net.JoinHostPort(self.Addr.String(), strconv.Itoa(int(self.Port))),
			join: func(addr string) error {
				_, err := s.Join([]string{addr}, true)
				return err
			},
			// Wait for Serf's queue of join messages to drain. They are sent before events, and at the default interval
			// they would outlast the warm-up.
			hasJoined: func(size int) bool { return s.NumNodes() == size && s.Stats()["intent_queue"] == "0" },
			broadcast: func(payload []byte) error { return s.UserEvent("d", payload, false) },
		}
	}
}
