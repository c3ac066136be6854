package raft

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// enter submits a vehicle through p and runs the world until the write succeeds.
func (w *world) enter(p *proc, plate string) {
	w.t.Helper()
	err := errors.New("no answer")
	w.step(p, Input{Writes: []*Write{{Command: []byte("+" + plate), Answer: func(_ any, e error) { err = e }}}})
	w.runUntil(maxRequestTimeout, "an accepted vehicle", func() bool { return err == nil })
}

// A member that loses contact with the leader must keep its log, because it may hold the last copy of a committed
// entry. Here one follower misses the write, the other is isolated for a while, and the leader dies.
func TestLogOutlivesALostLeader(t *testing.T) {
	play(t, 10, func(w *world) {
		w.startGroup(3)
		leader := w.leader()
		keeper, late := w.procs[leader.number%3], w.procs[(leader.number+1)%3]
		w.isolate(late, 6*time.Second, true, true)
		w.enter(leader, "1")
		w.run(100 * time.Millisecond) // until keeper learns of the commit
		w.isolate(keeper, 4*time.Second, true, true)
		w.run(3 * time.Second)
		w.kill(leader)
		w.runUntil(10*time.Second, "a new leader", func() bool { return late.leader != 0 && late.leader == keeper.leader })
		w.runUntil(5*time.Second, "a late member with the vehicle", func() bool { return late.state.plates["1"] })
	})
}

// A new process must catch up even if its acknowledgement of the leader's snapshot is lost.
func TestLostConfirmationOfSnapshot(t *testing.T) {
	play(t, 10, func(w *world) {
		w.startGroup(3)
		for _, p := range w.procs {
			p.maxEntries = 40
		}
		for range 60 {
			w.enter(w.procs[0], "1")
		}
		late, lost := w.start(), 0
		w.network.isLost = func(from *proc, f Frame) bool {
			if from != late || lost > 0 || f.message.GetType() != raftpb.MsgAppResp || f.message.GetReject() {
				return false
			}
			lost++
			return true
		}
		w.runUntil(time.Second, "a lost confirmation", func() bool { return lost == 1 })
		w.enter(w.procs[0], "2")
		w.runUntil(10*time.Second, "equal states", w.isConverged)
	})
}

// A follower must catch up from a fresh snapshot each time it falls behind the leader's compacted log, not just the
// first time.
func TestMemberFallsBehindAgain(t *testing.T) {
	play(t, 5, func(w *world) {
		w.startGroup(3)
		for _, p := range w.procs {
			p.maxEntries = 40
		}
		for round := range 3 {
			leader := w.leader()
			w.isolate(w.procs[leader.number%3], 4*time.Second, true, true)
			for range 60 {
				w.enter(leader, strconv.Itoa(round))
			}
			w.run(4 * time.Second)
			w.runUntil(10*time.Second, "equal states", w.isConverged)
		}
	})
}

// A new process must not count as joined until it holds the same vehicles as the group.
func TestJoinedProcessHasLog(t *testing.T) {
	play(t, 20, func(w *world) {
		w.network = randomNetwork(w.rng)
		w.network.loss = 0
		w.startGroup(3)
		for i := range 60 {
			w.enter(w.procs[0], strconv.Itoa(i%testSpaces))
		}
		late := w.start()
		w.runUntil(10*time.Second, "a process that takes part", func() bool {
			if late.startup.hasJoined && late.state.list() != w.procs[0].state.list() {
				w.fail("the new process takes part too early")
			}
			return late.startup.hasJoined
		})
	})
}
