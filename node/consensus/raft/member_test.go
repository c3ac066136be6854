package raft

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"parking/node/testkit"

	"go.etcd.io/raft/v3/raftpb"
)

var (
	simSeed   = flag.Uint64("sim.seed", 0, "seed of the simulations (0: see testkit.Seed)")
	simRounds = flag.Int("sim.rounds", 0, "number of rounds of each simulation (0: a few)")
)

// play runs the simulation f once per round, each time with a different seed. Without -tags long, it runs only a
// twentieth of the rounds. To reproduce a round, pass -sim.seed and -sim.rounds=1.
func play(t *testing.T, rounds int, f func(*world)) {
	seed := testkit.SeedFrom(t, *simSeed)
	if !testkit.Long {
		rounds = (rounds + 19) / 20
	}
	for i := range cmp.Or(*simRounds, rounds) {
		seed := seed + uint64(i)
		t.Run(fmt.Sprintf("sim.seed=%d", seed), func(t *testing.T) { f(newWorld(t, seed)) })
	}
}

// disturbClients runs clients for 20 seconds while injecting random faults, then waits for the processes to converge.
func (w *world) disturbClients() {
	until := w.now.Add(20 * time.Second)
	for id := range 16 {
		w.client(id, until)
	}
	for w.now.Before(until) {
		w.run(time.Duration(w.rng.IntN(2500)) * time.Millisecond)
		w.disturb()
	}
	w.run(7 * time.Second) // until every request has been answered or timed out
	w.runUntil(15*time.Second, "one group of all", w.isOneGroup)
	w.runUntil(10*time.Second, "equal states", w.isConverged)
}

// The clients' history must stay linearizable while processes die, leave, pause or lose links, in groups of three to seven.
func TestRounds(t *testing.T) {
	play(t, 40, func(w *world) {
		w.network = randomNetwork(w.rng)
		w.startGroup(3 + w.rng.IntN(5))
		w.disturbClients()
		w.checkHistory(100)
	})
}

// Processes that start together must end up in one group without losing an acknowledged command, even if clients write
// during bootstrap and some processes pause.
func TestBootstrap(t *testing.T) {
	play(t, 200, func(w *world) {
		w.slow = 400 * time.Millisecond
		count := 2 + w.rng.IntN(6)
		for range count {
			w.after(time.Duration(w.rng.IntN(100))*time.Millisecond, func() {
				p := w.start()
				if w.rng.IntN(8) == 0 {
					w.after(time.Duration(w.rng.IntN(1000))*time.Millisecond, func() { w.pause(p, time.Duration(w.rng.IntN(3000))*time.Millisecond) })
				}
			})
		}
		w.run(100 * time.Millisecond)
		for id := range 3 {
			w.client(id, w.now.Add(3*time.Second))
		}
		w.run(8 * time.Second)
		w.runUntil(6*time.Second, "one group of all", w.isOneGroup)
		w.run(4 * time.Second)
		w.checkHistory(0)
	})
}

// Two processes that start in the same millisecond can draw the same ID. They must still become distinct members of one
// group.
func TestEqualIDs(t *testing.T) {
	play(t, 40, func(w *world) {
		for range 2 + w.rng.IntN(6) {
			w.start()
		}
		order := w.rng.Perm(len(w.procs))
		w.procs[order[0]].id = w.procs[order[1]].id
		w.runUntil(15*time.Second, "one group of all", w.isOneGroup)
		for _, p := range w.procs {
			w.enter(p, strconv.Itoa(p.number%testSpaces))
		}
		w.runUntil(time.Second, "equal states", w.isConverged)
	})
}

// If a peer with the leader's ID appears after bootstrap, the leader must keep its ID and leave the configuration alone.
func TestPeerWithIDOfLeader(t *testing.T) {
	w := newWorld(t, 1)
	w.startGroup(3)
	leader := w.leader()
	id, index := leader.id, leader.storage.confIndex
	w.step(leader, Input{Peers: append(slices.Clone(leader.GroupMember.peers), Peer{ID: id})})
	w.run(3 * time.Second)
	if leader.id != id || leader.storage.confIndex != index {
		w.fail("the leader has changed its ID or the roster")
	}
}

// If a group's first leader is paused while promoting a second voter, that voter may give up and leave. Once resumed,
// the leader must not wait forever for the missing voter.
func TestLeaderPausesDuringBootstrap(t *testing.T) {
	play(t, 60, func(w *world) {
		var first *proc
		delay := time.Duration(w.rng.IntN(3000)) * time.Microsecond
		w.network.isLost = func(from *proc, f Frame) bool {
			entries := f.message.GetEntries()
			isConfChange := len(entries) > 0 && entries[len(entries)-1].GetType() == raftpb.EntryConfChangeV2
			if first == nil && isConfChange && len(from.conf.learners) > 0 {
				first = from // the first process to promote a learner
				w.after(delay, func() { w.pause(from, orphanDelay+time.Duration(w.rng.IntN(3000))*time.Millisecond) })
			}
			return false
		}
		for range 2 + w.rng.IntN(2) {
			w.open(w.start())
		}
		w.run(orphanDelay + 5*time.Second)
		w.runUntil(20*time.Second, "one group of all", w.isOneGroup)
		w.enter(first, "1")
	})
}

// Once a majority of diskless voters has died, the survivors may be missing acknowledged writes. They must not serve
// any request, even after new processes start.
func TestSurvivorRefuses(t *testing.T) {
	play(t, 10, func(w *world) {
		w.startGroup(3 + w.rng.IntN(3))
		w.client(0, w.now.Add(time.Second))
		w.run(8 * time.Second)
		voters := w.procs[0].conf.voters
		for _, p := range w.living() {
			if slices.Contains(voters[:len(voters)/2+1], p.id) {
				w.kill(p)
			}
		}
		w.start()
		w.start()
		before := len(w.history)
		for id := range 4 {
			w.client(id, w.now.Add(10*time.Second))
		}
		w.run(17 * time.Second)
		for _, o := range w.history[before:] {
			if o.Output != nil {
				w.fail("the group has lost its majority, but answers %v to %v", o.Output, o.Input)
			}
		}
	})
}

func TestOneProcessRefuses(t *testing.T) {
	w := newWorld(t, 1)
	p, refusals := w.start(), 0
	w.run(time.Second)
	refuse := func(err error) {
		if errors.Is(err, ErrTooFew) {
			refusals++
		}
	}
	w.step(p, Input{
		Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, err error) { refuse(err) }}},
		Reads:  []*Read{{Answer: refuse}},
	})
	if refusals != 2 {
		t.Errorf("it refused %d of 2 requests", refusals)
	}
}

// A process that bootstraps a group but can't reach anyone remains its only voter. It must refuse writes, because it
// may later have to abandon that group for another.
func TestLoneVoterRefusesWrites(t *testing.T) {
	w := newWorld(t, 1)
	w.network.loss = 1
	first := w.start()
	w.run(10 * time.Millisecond)
	w.start()
	w.runUntil(2*time.Second, "a bootstrapped group", func() bool { return first.leader == first.id })
	err := errors.New("no answer")
	w.step(first, Input{Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, e error) { err = e }}}})
	w.run(3 * time.Second)
	if !errors.Is(err, ErrTooFew) {
		t.Errorf("writing to the only voter: got %v, want ErrTooFew", err)
	}
	w.network.loss = 0
	w.runUntil(5*time.Second, "one group of all", w.isOneGroup)
}

// In a rolling restart, each process is killed as soon as the previous one's replacement reports that this is safe
// (canTolerateFailure). The group must keep accepting writes rather than wait for a dead process's vote.
func TestReplaceEachProcess(t *testing.T) {
	play(t, 40, func(w *world) {
		w.startGroup(3)
		w.network.delay = time.Duration(1+w.rng.IntN(200)) * time.Millisecond
		for i := range 6 {
			w.kill(w.living()[0])
			if w.rng.IntN(2) == 0 {
				w.run(time.Second)
			}
			p := w.start()
			w.runUntil(15*time.Second, "a process that takes part", p.canTolerateFailure)
			w.enter(p, strconv.Itoa(i%testSpaces))
		}
	})
}

// A learner never starts an election, but it must still notice when the leader goes silent and report that there is no
// leader.
func TestSilentLearner(t *testing.T) {
	w := newWorld(t, 1)
	w.startGroup(4)
	learner := w.procs[slices.IndexFunc(w.procs, func(p *proc) bool { return slices.Equal(p.conf.learners, []ID{p.id}) })]
	w.isolate(learner, 3*time.Second, true, false)
	w.runUntil(2*time.Second, "a learner without a leader", func() bool { return learner.leader == 0 })
	w.runUntil(3*time.Second, "a learner with a leader", func() bool { return learner.leader != 0 })
}

// A leader that was deposed while paused still believes it is the leader when it resumes. It must not serve a read that
// misses its successor's write.
func TestReadAtFormerLeader(t *testing.T) {
	play(t, 10, func(w *world) {
		w.startGroup(3)
		former := w.leader()
		other := w.procs[former.number%3]
		w.pause(former, 4*time.Second)
		w.runUntil(3*time.Second, "a new leader", func() bool { return other.leader != 0 && other.leader != former.id })
		w.enter(other, "1")

		isAnswered := false
		read := &Read{Answer: func(err error) {
			isAnswered = true
			if err == nil && !former.state.plates["1"] {
				w.fail("the former leader answers a read without the vehicle")
			}
		}}
		former.missed = slices.Insert(former.missed, 0, Input{Reads: []*Read{read}}) // deliver the read before any news of the new leader
		w.runUntil(10*time.Second, "an answer", func() bool { return isAnswered })
	})
}
