package clustertest

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/testkit"
)

var (
	simFull   = flag.Bool("sim.full", false, "run each cluster test with all its seeds, not with a fifth of them")
	simSeed   = flag.Uint64("sim.seed", 0, "first seed of the simulation (0: see testkit.Seed)")
	simRounds = flag.Int("sim.rounds", 0, "number of seeds of the simulation (0: a few)")

	simFastPushPull = flag.Bool("sim.fastpushpull", false, "use the short push/pull interval in every world")
)

const (
	phases        = 2
	stepsPerPhase = 8

	recoveryTimeout = 30 * time.Second // how long a healed cluster may take to converge
	stableFor       = 2 * time.Second  // how long it must then stay converged
	lanSuspicion    = 8 * time.Second  // the longest suspicion under the LAN profile; otherwise, suspicions expire within stableFor
)

// TestSimulation subjects a random cluster to random faults while users send it requests, and checks that it keeps the
// manual's guarantees. Each phase of faults ends with a heal, after which the cluster must recover. Start reading at sim.run.
//
//   - world_test.go draws the configuration, and computers_test.go launches nodes in it.
//   - *steps_test.go inject the faults, and workload_test.go generates the requests.
//   - *model_test.go track which outcomes are allowed.
//   - *rules_test.go and faultprobe_test.go check the cluster.
//
// A seed doesn't fix goroutine scheduling or Serf's randomness, except under scripts/replay.
func TestSimulation(t *testing.T) {
	rounds := 12
	if testkit.Race {
		rounds = 4
	} else if testkit.Long {
		rounds = 40
	}
	first := testkit.SeedFrom(t, *simSeed)
	for i := range uint64(cmp.Or(*simRounds, rounds)) {
		seed := first + i
		t.Run(fmt.Sprintf("sim.seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			w := drawWorld(seed)
			isSlowBuild := testkit.Race || runtime.GOOS == "js"
			if isSlowBuild && *simSeed == 0 { // simulating an idle hour or twelve nodes would take a minute in these builds
				w.idlesLong = false
				w.isBusy = false
				w.size = min(w.size, 5)
			}
			w.fastPushPull = w.fastPushPull || *simFastPushPull
			t.Log("the world:", w.choices())
			inLabWithSeed(t, seed, func(_ *testing.T, l *lab) { newSim(l, w).run() })
		})
	}
}

// A sim is one run of TestSimulation. Only the test's goroutine may draw random numbers or modify unsynchronized fields.
type sim struct {
	*lab
	world
	began       time.Time
	slots       []*slot // one per node, plus a spare for the join step
	dns         fakeDNS
	syncTime    time.Duration // upper bound on fsync latency, except during a hang
	side        []string      // the nodes on one side of the latest link fault
	hasJustKept bool          // the previous step injected a fault with --keep
	entered     int           // counter for unique plates
	inFlight    atomic.Int32
	pending     sync.WaitGroup // background steps and requests

	// Models and observations used by the checks.
	lot           *crdtModel
	answers       raftHistory
	applied       applyChecker
	faults        faultModel
	probes        probes
	lostLogs      int          // exits since the Raft group was last healthy; without a disk, each loses a log
	lastFull      atomic.Int64 // when a replica was last full, in Unix nanoseconds
	facts         sync.Map     // set of facts that relax the checks, such as logsGone
	exited        []*testNode
	reserved      sync.Map // set of names that chooseName picked instead of the slot's own name
	met           sync.Map // set of {a, b} where process a has seen process b alive
	reported      sync.Map // the latest crdt.Version that sender reported to receiver, by {receiver, sender}
	log           logLines
	isTearingDown atomic.Bool // the test is stopping all nodes, so ignore reports of failed members
}

func newSim(l *lab, w world) *sim {
	s := &sim{lab: l, world: w, began: time.Now(), lot: newCRDTModel()}
	s.lot.shortLogs = w.shortLogs
	s.faults.nodes = make(map[string]*modelNode)
	s.probes.arrived = make(map[string][]time.Time)
	s.applied.digests = make(map[lot.ChangeID][16]byte)
	var maxSync time.Duration
	switch w.disk {
	case "fast":
		maxSync = 10 * time.Millisecond
	case "slow":
		maxSync = time.Second
	}
	s.syncTime = maxSync - s.upTo(maxSync)*3/4
	s.addSlots()
	l.beforeRun = s.observe
	return s
}

// upTo returns a random duration in [0, limit], in whole milliseconds because "pause" and "clock" accept nothing finer.
func (s *sim) upTo(limit time.Duration) time.Duration {
	return time.Duration(s.rand.Int64N(limit.Milliseconds()+1)) * time.Millisecond
}

func (s *sim) logf(format string, args ...any) {
	fmt.Fprintf(&s.log, "%9.3fs %s\n", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// drawStep picks a random step. The step's argument names an unpaused node for it to act on. Steps that are listed
// twice are twice as likely.
//
// After a --keep fault, drawStep favours stopping a node, since the flag only matters across restarts. During a cut or
// pause, it favours adding a node that has to choose its own name.
func (s *sim) drawStep() func(at string) {
	byKind := map[kind][]func(string){
		joins:     {s.join, s.restart},
		leaves:    {s.stopStep(s.leave), s.stopStep(s.leave)},
		kills:     {s.stopStep(s.kill), s.stopStep(s.kill)},
		powerCuts: {s.stopStep(s.cutPower), s.stopStep(s.cutPower)},
		hangs:     {s.hang},
		rolling:   {s.rollingRestart},
		pauses:    {s.pause, s.pause, s.resume},
		cuts:      {s.partition, s.partition, s.cutLinks, s.heal},
		badLinks:  {s.degradeLinks, s.degradeLinks, s.degradeLinks, s.heal},
		outages:   {s.unplug, s.congest},
		clocks:    {s.setClock},
		gateMoves: {s.moveGates},
		settings:  {s.changeSetting},
	}
	all := []func(string){s.restart}
	kinds := slices.Sorted(maps.Keys(byKind))
	if s.hasJustKept && !oneIn(s.rand, 4) {
		kinds = []kind{leaves, kills, powerCuts, rolling}
	}
	s.hasJustKept = false
	isAnySilent := s.faults.worst().Cut || s.faults.isAnyPaused()
	if s.choosesNames && isAnySilent && s.slots[s.size].node == nil {
		all = append(all, s.join, s.join, s.join)
	}
	for _, k := range kinds {
		if s.has[k] {
			all = append(all, byKind[k]...)
		}
	}
	return pick(s.rand, all...)
}

func (s *sim) run() {
	defer s.report()
	for _, x := range s.slots[:s.size] {
		s.await(s.launch(x))
	}
	s.checkRecovery()
	s.parkResident()
	for phase := range phases {
		s.lot.startedApart.Store(false)
		for i := 0; i < stepsPerPhase && !s.t.Failed(); i++ {
			s.restartExited()
			s.sendRequests()
			switch {
			case s.isBusy && i == 0:
				s.burst()
				s.checkBusy()
			case s.has[bursts] && oneIn(s.rand, 4):
				s.burst()
			case s.isBusy && oneIn(s.rand, 2):
				s.burst()
			}
			step := s.drawStep()
			at := pick(s.rand, s.faults.awake()...)
			step(at)
			s.checkStep()
			gap := s.upTo(pick(s.rand, 0, 10*time.Millisecond, 500*time.Millisecond, 2*time.Second, 6*time.Second))
			if s.idlesLong && phase == 0 && i == stepsPerPhase/2 {
				gap = time.Hour + s.upTo(10*time.Minute)
			} else if oneIn(s.rand, 50) && s.size <= 5 {
				gap = s.upTo(90 * time.Second)
			}
			s.sleep(gap)
		}
		if s.t.Failed() {
			return
		}
		s.healEverything()
		s.checkRecovery()
		s.checkPhase()
		if s.t.Failed() || s.size > 5 || s.mayLackLot() {
			return
		}
	}
}

// do runs f, the slow part of a step. If steps run concurrently, it doesn't wait for f.
func (s *sim) do(f func()) {
	if s.pace == overlapping {
		s.pending.Go(f)
	} else {
		f()
	}
}

// within reports whether the condition becomes true before the time limit. It allows extra time for 20 fsyncs, which a
// Raft group may need to add all its voters.
func (s *sim) within(limit time.Duration, holds func() bool) bool {
	deadline := time.Now().Add(limit + 20*s.syncTime)
	for !holds() {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(25 * time.Millisecond)
	}
	return true
}

// healEverything ends a phase by clearing faults and restarting stopped nodes. If steps run concurrently, it leaves
// injected faults for checkRecovery to heal.
func (s *sim) healEverything() {
	s.logf("the phase ends")
	s.pending.Wait()
	if s.pace == stepwise {
		for range s.slots {
			s.resume(s.faults.awake()[0])
		}
		s.sleep(catchUpTime)
		s.healSelected(s.faults.awake()[0], node.Selection{All: true})
		s.sleep(catchUpTime)
		// A node may have missed the heal, and still be suspected.
		if s.profile == node.LAN {
			s.sleep(lanSuspicion)
		}
	}
	s.restartExited()
	for _, x := range s.stopped() {
		s.start(x)
	}
	s.faults.faults = nil
}

// report waits for background work and, if the test failed, prints the steps and each node's state.
func (s *sim) report() {
	s.pending.Wait()
	s.isTearingDown.Store(true)
	if !s.t.Failed() {
		return
	}
	for _, n := range s.running() {
		_, why := n.Readiness()
		if n.Life.IsReady() {
			s.logf("%s awaits %q, has %.6v, runs %v of %s, and lists %v; %+v; faults: %d",
				n.Name(), why, n.Digest(), n.RunsHere(), n.gateEpochs(), n.Members(), n.Status().Group, len(n.InForce()))
		} else {
			s.logf("%s awaits %q: %v", n.Name(), why, n.Err())
		}
	}
	s.log.mu.Lock()
	defer s.log.mu.Unlock()
	s.t.Log("the steps:\n" + strings.Join(s.log.all, ""))
}
