package clustertest

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/disk"
	"parking/node/lab/history"
	"parking/node/nodetest/machine"
)

// Slot i starts on port firstPort+i. Its port grows by portStride whenever it needs a new address.
const firstPort, portStride = 7000, 20

// A slot holds what a simulated node keeps across restarts.
type slot struct {
	name       string
	port       int
	node       *testNode     // latest process, possibly dead; nil before the first launch
	model      *modelNode    // that process's entry in faultModel
	doomed     chan struct{} // closed when "kill-node" tells that process to die
	histories  *history.Memory
	boots      int
	disk       *disk.Memory
	hangsUntil atomic.Int64 // fsync blocks until this time, in Unix nanoseconds
}

func (x *slot) remainingHang() time.Duration { return time.Until(time.Unix(0, x.hangsUntil.Load())) }

func (s *sim) addSlots() {
	var latency [portStride][portStride]time.Duration
	limit := pick(s.rand, 0, s.maxLatency(), s.maxLatency())
	var names []string
	for i := range s.size + 1 {
		names = append(names, lot.FreeName(names))
		if s.longNames {
			names[i] = fmt.Sprintf("a-workshop-eu-central-parking-%02d", i)
		}
		x := &slot{name: names[i], port: firstPort + i, histories: &s.Histories}
		syncTime := s.syncTime / time.Duration(1+s.rand.IntN(2))
		x.disk = &disk.Memory{BeforeSync: func() error {
			time.Sleep(max(syncTime, x.remainingHang()))
			return nil
		}}
		for j := range i {
			latency[i][j] = s.upTo(limit)
			latency[j][i] = latency[i][j]
		}
		s.slots = append(s.slots, x)
	}
	s.logf("links take up to %v, and syncs up to %v", limit, s.syncTime)
	s.Net.Latency = func(from, to string) time.Duration { return latency[slotAt(from)][slotAt(to)] }
}

func slotAt(addr string) uint16 { return netip.MustParseAddrPort(addr).Port() % portStride }

// launch starts x's next process once the previous one has exited. It doesn't wait for readiness.
func (s *sim) launch(x *slot) *testNode {
	former := x.model
	x.model = s.faults.start(x.name)
	if x.node != nil {
		s.within(time.Minute, func() bool { return len(x.node.Result) > 0 && s.isDead(x.node) })
		time.Sleep(x.remainingHang()) // a node can't start while its disk hangs
		x.disk = x.disk.AfterKill()   // copy the disk, so that the old process's pending fsyncs can't affect it
		changesAddress := s.computers == pods
		if s.computers == oneComputer {
			changesAddress = oneIn(s.rand, 3)
		}
		if changesAddress {
			x.port += portStride
		}
		if s.disk != "none" {
			x.model.mayHave = former.mayHave
		}
	}
	isNewComputer := s.computers == pods || (s.computers == classroom && x.node == nil)
	if isNewComputer {
		x.histories = new(history.Memory)
	}
	if s.choosesNames {
		s.chooseName(x)
	}
	x.node = s.launchAt(x.port, x.name, func(c *node.Config) { s.configureNode(x, c) })
	s.logf("%s starts on port %d", x.name, x.port)
	s.updateDNS()
	return x.node
}

func (s *sim) configureNode(x *slot, c *node.Config) {
	doomed := make(chan struct{})
	x.doomed = doomed
	c.Die = func() { close(doomed) }
	c.Profile = s.profile
	c.Gossip = 100 * time.Millisecond
	c.History = bootedArchive{x.histories, fmt.Sprint(x.boots)}
	if s.pace == stepwise {
		c.Log = slog.New(slog.NewMultiHandler(c.Log.Handler(), slog.NewTextHandler(&s.probes, nil)))
	}
	if s.idlesLong {
		c.Gossip = time.Second
		c.Pull = 5 * time.Second
	}
	switch s.ledger {
	case "fanout":
		c.Push = node.Fanout
	case "ack":
		c.Ack = 1
	case "raft":
		c.Ledger = node.RaftLedger
		c.Spaces.Value = raftSpaces
	}
	if s.disk != "none" {
		c.Data = x.disk
	}
	if s.shortLogs {
		c.Tuning.SegmentSize = 5000
		if !s.isRaft() {
			c.Tuning.LogSize = 40
		}
	}
	if s.fastPushPull {
		c.Tuning.PushPull = 300 * time.Millisecond
	}
	if s.computers != oneComputer {
		c.Directory = directory{new(machine.RunDir).For(x.name), new(lab), c.Directory.(directory).host}
	}
	if s.computers == pods {
		searchWith(&s.dns)(c)
	} else if s.computers == classroom && x != s.slots[0] {
		c.Join = addrs(firstPort, 1)
	}
}

func (s *sim) updateDNS() {
	var all []string
	for _, n := range s.running() {
		all = append(all, n.Host.Addr())
	}
	s.dns.set(nil, all...)
}

// running returns the processes that should be up. That includes paused ones, and any that exited on their own since
// the last restartExited.
func (s *sim) running() []*testNode {
	return filter(s.living(), func(n *testNode) bool { return !n.isEnding.Load() })
}

// stopped returns the slots whose node has exited or is shutting down; see noteExit.
func (s *sim) stopped() []*slot {
	return filter(s.slots, func(x *slot) bool { return x.node != nil && x.node.isEnding.Load() })
}

func (s *sim) slot(name string) *slot {
	return s.slots[slices.IndexFunc(s.slots, func(x *slot) bool { return x.name == name })]
}
