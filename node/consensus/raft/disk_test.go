package raft

import (
	"errors"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// playWithDisks is like play, but gives each process a disk.
func playWithDisks(t *testing.T, rounds int, f func(*world)) {
	play(t, rounds, func(w *world) {
		w.hasDisks, w.syncTime = true, time.Duration(w.rng.Int64N(int64(10*time.Millisecond)))
		f(w)
	})
}

func (w *world) follower() *proc {
	all := w.living()
	return all[slices.IndexFunc(all, func(p *proc) bool { return p.isVoter && p.leader != p.id })]
}

// The clients' history must stay linearizable while links and disks fail and any number of processes lose power, even
// during an fsync. The group must recover once the processes are back.
func TestPowerCuts(t *testing.T) {
	playWithDisks(t, 8, func(w *world) {
		w.network = randomNetwork(w.rng)
		w.startGroup(2 + w.rng.IntN(4))
		until := w.now.Add(20 * time.Second)
		for id := range 16 {
			w.client(id, until)
		}
		w.onStop = func(p *proc) {
			if !errors.Is(p.Err(), errTestDisk) {
				w.fail("%d has stopped: %v", p.number, p.Err())
			}
			w.cutPower(p)
			w.after(time.Second, func() { w.restart(p) })
		}
		for w.now.Before(until) {
			w.run(time.Duration(w.rng.IntN(3000)) * time.Millisecond)
			all := w.living()
			w.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			switch kind := w.rng.IntN(4); {
			case len(all) == 0:
			case kind == 0:
				w.isolate(all[0], time.Duration(w.rng.IntN(3000))*time.Millisecond, true, true)
			case kind == 1:
				all[0].disk.failsIn = 1 + w.rng.IntN(5)
			default:
				for _, p := range all[:1+w.rng.IntN(len(all))] {
					w.cutPower(p)
					w.after(time.Duration(w.rng.IntN(1000))*time.Millisecond, func() { w.restart(p) })
				}
			}
		}
		for _, p := range w.living() {
			p.disk.failsIn = 0
		}
		w.run(7 * time.Second) // until every request has been answered or timed out
		w.runUntil(15*time.Second, "one group of all", w.isOneGroup)
		w.runUntil(10*time.Second, "equal states", w.isConverged)
		w.checkHistory(16)
	})
}

// The processes must still form one working group if they all lose power at a random point during bootstrap.
func TestPowerCutDuringBootstrap(t *testing.T) {
	playWithDisks(t, 100, func(w *world) {
		for range 2 + w.rng.IntN(3) {
			w.start()
		}
		w.run(time.Duration(w.rng.IntN(800)) * time.Millisecond)
		for _, p := range w.living() {
			w.cutPower(p)
			w.restart(p)
		}
		w.runUntil(15*time.Second, "one group of all", w.isOneGroup)
		w.enter(w.living()[0], "1")
	})
}

// If every process loses power just after a command is acknowledged, the command must survive, whichever majority restarts.
func TestConfirmedCommandSurvivesPowerCut(t *testing.T) {
	playWithDisks(t, 20, func(w *world) {
		w.startGroup(3)
		all := w.living()
		w.step(w.leader(), Input{Writes: []*Write{{Command: []byte("+1"), Answer: func(any, error) {
			for _, p := range all {
				w.cutPower(p)
			}
		}}}})
		w.runUntil(time.Second, "a confirmation", func() bool { return all[0].isDead })
		missing := w.rng.IntN(3)
		a, b := w.restart(all[(missing+1)%3]), w.restart(all[(missing+2)%3])
		w.runUntil(5*time.Second, "the vehicle at both processes", func() bool { return a.state.plates["1"] && b.state.plates["1"] })
	})
}

// A member that loses power just after voting must not vote for another candidate in the same term.
func TestVoteSurvivesPowerCut(t *testing.T) {
	playWithDisks(t, 5, func(w *world) {
		w.startGroup(3)
		w.run(time.Second)
		voter, candidates := w.follower(), w.living()
		candidates = slices.DeleteFunc(candidates, func(p *proc) bool { return p == voter })
		term := voter.term + 1
		getsVote := func(candidate *proc) bool {
			last, _ := voter.storage.LastIndex()
			isGranted := false
			w.network.isLost = func(from *proc, f Frame) bool {
				isGranted = isGranted || from == voter && f.message.GetType() == raftpb.MsgVoteResp && !f.message.GetReject()
				return true
			}
			w.step(voter, Input{Frames: []Frame{{voter.id, voter.group, true, &raftpb.Message{
				Type: raftpb.MsgVote.Enum(), From: &candidate.id, To: &voter.id, Term: &term, LogTerm: new(term - 1), Index: &last,
			}}}})
			for end := w.now.Add(20 * time.Millisecond); !isGranted && w.now.Before(end); {
				w.run(100 * time.Microsecond)
			}
			return isGranted
		}
		voter.forgetLeader()
		if !getsVote(candidates[0]) {
			w.fail("the first candidate gets no vote")
		}
		w.cutPower(voter)
		if voter = w.restart(voter); getsVote(candidates[1]) {
			w.fail("the member has voted twice in term %d", term)
		}
	})
}

// The writes that a member proposes after a restart must not be dropped as duplicates of those that it proposed before.
func TestWritesAfterRestart(t *testing.T) {
	playWithDisks(t, 5, func(w *world) {
		w.startGroup(3)
		p := w.follower()
		for _, plate := range []string{"1", "2", "3", "4"} {
			w.enter(p, plate)
			w.cutPower(p)
			p = w.restart(p)
		}
		w.runUntil(5*time.Second, "all vehicles", func() bool { return p.state.list() == "1,2,3,4" })
	})
}

// A member that has restarted must ignore a delayed ReadIndex response to a request from before the restart. Otherwise
// a read could miss a write that was acknowledged in between.
func TestLateAnswerToFormerProcess(t *testing.T) {
	playWithDisks(t, 5, func(w *world) {
		w.startGroup(3)
		leader, p := w.leader(), w.follower()
		read := func(answer func(error)) { w.step(p, Input{Reads: []*Read{{Answer: answer}}}) }
		// A response also answers all lower-numbered requests, so give the delayed one a high number.
		for range 10 {
			read(func(error) {})
			w.run(100 * time.Millisecond)
		}
		var late []Frame
		w.network.isLost = func(_ *proc, f Frame) bool {
			if f.To == p.id && f.message.GetType() == raftpb.MsgReadIndexResp {
				late = append(late, f)
			}
			return f.To == p.id && f.message.GetType() != raftpb.MsgHeartbeat
		}
		read(func(error) {})
		w.runUntil(time.Second, "an answer of the leader", func() bool { return len(late) > 0 })
		w.kill(p)
		w.enter(leader, "1")
		p = w.restart(p)
		w.runUntil(time.Second, "a leader", func() bool { return p.leader != 0 })
		isAnswered := false
		read(func(err error) {
			if isAnswered = true; err == nil && !p.state.plates["1"] {
				w.fail("the read lacks a confirmed vehicle")
			}
		})
		w.run(100 * time.Millisecond)
		w.step(p, Input{Frames: late[:1]})
		w.runUntil(maxRequestTimeout, "an answer to the read", func() bool { return isAnswered })
	})
}

// A voter with a disk may come back, so it must keep its vote for restartTimeout after it dies or leaves. A learner
// must then replace it, and the old voter must rejoin as a learner.
func TestVoterWithDiskIsReplacedLate(t *testing.T) {
	playWithDisks(t, 6, func(w *world) {
		w.startGroup(4)
		gone := []*proc{w.leader(), w.follower()}[w.rng.IntN(2)]
		[]func(*proc){w.kill, w.leave}[w.rng.IntN(2)](gone)
		isVoter := func() bool { return slices.Contains(w.leader().conf.voters, gone.id) }
		if w.run(restartTimeout - time.Second); !isVoter() {
			w.fail("the voter was replaced too early")
		}
		w.runUntil(5*time.Second, "another voter", func() bool { return !isVoter() })
		w.enter(w.leader(), "1")
		back := w.restart(gone)
		w.runUntil(5*time.Second, "one group of all", w.isOneGroup)
		w.enter(back, "2")
		if back.isVoter || back.state.list() != "1,2" {
			w.fail("the former voter has %q", back.state.list())
		}
	})
}

// A process may restart with the disk of an old group while a new one is running. If users have written to both, it
// must stop with ErrOtherGroup and leave the new group working.
func TestDiskOfOtherGroup(t *testing.T) {
	playWithDisks(t, 5, func(w *world) {
		w.startGroup(3)
		old := w.leader()
		w.enter(old, "1")
		for _, p := range w.living() {
			w.kill(p)
		}
		w.startGroup(3)
		w.enter(w.leader(), "2")
		w.onStop = w.kill
		stranger := w.restart(old)
		w.runUntil(time.Second, "a stopped process", func() bool { return errors.Is(stranger.Err(), ErrOtherGroup) })
		w.enter(w.leader(), "3")
	})
}

// If a process's disk belongs to an old group that no user ever wrote to, the process must join the running group
// instead. It must still be in that group after another restart.
func TestUnchangedDiskOfOtherGroup(t *testing.T) {
	playWithDisks(t, 10, func(w *world) {
		w.startGroup(3)
		old := w.living()
		for _, p := range old {
			w.kill(p)
		}
		w.startGroup(3)
		w.enter(w.leader(), "1")
		var back []*proc
		for _, p := range old[:1+w.rng.IntN(3)] {
			back = append(back, w.restart(p))
		}
		w.runUntil(10*time.Second, "one group of all", w.isOneGroup)
		for _, p := range back {
			w.kill(p)
			p = w.restart(p)
			w.runUntil(10*time.Second, "the running lot", func() bool { return w.isOneGroup() && p.state.list() == "1" })
		}
	})
}

// If a process was down for all of its group's writes, the group looks unused to it. Even so, it must not switch
// groups, because a peer that has those writes needs its vote.
func TestUnchangedDiskOfChangedGroup(t *testing.T) {
	playWithDisks(t, 10, func(w *world) {
		w.startGroup(3)
		w.run(time.Second)
		behind, ahead := w.follower(), w.leader()
		w.kill(behind)
		w.enter(ahead, "1")
		for _, p := range w.living() {
			w.kill(p)
		}
		behind = w.restart(behind)
		own := Peer{ID: ahead.id, Group: ahead.group, HasDisk: true, IsRecovering: true}
		w.step(behind, Input{Peers: []Peer{own, {ID: 1, Group: 1, HasServed: true, IsUnchanged: true}}})
		if behind.group != ahead.group || behind.Err() != nil {
			w.fail("the process has left its group, or has stopped: %v", behind.Err())
		}
	})
}

// A process whose disk has been rolled back to an older copy must stop with ErrLostEntries.
func TestOldCopyOfDisk(t *testing.T) {
	playWithDisks(t, 5, func(w *world) {
		w.startGroup(3)
		p := w.follower()
		old := p.disk.copy(len(p.disk.records))
		w.enter(p, "1")
		w.run(100 * time.Millisecond)
		w.kill(p)
		w.onStop = w.kill
		p = w.startWith(old)
		w.runUntil(time.Second, "a stopped process", func() bool { return errors.Is(p.Err(), ErrLostEntries) })
	})
}

// After a disk error, a member must not acknowledge anything or write to the disk again.
func TestMemberStopsAfterDiskError(t *testing.T) {
	playWithDisks(t, 5, func(w *world) {
		w.startGroup(2)
		w.run(time.Second)
		p := w.follower()
		records := len(p.disk.records)
		p.disk.failsIn, w.onStop = 1, func(*proc) {}
		var result error
		w.step(w.leader(), Input{Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, err error) { result = err }}}})
		w.run(maxRequestTimeout)
		if !errors.Is(result, ErrUnknown) || !errors.Is(p.Err(), errTestDisk) || len(p.disk.records) != records+1 {
			w.fail("the write has the result %v; the member has %v, and %d more records", result, p.Err(), len(p.disk.records)-records)
		}
	})
}
