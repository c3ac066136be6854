package clustertest

import (
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"parking/node"
	"parking/node/member"
)

const stallTimeout = 15 * time.Second

// cleanLeave is the exit reason of a node that leaves a fault-free, fully connected cluster.
const cleanLeave = "leave, without a fault"

func (s *sim) join(string) {
	if x := s.slots[s.size]; x.node == nil {
		s.start(x)
	}
}

func (s *sim) restart(string) {
	if stopped := s.stopped(); len(stopped) > 0 {
		s.start(pick(s.rand, stopped...))
	}
}

// start launches x. If steps run one at a time, start also waits for x to join, and does nothing if x's --join target
// is down or paused.
func (s *sim) start(x *slot) {
	teacher := s.slots[0]
	needsTeacher := s.computers == classroom && x != teacher
	isTeacherAwake := slices.Contains(s.faults.awake(), teacher.name)
	if needsTeacher && !isTeacherAwake && s.pace != overlapping {
		return
	}
	mayBeIsolated := s.computers == classroom || s.has[keeps] || s.is(hiddenFault)
	if mayBeIsolated || !slices.ContainsFunc(s.running(), isReady) {
		s.lot.startedApart.Store(true)
	}
	if s.pace == overlapping {
		s.launch(x)
		return
	}
	s.catchUp()
	if s.pace == calm {
		s.pending.Wait() // finish all requests before the node joins
		defer s.checkRecovery()
	}
	s.await(s.launch(x))
	if s.computers == classroom && x == teacher {
		s.faults.isCatchingUp = true
	}
	s.checkJoin(x.node)
}

// stopStep returns a step that calls stop on one node, on several, or on all those on one side of the latest link
// fault. The step then restarts most of them.
func (s *sim) stopStep(stop func(at string, x *slot)) func(string) {
	return func(at string) {
		s.catchUp()
		names := s.shuffled()
		victims := pick(s.rand, names[:1], names[:1], names[:1+s.rand.IntN(len(names))])
		if s.pace == calm {
			victims = pick(s.rand, names[:1], []string{s.owner(1).Name()})
			defer s.checkRecovery()
		} else if s.side != nil && !oneIn(s.rand, 3) {
			victims = s.side
		}
		var stopped []*slot
		for _, name := range victims {
			if s.faults.nodes[name] != nil && s.mayStop(at, name) {
				stop(at, s.slot(name))
				stopped = append(stopped, s.slot(name))
			}
		}
		restartAll := oneIn(s.rand, 2)
		for _, x := range stopped {
			if restartAll || oneIn(s.rand, 2) || len(s.faults.nodes) == 0 {
				s.start(x)
			}
		}
	}
}

// mayStop reports whether the named node may be stopped. If it allows a stop that could destroy most of the Raft logs,
// it records logsGone to relax later checks.
func (s *sim) mayStop(at, name string) bool {
	switch {
	case s.pace == calm:
		if len(s.running()) < 3 {
			return false
		}
		// A Raft voter with a disk keeps its vote after it leaves, so only one voter may be down at a time.
		isUp := func(voter string) bool { return s.faults.nodes[voter] != nil }
		return !s.isRaft() || every(s.get(at).Status().Group.Voters, isUp)
	case name == at && (s.pace == stepwise || s.disk == "none"): // one node must survive to remember the faults or the lot
		return false
	case !s.isRaft() || s.disk != "none":
		return true
	}
	if s.isGroupHealthy() && len(s.stopped()) == 0 {
		s.lostLogs = 0
	}
	tolerated := (wantedVoters(s.size) - 1) / 2
	if s.lostLogs < tolerated {
		return true
	}
	if s.has[logLosses] {
		s.note(logsGone)
	}
	return s.has[logLosses]
}

// noteExit tells the models that x's process is exiting. It may still be shutting down.
func (s *sim) noteExit(x *slot, how string) {
	s.logf("%s ends: %s", x.name, how)
	n := x.node
	n.isEnding.Store(true)
	s.faults.propagate()
	delete(s.faults.nodes, x.name)
	s.lostLogs++
	s.updateDNS()
	s.exited = append(s.exited, n)
	if s.computers != oneComputer && how != cleanLeave {
		s.note(historyGone)
	}
	if s.isRaft() && s.pace != calm {
		s.note(recordGone)
	}
	// Soon after a pod is deleted, packets to its address are silently dropped.
	if s.computers == pods && s.pace != stepwise {
		s.pending.Go(func() {
			<-n.Done()
			time.Sleep(time.Second)
			s.vanish(n)
		})
	}
}

// crash simulates SIGKILL. The process's goroutines linger, but are cut off from the network, disk, histories and models.
func (s *sim) crash(x *slot, how string) {
	s.noteExit(x, how)
	synctest.Wait() // let the node flush its history
	x.histories.MarkKilled(x.node.Self, x.node.History())
	x.disk = x.disk.AfterKill()
	s.lab.crash(x.name)
	if s.disk == "none" {
		s.lot.recordLosses(x.node, s.running())
	}
}

func (s *sim) kill(at string, x *slot) {
	canUseCommand := s.pace == stepwise && x.model.pause != asleep
	if !canUseCommand || oneIn(s.rand, 2) || !s.knows(at, x.name) {
		s.crash(x, "kill -9")
		return
	}
	answer := make(chan error, 1)
	go func() { answer <- s.get(at).Kill(s.t.Context(), x.name) }()
	select {
	case <-x.doomed:
		s.crash(x, "kill-node at "+at)
		s.must(<-answer)
	case err := <-answer:
		s.t.Fatalf("%s survives kill-node at %s: %v", x.name, at, err)
	}
}

func (s *sim) cutPower(_ string, x *slot) {
	s.crash(x, "power cut")
	s.lot.recordLosses(x.node, s.running())
	x.disk = x.disk.AfterPowerCut(s.rand)
	x.boots++
}

func (s *sim) leave(at string, x *slot) {
	if x.model.pause != "" {
		s.kill(at, x)
		return
	}
	how := "leave"
	// Histories don't record when a sleeping computer wakes, so treat any past hidden fault (one that no command
	// injected) as still active.
	isFaultFree := s.pace != overlapping && !s.is(hiddenFault) && s.faults.isHealed()
	if isFaultFree && len(s.running()) > 1 && s.allListAlive(len(s.running())) {
		how = cleanLeave
	}
	s.noteExit(x, how)
	n := x.node
	mayLose := s.pace != calm && s.disk == "none"
	s.do(func() {
		wasAlone := !n.hasPeers()
		confirmed := s.confirmations(n)
		n.Stop()
		s.checkExit(n)
		if s.computers != oneComputer && s.hasOwnChanges(n) {
			s.note(historyGone)
		}
		s.checkWarning(n, confirmed)
		if !mayLose {
			return
		}
		if wasAlone || !n.hasPeers() || n.warnedOfLoss() {
			s.lot.recordLosses(n, s.running())
		}
	})
	s.faults.leave(x.name, x.model)
}

func (n *testNode) warnedOfLoss() bool {
	return n.warnings.count("left before another node had everything") > 0
}

func (n *testNode) hasPeers() bool {
	return slices.ContainsFunc(n.Members(), func(m node.Member) bool { return !m.Self && m.Status == member.Alive })
}

// hang stalls a node's fsyncs, sometimes for so long that the node exits.
func (s *sim) hang(at string) {
	span := s.upTo(15 * time.Second)
	s.slot(at).hangsUntil.Store(time.Now().Add(span).UnixNano())
	s.trackHiddenFault("the syncs of "+at+" hang", span, func() {})
}

func (s *sim) restartExited() {
	for _, n := range s.running() {
		if n.Err() != nil {
			x := s.slot(n.Name())
			s.noteExit(x, n.Err().Error())
			s.checkExit(n)
			x.disk = x.disk.AfterPowerCut(s.rand)
			s.start(x)
		}
	}
}

// checkExit waits for n to exit. Any error fails the test, except one about a hung disk in a world where disks hang.
func (s *sim) checkExit(n *testNode) {
	err := s.awaitEnd(n, 15*time.Second+2*s.syncTime)
	if err == nil {
		return
	}
	isExpected := s.has[hangs] && strings.Contains(err.Error(), "the disk has not answered")
	if !isExpected {
		s.failf("exit", "%s has ended: %v", n.Name(), err)
	}
}

// rollingRestart restarts up to six nodes in turn, waiting for each to become ready. If one doesn't, the step ends
// without failing the test.
func (s *sim) rollingRestart(string) {
	s.pending.Wait()
	s.catchUp()
	for _, x := range s.stopped() {
		s.start(x)
	}
	names := s.shuffled()
	wouldLoseQuorum := s.isRaft() && len(names) < 3
	if len(s.stopped()) > 0 || s.faults.isAnyPaused() || wouldLoseQuorum || s.mayLackLot() {
		return
	}
	if !s.within(5*time.Second, func() bool { return every(s.running(), isReplaceable) }) {
		return
	}
	s.logf("a rolling restart begins")
	entries := commonEntries(s.running())
	for _, name := range names[:min(len(names), 6)] {
		x := s.slot(name)
		s.catchUp()
		s.leave(name, x)
		s.start(x)
		if !s.within(stallTimeout, func() bool { return isReplaceable(x.node) }) {
			s.logf("the rolling restart stalls")
			return
		}
		s.checkSurvival(x.node, entries)
	}
}

func isReady(n *testNode) bool {
	ready, _ := n.Readiness()
	return ready
}

func isReplaceable(n *testNode) bool { return len(n.Members()) > 1 && isReady(n) }

func every[T any](all []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(all, func(x T) bool { return !holds(x) })
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !keep(x) })
}
