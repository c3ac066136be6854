package clustertest

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"text/tabwriter"
	"time"

	"parking/node/core/credential"
	"parking/node/lab/simnet"
	"parking/node/testkit"
)

const (
	scaleHop     = 200 * time.Microsecond // one-way network latency
	scaleQuiet   = 5 * time.Second        // long enough for the gossip and extra pulls after a change or join to die down
	scaleIdle    = 15 * time.Second       // length of each sample of idle traffic
	scaleRepeats = 3                      // how many changes and joins to average over

	scaleIdleRate = 2.5 // packets per second below which a node counts as idle, sending only probes and acks
)

// TestScale prints the traffic per node in a large cluster, with the LAN profile and default intervals. It is really a
// benchmark, but virtual time needs a *testing.T, so it is a test that runs only if -run names it:
//
//	go test ./node/clustertest -v -run 'TestScale/nodes=30$'
//	go test ./node/clustertest -v -run 'TestScale/nodes=100$'
//	go test ./node/clustertest -v -run 'TestScale/nodes=300$' -timeout 2h
//
// On two cores, 100 nodes take two minutes and 2 GB of memory, and 300 take about 15 minutes and 11 GB.
//
// The nodes start one at a time and join the first, as they would on separate machines. The table shows means per node.
// Packets are UDP only, kB covers UDP and TCP payloads, and a TLS connection is counted for the node that dials. The
// figures for a change and a join exclude idle traffic.
//
// The idle figures are for a young cluster. A joiner dials all the older nodes, but they don't dial it until they first
// pull from it. Until every node has dialled every other, some periodic pulls cost a TLS handshake.
//
// Only the "start" row includes memberlist's push/pull exchanges. The periodic ones come in waves, 15 seconds apart at
// 30 nodes and 75 at 300, and would swamp the cost of a change.
func TestScale(t *testing.T) {
	if !strings.Contains(flag.Lookup("test.run").Value.String(), t.Name()) {
		t.Skip("a benchmark; run it with -run TestScale")
	}
	// Undo the speedups in main_test.go. Post-quantum key exchange gives handshakes their real size, and more frequent
	// garbage collection saves memory.
	credential.SkipPostQuantum = false
	defer func() { credential.SkipPostQuantum = true }()
	defer debug.SetGCPercent(debug.SetGCPercent(50))
	for _, size := range []int{30, 100, 300} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			inLabWithSeed(t, testkit.Seed(t), func(t *testing.T, l *lab) { measureScale(t, l, size) })
		})
	}
}

func measureScale(t *testing.T, l *lab, size int) {
	meter := new(trafficMeter)
	l.Net.Carrier = meter
	l.Net.SetDelay(scaleHop)
	l.configure = useLAN
	var first *testNode
	start := meter.during(func() {
		first = l.start("first", joining())
		for _, name := range names("node-", size-1) {
			l.start(name, joining(first.Addr()))
		}
		l.settled(testkit.Patience)
		// Wait for the gossip about the joins to die down, or it would count as idle traffic. With hundreds of nodes,
		// that can take longer than scaleQuiet.
		for isBusy := true; isBusy; {
			sent := meter.during(func() { time.Sleep(scaleQuiet) })
			isBusy = sent.per(scaleQuiet.Seconds()*float64(size)).packets > scaleIdleRate
		}
	})
	meter.ignoresLists.Store(true)

	// Idle traffic declines as connections get established, so costOf samples it before and after an action, and
	// subtracts the mean.
	measureIdle := func() trafficCount { return meter.during(func() { time.Sleep(scaleIdle) }).per(scaleIdle.Seconds()) }
	idle := measureIdle()
	latestIdle := idle
	costOf := func(action func(i int)) trafficCount {
		begin, idleBefore := time.Now(), latestIdle
		total := meter.during(func() {
			for i := range scaleRepeats {
				action(i)
				time.Sleep(scaleQuiet)
				l.settled(testkit.Patience)
			}
		})
		seconds := time.Since(begin).Seconds()
		latestIdle = measureIdle()
		return total.plus(-seconds/2, idleBefore).plus(-seconds/2, latestIdle).per(scaleRepeats)
	}
	change := costOf(func(i int) {
		if _, err := l.living()[l.rand.IntN(size)].TrackEntry(t.Context(), plate(i), 1); err != nil {
			t.Fatal(err)
		}
	})
	join := costOf(func(i int) { l.start(fmt.Sprint("late-", i), joining(first.Addr())) })

	table := tabwriter.NewWriter(os.Stdout, 0, 0, 3, ' ', tabwriter.AlignRight)
	fmt.Fprintf(table, "%d nodes, per node\tpackets\tkB\tTLS connections\t\n", size)
	printRow := func(name string, total trafficCount) {
		c := total.per(float64(size))
		fmt.Fprintf(table, "%s\t%.1f\t%.1f\t%.2f\t\n", name, c.packets, c.bytes/1000, c.connections)
	}
	printRow("start", start)
	printRow("idle, per second", idle)
	printRow("one change", change)
	printRow("one join", join)
	table.Flush()

	// Freeze the network to make shutdown cheap. Otherwise each stopping node would try to hand its lot over to all the
	// others.
	for _, n := range l.living() {
		n.Host.Freeze(true)
	}
}

type trafficCount struct{ packets, bytes, connections float64 }

// plus returns c + factor*d.
func (c trafficCount) plus(factor float64, d trafficCount) trafficCount {
	return trafficCount{c.packets + factor*d.packets, c.bytes + factor*d.bytes, c.connections + factor*d.connections}
}

func (c trafficCount) per(n float64) trafficCount { return trafficCount{}.plus(1/n, c) }

type trafficMeter struct {
	ignoresLists atomic.Bool // if set, memberlist's TCP traffic isn't counted

	mu    sync.Mutex
	total trafficCount
}

func (m *trafficMeter) CarryPacket(_, _ string, packet []byte, deliver func()) {
	m.add(trafficCount{packets: 1, bytes: float64(len(packet))})
	time.AfterFunc(scaleHop, deliver)
}

func (m *trafficMeter) OpenStream(_, _ string) (there, back simnet.CarryWrite) {
	const tlsHandshake = 0x16 // the first byte of a TLS connection, but never of a memberlist stream
	var opening sync.Once
	var isTLS bool
	carry := func(data []byte, deliver func()) {
		opening.Do(func() {
			if isTLS = len(data) > 0 && data[0] == tlsHandshake; isTLS {
				m.add(trafficCount{connections: 1})
			}
		})
		if isTLS || !m.ignoresLists.Load() {
			m.add(trafficCount{bytes: float64(len(data))})
		}
		time.AfterFunc(scaleHop, deliver)
	}
	return carry, carry
}

func (m *trafficMeter) add(c trafficCount) trafficCount {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.total = m.total.plus(1, c)
	return m.total
}

// during returns the traffic that all nodes send while f runs.
func (m *trafficMeter) during(f func()) trafficCount {
	before := m.add(trafficCount{})
	f()
	return m.add(trafficCount{}).plus(-1, before)
}
