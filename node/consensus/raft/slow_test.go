package raft

import (
	"errors"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// With about 400 ms of latency, every member must still serve reads and writes, both before and after a leader failover.
func TestSlowLinks(t *testing.T) {
	play(t, 20, func(w *world) {
		w.network.delay, w.network.least = 400*time.Millisecond, 390*time.Millisecond
		w.startGroup(3 + 2*w.rng.IntN(2))
		check := func() {
			for _, p := range w.living() {
				isRead := false
				w.step(p, Input{Reads: []*Read{{Answer: func(err error) {
					if isRead = err == nil; !isRead {
						w.fail("%d refuses a read: %v", p.number, err)
					}
				}}}})
				w.enter(p, "1")
				w.runUntil(time.Second, "an answered read", func() bool { return isRead })
			}
		}
		check()
		leader := w.leader()
		w.kill(leader)
		w.runUntil(6*time.Second, "a new leader", func() bool {
			for _, p := range w.living() {
				if p.leader == 0 || p.leader == leader.id {
					return false
				}
			}
			return true
		})
		check()
	})
}

// The history must stay linearizable under random faults, as in TestRounds, even with latencies of up to 400 ms. Every
// process must accept a write at the end.
func TestSlowRounds(t *testing.T) {
	play(t, 40, func(w *world) {
		w.network = randomNetwork(w.rng)
		w.network.delay = time.Duration(5+w.rng.IntN(396)) * time.Millisecond
		w.logf("messages take up to %v", w.network.delay)
		w.startGroup(3 + 2*w.rng.IntN(2))
		w.disturbClients()
		w.network.loss = 0
		w.run(snapshotTimeout) // until the leader has resent whatever was lost
		for _, p := range w.living() {
			w.enter(p, "1")
		}
		w.checkHistory(0)
	})
}

// Even if an fsync takes up to a second, overlapping requests must all succeed, and a dead leader must be replaced in a
// single election.
func TestSlowDisks(t *testing.T) {
	play(t, 20, func(w *world) {
		w.hasDisks, w.syncTime = true, []time.Duration{50, 300, 1000}[w.rng.IntN(3)]*time.Millisecond
		w.network.least = w.network.delay - 1 // messages keep their order, as on a connection
		for range 3 + 2*w.rng.IntN(2) {
			w.start().maxEntries = defaultMaxEntries
		}
		w.runUntil(30*time.Second, "one group of all", w.isOneGroup)
		w.enter(w.leader(), "1")
		leader, term := w.leader(), w.leader().term
		check := func(err error) {
			if err != nil {
				w.fail("a request has failed: %v", err)
			}
		}
		for range 200 {
			all := w.living()
			w.step(all[w.rng.IntN(len(all))], Input{
				Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, err error) { check(err) }}}, Reads: []*Read{{Answer: check}},
			})
			w.run(30 * time.Millisecond)
		}
		w.run(maxRequestTimeout)
		w.kill(leader)
		w.runUntil(2*time.Second+2*w.syncTime, "a new leader", func() bool { return w.follower().leader != 0 && w.follower().leader != leader.id })
		w.enter(w.follower(), "2")
		if w.leader().term != term+1 {
			w.fail("the group went from term %d to term %d", term, w.leader().term)
		}
	})
}

// If a voter's disk hangs, a write submitted to that voter must time out with ErrUnknown. Another voter must still
// accept writes.
func TestHangingDisk(t *testing.T) {
	playWithDisks(t, 6, func(w *world) {
		w.startGroup(3)
		w.run(time.Second)
		stalled := w.procs[w.rng.IntN(3)]
		stalled.disk.isBusy = true
		var result error
		w.step(stalled, Input{Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, err error) { result = err }}}})
		w.runUntil(2*time.Second, "an unknown result", func() bool { return errors.Is(result, ErrUnknown) })
		w.enter(w.procs[stalled.number%3], "2")
	})
}

// A member must not acknowledge entries until it has synced them. Apart from pre-votes, it must not send any message
// until it has synced that message's term.
func TestMessagesFollowSyncs(t *testing.T) {
	play(t, 10, func(w *world) {
		w.hasDisks, w.syncTime = true, 200*time.Millisecond
		w.network.isLost = func(from *proc, f Frame) bool {
			stored := New(Config{Machine: newTestState(), Rand: w.rng, Log: from.Log, Disk: w.newDisk()}, w.now)
			if err := stored.Recover(from.disk.records[:from.disk.synced]); err != nil || stored.storage == nil {
				w.fail("%d sends %v without a log on its disk: %v", from.number, f.message, err)
			}
			kind := f.message.GetType()
			last, _ := stored.storage.LastIndex()
			if kind != raftpb.MsgPreVote && kind != raftpb.MsgPreVoteResp && f.message.GetTerm() > stored.term ||
				kind == raftpb.MsgAppResp && !f.message.GetReject() && f.message.GetIndex() > last {
				w.fail("%d sends %v, but has synced only term %d and index %d", from.number, f.message, stored.term, last)
			}
			return false
		}
		w.startGroup(3)
		w.enter(w.follower(), "1")
		w.kill(w.leader())
		w.enter(w.follower(), "2")
	})
}

// Slow disks extend the request timeout, but a process that is about to leave must not wait that long.
func TestLeavingProcessWaitsLess(t *testing.T) {
	play(t, 1, func(w *world) {
		w.hasDisks, w.syncTime = true, time.Second
		w.startGroup(2)
		w.enter(w.leader(), "1")
		w.follower().disk.isBusy = true
		var result error
		w.step(w.leader(), Input{Writes: []*Write{{Command: []byte("+2"), Answer: func(_ any, err error) { result = err }}}})
		if w.run(minRequestTimeout + tick); result != nil {
			w.fail("the request has ended early: %v", result)
		}
		if w.step(w.leader(), Input{MustHurry: true}); !errors.Is(result, ErrUnknown) {
			w.fail("the request has the result %v", result)
		}
	})
}
