package clustertest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/node"
	"parking/node/disk"
	"parking/node/lab/testkit"
	"parking/node/lab/verdict"
)

const (
	raftUsers = 16
	raftSpell = 20 * time.Second // how long the users and the faults last
	// raftRounds is the number of rounds without -sim.rounds.
	raftRounds = 8
)

// Clusters of 3 to 5 nodes keep the lot with the ledger "raft". 16 users let vehicles in and out and read the lot, at
// random nodes, while nodes die, leave, stop for a while, and lose their network. In half of the rounds, all links are
// slow. Then all answers must fit one order.
//
// The seed determines the commands and faults, but not the order of goroutines at one moment. For a long run, use
// go test ./node/clustertest -run '^TestSimulationOfRaft$' -sim.rounds=500.
func TestSimulationOfRaft(t *testing.T) { playRaftRounds(t, raftRounds, newRaftSim) }

// This test does the same as TestSimulationOfRaft, but the nodes have disks. So any number of them may die or lose
// power at the same moment. In half of the rounds, syncs take up to a second. In all rounds, some syncs hang.
func TestSimulationOfDisks(t *testing.T) {
	playRaftRounds(t, raftRounds/2, func(l *lab) *raftSim {
		s := newRaftSim(l)
		s.disks = l.addDisks(node.RaftLedger, []int{0, 5000}[l.rand.IntN(2)])
		s.syncTime = time.Duration(l.rand.Int64N(int64([]time.Duration{10 * time.Millisecond, time.Second}[l.rand.IntN(2)])))
		s.logf("syncs take up to %v", s.syncTime)
		for _, x := range s.slots {
			syncTime := s.syncTime / time.Duration(1+l.rand.IntN(2))
			s.disks.byName[x.name] = &disk.Memory{BeforeSync: func() error {
				s.mu.Lock()
				hangsUntil := s.hangsUntil[x.name]
				s.mu.Unlock()
				time.Sleep(max(syncTime, time.Until(hangsUntil)))
				return nil
			}}
		}
		return s
	})
}

// playRaftRounds plays the given number of clusters, unless flags ask for another number.
func playRaftRounds(t *testing.T, rounds int, newSim func(*lab) *raftSim) {
	if testkit.Race || !testkit.Long {
		rounds /= 4
	}
	rounds = cmp.Or(*simRounds, rounds)
	seed := testkit.SeedFrom(t, *simSeed)
	sum := raftTally{counts: make(map[string]int)}
	t.Run("rounds", func(t *testing.T) {
		for i := range rounds {
			seed := seed + uint64(i)
			t.Run(fmt.Sprintf("sim.seed=%d", seed), func(t *testing.T) {
				t.Parallel()
				inLabWithSeed(t, seed, func(t *testing.T, l *lab) { newSim(l).round(&sum) })
			})
		}
	})
	t.Logf("%d rounds: %v", rounds, sum.counts)
}

// raftTally counts the faults and the answers of all rounds.
type raftTally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (s *raftTally) add(counts map[string]int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for what, n := range counts {
		s.counts[what] += n
	}
}

// raftSim runs one cluster with the ledger "raft".
type raftSim struct {
	*lab
	slots    []*slot
	disks    *disks        // nil if the nodes keep their logs in memory
	syncTime time.Duration // how long a sync of the slowest disk takes, unless it hangs
	replays  *replays
	history  answers
	began    time.Time
	healAt   time.Time // when the test heals the kept partitions; zero without one
	isWhole  bool      // the group had all its voters after the last death

	mu         sync.Mutex
	counts     map[string]int
	log        []string
	hangsUntil map[string]time.Time // until when the syncs of each node hang
}

func newRaftSim(l *lab) *raftSim {
	s := &raftSim{lab: l, replays: newReplays(), counts: make(map[string]int), hangsUntil: make(map[string]time.Time), began: time.Now()}
	for i := range 3 + l.rand.IntN(3) {
		s.slots = append(s.slots, &slot{name: fmt.Sprintf("node-%d", i+1), port: 7001 + i})
	}
	l.configure = func(c *node.Config) {
		c.Ledger, c.Spaces.Value, c.Gossip = node.RaftLedger, raftSpaces, 50*time.Millisecond
	}
	l.beforeRun = s.replays.observe
	return s
}

func (s *raftSim) logf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = append(s.log, fmt.Sprintf("%9.3fs ", time.Since(s.began).Seconds())+fmt.Sprintf(format, args...))
}

func (s *raftSim) fail(wrong ...string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.slots {
		if x.up {
			s.log = append(s.log, fmt.Sprintf("%s: %+v", x.name, x.node.Status()))
		}
	}
	s.t.Fatalf("%s\n%s", strings.Join(wrong, "\n"), strings.Join(s.log, "\n"))
}

// round lets the users and the faults do their work, ends all faults, and checks the result.
func (s *raftSim) round(sum *raftTally) {
	for _, x := range s.slots {
		s.launch(x)
	}
	s.await("one group with all its voters", 10*time.Second, s.isHealthy)
	if s.rand.IntN(2) == 0 {
		delay := time.Duration(5+s.rand.IntN(396)) * time.Millisecond
		s.logf("messages take %v", delay)
		s.net.SetDelay(delay)
	}
	var users sync.WaitGroup
	ends := time.Now().Add(raftSpell)
	for id := range raftUsers {
		users.Go(func() { s.use(id, ends) })
	}
	s.disturb(ends)
	users.Wait()
	s.repair()
	s.await("one group with all its voters", 20*time.Second, s.isHealthy)
	// While links are slow and fail, the group may refuse everything. Afterwards each node must change the lot again.
	for _, x := range s.slots {
		try := 0
		s.await("a change that "+x.name+" confirms", 10*time.Second, func() bool {
			try++
			return s.move(raftUsers, x.node, try/2%raftPlates, 1, try%2 == 1, false) == "ok"
		})
	}
	for _, x := range s.slots {
		for plate := range raftPlates {
			s.read(raftUsers, x.node, plate)
		}
	}
	if !s.converged() {
		s.fail("the copies of the lot differ")
	}
	if wrong := slices.Concat(s.replays.wrong, s.history.check()); len(wrong) > 0 {
		s.fail(wrong...)
	}
	report := s.verdict(s.slots[0].node) // may be inconclusive, because the verdict does not know the faults of this test
	s.count("verdict " + string(report.Outcome))
	for _, c := range report.Checks {
		if c.Worst() == verdict.Broken {
			s.fail(fmt.Sprintf("the verdict on %s: %s", c.Name, c.Text))
		}
	}
	sum.add(s.counts)
}

func (s *raftSim) count(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[what]++
}

// await blocks until a condition holds, and fails the test if it does not hold in time. Slow disks add to the limit,
// because a group needs up to 20 syncs until it has all its voters.
func (s *raftSim) await(what string, limit time.Duration, holds func() bool) {
	s.t.Helper()
	limit += 20 * s.syncTime
	if !testkit.Poll(limit, holds) {
		s.fail(fmt.Sprintf("after %v there is still not %s", limit, what))
	}
}

// isHealthy reports whether all nodes are ready and belong to one group, in which as many of them vote as should. The
// list of voters alone is not enough. It shows a new voter at once, but the dead voter counts until the new one is ready.
func (s *raftSim) isHealthy() bool {
	wanted, voters, leaders := 3, 0, make(map[string]bool)
	if len(s.slots) >= 5 {
		wanted = 5
	}
	for _, x := range s.slots {
		if !x.up {
			return false
		}
		g := x.node.Status().Group
		if ready, _ := x.node.Readiness(); !ready || len(g.Voters) != wanted || len(g.Voters)+len(g.Learners) != len(s.slots) {
			return false
		}
		if g.IsVoter {
			voters++
		}
		leaders[g.Leader] = true
	}
	return voters == wanted && len(leaders) == 1 && !leaders[""]
}

// launch starts a node after its previous process has ended.
func (s *raftSim) launch(x *slot) {
	if x.node != nil {
		err := <-x.node.done
		x.node.done <- err
	}
	time.Sleep(time.Until(s.hangsUntil[x.name])) // a node cannot start while its disk hangs
	life := s.launchAt(x.port, x.name)
	s.mu.Lock()
	x.node, x.up = life, true
	s.mu.Unlock()
	s.logf("%s starts", x.name)
}

// running returns the nodes that the test has started and not ended.
func (s *raftSim) running() (up []*testNode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.slots {
		if x.up {
			up = append(up, x.node)
		}
	}
	return up
}
