package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/lot/crdt"
	"parking/node"
	"parking/node/internal/private"
	"parking/node/lab/fault"
	"parking/node/lab/simnet"
	"parking/node/lab/testkit"
	"parking/node/lab/verdict"
)

const (
	// roundDuration is how long one cluster runs. Then the test starts a new cluster, because each
	// node remembers all processes that were ever members.
	roundDuration = 10 * time.Minute
	// healLimit is the time in which a healed cluster must agree.
	healLimit = 30 * time.Second
	// stableFor is how long the cluster must keep agreeing.
	stableFor = 2 * time.Second
	// spares is the number of nodes that may join in addition to the first ones.
	spares = 2
)

// Clusters of 3, 7 and 20 nodes run through random schedules of user commands and faults. After
// each phase the test heals all faults. The nodes must then agree on the members, the state and one
// owner for each gate, and the lot must match the answers that users got.
//
// Nodes push changes directly to each other in every fourth seed, and by gossip in the others. In
// every second seed the logs are so short that a node which misses forty changes gets the full
// state. One write in five waits for acknowledgements.
//
// The seed determines the schedule, the network and the random choices of the nodes. Round i of a
// seed equals round 0 of seed+i, with the same flags or with -sim.duration=10m. A seed determines
// the order of goroutines and the random numbers of Serf only under scripts/replay.
func TestSimulation(t *testing.T) {
	for size, long := range map[int]time.Duration{3: time.Minute, 7: 30 * time.Second, 20: 10 * time.Second} {
		if !testkit.Long || testkit.Race {
			long = long * 2 / 3
		}
		if testkit.Race { // the race detector makes the code slower
			long /= 3
		}
		if *simDuration > 0 {
			long = *simDuration
		}
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			if size > 3 {
				testkit.NeedsLong(t, "simulates a large cluster")
			}
			t.Parallel()
			seed := testkit.SeedFrom(t, *simSeed)
			begin := time.Now()
			var sum tally
			for left := long; left > 0 && !t.Failed(); left -= roundDuration {
				t.Run(fmt.Sprintf("sim.seed=%d", seed), func(t *testing.T) {
					inLabWithSeed(t, seed, func(t *testing.T, l *lab) {
						newSim(l, size, left < 5*time.Minute).round(min(left, roundDuration), &sum)
					})
				})
				if *simDuration > 0 {
					t.Logf("-sim.seed=%d after %v: %v", seed, time.Since(begin).Round(time.Second), &sum)
				}
				seed++
			}
			t.Logf("%v in %v", &sum, time.Since(begin).Round(time.Millisecond))
		})
	}
}

// tally counts the actions and results of all rounds.
type tally struct {
	simulated time.Duration
	phases    int
	actions   map[actionKind]int
	answers   map[string]int
	verdicts  map[verdict.Level]int
	healTimes []time.Duration
}

func (s *tally) String() string {
	slices.Sort(s.healTimes)
	at := func(share float64) time.Duration {
		if len(s.healTimes) == 0 {
			return 0
		}
		return s.healTimes[int(share*float64(len(s.healTimes)-1))].Round(time.Millisecond)
	}
	return fmt.Sprintf("%v simulated, %d phases, healed in %v (p50) %v (p99) %v (worst), actions %v, answers %v, verdicts %v",
		s.simulated.Round(time.Second), s.phases, at(0.5), at(0.99), at(1), s.actions, s.answers, s.verdicts)
}

// sim runs a cluster through a schedule, and checks the result.
type sim struct {
	*lab
	size     int
	schedule *schedule
	model    *model
	slots    []*slot
	sum      *tally
	began    time.Time
	lastFull atomic.Int64 // when any lot was last full, in Unix nanoseconds
	pending  sync.WaitGroup

	mu          sync.Mutex
	log         []string // what happened since the nodes last agreed
	previousLog []string // the log of the previous phase
	unplugged   map[[2]*simnet.Host]bool
	pauseEnds   []func() // each records the end of a pause in the histories
	faults      uint64   // number of injected faults that the nodes do not know of
	pruned      int      // number of calls of prune; guarded by lab.mu
}

// slot is a node name with a fixed port, and the latest process of that name.
type slot struct {
	name string
	port int
	node *testNode // the latest process, which may have ended
	up   bool
}

func newSim(l *lab, size int, brief bool) *sim {
	s := &sim{lab: l, size: size, schedule: newSchedule(l.seed, size, brief), model: newModel(), unplugged: make(map[[2]*simnet.Host]bool)}
	for i := range size + spares {
		s.slots = append(s.slots, &slot{name: fmt.Sprintf("node-%d", i+1), port: 7001 + i})
	}
	push := node.Gossip
	if l.seed%4 == 3 {
		push = node.Fanout
	}
	keep := crdt.DefaultLog
	if l.seed%2 == 1 {
		keep, s.model.shortLogs = 40, true
	}
	l.beforeRun = func(n *testNode) { n.ObserveLot(func() { s.lastFull.Store(time.Now().UnixNano()) }) }
	// Slower gossip saves CPU time in quiet phases.
	l.configure = func(c *node.Config) {
		c.Gossip, c.Push = 100*time.Millisecond, push
		private.SizesOf(c).Log = keep
	}
	return s
}

// round runs phases until the given time has passed.
func (s *sim) round(long time.Duration, sum *tally) {
	s.began, s.sum = time.Now(), sum
	if sum.actions == nil {
		sum.actions, sum.answers, sum.verdicts = make(map[actionKind]int), make(map[string]int), make(map[verdict.Level]int)
	}
	defer func() { sum.simulated += time.Since(s.began) }()
	for {
		left := long - time.Since(s.began)
		if left < 3*time.Second {
			return
		}
		s.startMissing()
		x := s.schedule.nextPhase()
		x.duration = min(x.duration, left)
		s.play(x)
		took := s.healEverything()
		sum.healTimes = append(sum.healTimes, took)
		sum.phases++
		if wrong := checkSimulation(s); len(wrong) > 0 || s.t.Failed() {
			s.t.Fatalf("%s\nthe phase:\n%s", strings.Join(wrong, "\n"), s.logText())
		}
		s.model.startedApart = false
		s.removeOldVehicles()
		time.Sleep(min(x.quiet, max(0, long-time.Since(s.began))))
	}
}

func (s *sim) logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, fmt.Sprintf("%9.3fs ", time.Since(s.began).Seconds())+fmt.Sprintf(format, args...))
}

func (s *sim) logText() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.previousLog, "\n") + "\n---\n" + strings.Join(s.log, "\n")
}

// startMissing starts the nodes that should always run but do not, and waits until all nodes agree.
func (s *sim) startMissing() {
	for _, x := range s.slots[:s.size] {
		if !x.up {
			s.launch(x)
			if len(s.living()) > 1 || len(s.all) == 1 {
				s.await(x.node)
			}
		}
	}
	s.awaitAgreement("after the start")
	s.mu.Lock()
	s.previousLog, s.log = s.log, nil
	s.mu.Unlock()
}

// launch starts a node after its previous process has ended.
func (s *sim) launch(x *slot) {
	if x.node != nil {
		err := <-x.node.done
		x.node.done <- err
	}
	s.prune()
	if slices.ContainsFunc(s.living(), func(n *testNode) bool {
		return slices.ContainsFunc(n.InForce(), func(f fault.Fault) bool { return f.Keep })
	}) {
		s.model.mu.Lock()
		s.model.startedApart = true
		s.model.mu.Unlock()
	}
	life := s.launchAt(x.port, x.name)
	s.mu.Lock()
	x.node, x.up = life, true
	s.mu.Unlock()
	s.logf("%s starts", x.name)
}

// prune removes ended processes from the lab's list of nodes.
func (s *sim) prune() {
	s.lab.mu.Lock()
	defer s.lab.mu.Unlock()
	s.pruned++
	s.all = slices.DeleteFunc(s.all, func(n *testNode) bool {
		select {
		case err := <-n.done:
			n.done <- err
			return n.dead
		default:
			return false
		}
	})
}

func (s *sim) pruneCount() int {
	s.lab.mu.Lock()
	defer s.lab.mu.Unlock()
	return s.pruned
}

// running returns the nodes that run or start, except for those that the test has told to end.
func (s *sim) running() (up []*slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.slots {
		if x.up {
			up = append(up, x)
		}
	}
	return up
}

// markStopped records that the test has told a node to end.
func (s *sim) markStopped(x *slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x.up = false
}

func (s *sim) stopped(from, to int) (down []*slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.slots[from:to] {
		if !x.up {
			down = append(down, x)
		}
	}
	return down
}

// play starts each action of a phase at its time, even if earlier actions have not finished.
func (s *sim) play(x phase) {
	begin := time.Now()
	for _, d := range x.actions {
		if d.at > x.duration {
			break
		}
		time.Sleep(time.Until(begin.Add(d.at)))
		s.perform(d)
		s.compareReplicas()
	}
	time.Sleep(time.Until(begin.Add(x.duration)))
}

// compareReplicas records an error if two nodes have the same version but different digests, even
// if they would repair that later.
func (s *sim) compareReplicas() {
	up := s.running()
	digest, seen := up[0].node.DigestAndVersion()
	for _, x := range up[1:] {
		if d, v := x.node.DigestAndVersion(); d != digest && v.Covers(seen) && seen.Covers(v) {
			s.model.mu.Lock()
			s.model.failf("%s and %s have the same version, but the digests %v and %v", up[0].name, x.name, digest, d)
			s.model.mu.Unlock()
		}
	}
}

// healEverything heals all faults and returns how long the cluster then took to agree.
func (s *sim) healEverything() time.Duration {
	s.logf("the phase ends")
	s.reconnect(nil)
	s.resumeAll()
	s.pending.Wait()
	s.allReady()
	// Wait until orders that were delayed on their way to unreachable nodes have arrived.
	time.Sleep(2 * time.Second)
	s.resumeAll()
	begin := time.Now()
	for i, x := range s.running() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		if i == 0 || len(x.node.InForce()) > 0 { // one order reaches all nodes that know each other
			resumed, clocks, err := x.node.Mend(ctx, node.Selection{All: true})
			healed, unreached, apart, err2 := x.node.Heal(ctx, node.Selection{All: true})
			s.logf("healed at %s: %d links, unreached %v, apart %v, resumed %v, clocks %v, %v", x.name, len(healed), unreached, apart, resumed, clocks, errors.Join(err, err2))
		}
		if err := x.node.SetClock(ctx, x.name, 0, "clock"); err != nil {
			s.t.Errorf("cannot correct the clock of %s: %v", x.name, err)
		}
		cancel()
	}
	s.awaitAgreement("after all was healed")
	return time.Since(begin) - stableFor
}

// allReady waits until all started nodes are ready. It resumes the nodes repeatedly, because an
// earlier order to pause one may take effect late.
func (s *sim) allReady() {
	begin := time.Now()
	for _, x := range s.running() {
		for ready := false; !ready; {
			s.resumeAll()
			select {
			case <-x.node.Ready():
				ready = true
			case <-time.After(500 * time.Millisecond):
				if time.Since(begin) > time.Minute {
					s.t.Fatalf("%s did not become ready\n%s\nthe stretch:\n%s\nwarnings:\n%s", x.name, s.dump(), s.logText(), strings.Join(x.node.warnings.all, ""))
				}
			}
		}
	}
}

// awaitAgreement waits until the nodes agree, and keep agreeing for a while.
func (s *sim) awaitAgreement(when string) {
	begin := time.Now()
	for since := begin; time.Since(since) < stableFor; time.Sleep(50 * time.Millisecond) {
		if _, once := s.gatesPerNode(); s.allListAlive(len(s.living())) && s.converged() && once {
			continue
		}
		since = time.Now()
		if since.Sub(begin) > healLimit {
			for _, n := range s.living() {
				events := n.received()
				n.clearEvents()
				n.events = slices.DeleteFunc(events, func(e node.Event) bool { return e.Plate != "" || e.Kind == node.LotOver })
			}
			s.t.Fatalf("no agreement within %v %s\n%s\nthe stretch:\n%s", healLimit, when, s.dump(), s.logText())
		}
	}
	s.logf("agreed %v %s", time.Since(begin)-stableFor, when)
}

// removeOldVehicles makes room in the lot, and drops events that the test has not checked.
func (s *sim) removeOldVehicles() {
	nodes := s.living()
	for _, n := range nodes {
		n.mu.Lock()
		n.events = nil
		n.mu.Unlock()
	}
	plates := slices.Sorted(maps.Keys(nodes[0].EntryDots()))
	for i, p := range plates[:max(0, len(plates)-10)] {
		n := nodes[i%len(nodes)]
		x := &request{node: n, out: true, plate: p, begin: time.Now(), before: n.Traces(p)}
		s.model.addRequest(x)
		_, x.err = n.TrackExit(context.Background(), p, 0)
		x.end, x.after, x.answered = time.Now(), n.Traces(p), true
		s.model.checkAnswer(x)
	}
}
