package raft

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"
)

// If the network is partitioned during startup, each side bootstraps its own group and accepts writes. Once they meet,
// only the older group may continue. The younger one must refuse writes, even if it loses sight of the older one again.
func TestTwoGroups(t *testing.T) {
	play(t, 10, func(w *world) {
		older, younger := []*proc{w.start(), w.start(), w.start()}, []*proc{}
		w.run(10 * time.Millisecond)
		for range 3 {
			younger = append(younger, w.start())
		}
		cut := func(by int) {
			for _, p := range older {
				for _, o := range younger {
					w.network.cut[[2]int{p.number, o.number}] += by
					w.network.cut[[2]int{o.number, p.number}] += by
				}
			}
		}
		cut(1)
		enter := func(p *proc, plate string) error {
			err := errors.New("no answer")
			w.step(p, Input{Writes: []*Write{{Command: []byte("+" + plate), Answer: func(_ any, e error) { err = e }}}})
			w.run(3 * time.Second)
			return err
		}
		w.run(3 * time.Second)
		for _, side := range [][]*proc{older, younger} {
			if err := enter(side[w.rng.IntN(3)], "1"); err != nil {
				w.fail("a side of the partition refuses: %v", err)
			}
		}
		cut(-1)
		w.run(time.Second)
		check := func() {
			for i := range 3 {
				if err := enter(older[i], "2"); err != nil {
					w.fail("the older group refuses: %v", err)
				}
				if err := enter(younger[i], "2"); !errors.Is(err, ErrTwoLogs) {
					w.fail("the younger group answers %v", err)
				}
			}
		}
		check()
		cut(1)
		w.run(2 * time.Second)
		check()
		cut(-1)
		for _, p := range younger {
			w.kill(p)
			again := w.start() // its log is empty, but it must still choose the older group
			w.runUntil(3*time.Second, "the restarted process in the older group", func() bool { return again.state.plates["2"] })
		}
		w.runUntil(10*time.Second, "one group of all", w.isOneGroup)
	})
}

// In a 3-2 partition, the majority must accept writes whichever side the leader was on, and the minority must refuse them.
func TestLargerSideGoesOn(t *testing.T) {
	play(t, 20, func(w *world) {
		w.startGroup(5)
		w.rng.Shuffle(5, func(i, j int) { w.procs[i], w.procs[j] = w.procs[j], w.procs[i] })
		for _, p := range w.procs[:2] {
			for _, o := range w.procs[2:] {
				w.network.cut[[2]int{p.number, o.number}]++
				w.network.cut[[2]int{o.number, p.number}]++
			}
		}
		w.run(3 * time.Second)
		for _, p := range w.procs[2:] {
			w.enter(p, "1")
		}
		for _, p := range w.procs[:2] {
			err := errors.New("no answer")
			w.step(p, Input{Writes: []*Write{{Command: []byte("+2"), Answer: func(_ any, e error) { err = e }}}})
			if !errors.Is(err, ErrNoLeader) {
				w.fail("%d is on the smaller side, and answers %v", p.number, err)
			}
		}
	})
}

// open mimics the creation of a lot. Whenever p leads a group that has yet to apply its first batch, p submits "!open",
// which doesn't count as a user's write.
func (w *world) open(p *proc) {
	if p.leader == p.id && p.milestones.isEstablished && !p.milestones.hasAppliedBatch {
		w.step(p, Input{Writes: []*Write{{Command: []byte("!open"), Answer: func(any, error) {}}}})
	}
	w.after(10*time.Millisecond, func() { w.open(p) })
}

// Slow discovery can produce two groups without any network fault. If no user has written to either, all processes must
// still end up in one working group.
func TestYoungerGroupDissolves(t *testing.T) {
	play(t, 100, func(w *world) {
		w.slow = 3 * time.Second
		for range 4 + w.rng.IntN(4) {
			w.open(w.start())
		}
		w.runUntil(20*time.Second, "one group of all", w.isOneGroup)
		for _, p := range w.living() {
			w.enter(p, strconv.Itoa(p.number%testSpaces))
		}
		w.runUntil(time.Second, "equal states", w.isConverged)
	})
}

// A leader that meets an older group proposes dissolving its own, provided that it hasn't applied a user's write. If a
// write is still waiting in the log, it must succeed and the group must survive.
func TestChangeWhileGroupDissolves(t *testing.T) {
	play(t, 10, func(w *world) {
		w.startGroup(3)
		for _, p := range w.procs {
			w.open(p)
		}
		w.runUntil(time.Second, "an open lot", func() bool { return w.procs[0].milestones.hasAppliedBatch })
		leader := w.leader()
		err := errors.New("no answer")
		w.step(leader, Input{Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, e error) { err = e }}}})
		w.step(leader, Input{Peers: append(slices.Clone(leader.GroupMember.peers), Peer{ID: 1, Group: 1, HasServed: true})})
		if !leader.splitBrain.isSuperseded || leader.milestones.hasUserChange {
			w.fail("the leader has not ordered the end of its group before the change")
		}
		w.run(3 * time.Second)
		if err != nil {
			w.fail("the group answers %v", err)
		}
		for _, p := range w.procs {
			if p.group != leader.group || !p.state.plates["1"] {
				w.fail("%d has lost a confirmed change", p.number)
			}
		}
	})
}

// If users have written only to the younger of two groups, the older one must dissolve, and its processes must join the
// younger.
func TestUnchangedOlderGroupDissolves(t *testing.T) {
	play(t, 10, func(w *world) {
		w.startGroup(3)
		w.run(time.Second)
		older := w.living()
		for _, p := range older {
			w.isolate(p, 4*time.Second, true, true)
			for _, o := range older {
				w.network.cut[[2]int{p.number, o.number}] -= 2
			}
		}
		younger := []*proc{w.start(), w.start(), w.start()}
		w.run(2 * time.Second)
		w.enter(younger[0], "1")
		group := younger[0].group
		w.runUntil(15*time.Second, "one group of all", w.isOneGroup)
		w.enter(older[0], "2")
		if older[0].group != group || older[0].state.list() != "1,2" {
			w.fail("the older group has prevailed, with %q", older[0].state.list())
		}
	})
}
