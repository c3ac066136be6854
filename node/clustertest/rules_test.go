package clustertest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node"
	"parking/node/core/replicate"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/verdict"
	"parking/node/member"
)

// A fact records an event that weakens the manual's guarantees, such as the loss of most Raft logs.
type fact string

// Two other documented limitations need no fact. Nodes can always find each other, because the --join target is up at
// the end of each phase. Name conflicts (see lostname_test.go) can't occur, because a node's processes never overlap.
const (
	logsGone    fact = "a majority of the logs may be gone"
	twoLots     fact = "nodes that did not know of the lot have opened another"
	historyGone fact = "a history that may matter has ended on another computer"
	recordGone  fact = "a snapshot may replace a change whose node has ended before it learned the result"
	hiddenFault fact = "the network, a process or a disk has failed without a command"
)

func (s *sim) note(f fact) {
	if _, isKnown := s.facts.LoadOrStore(f, true); !isKnown {
		s.logf("from now on, %s", f)
	}
}

func (s *sim) is(f fact) bool {
	_, ok := s.facts.Load(f)
	return ok
}

func (s *sim) mayLackLot() bool { return s.is(logsGone) || s.is(twoLots) }

func (s *sim) failf(rule, format string, args ...any) {
	s.t.Helper()
	s.t.Errorf("rule %q at %.3fs: %s", rule, time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// observe subscribes the models and rules to a process's events.
func (s *sim) observe(n *testNode) {
	n.ObserveLot(func() { s.lastFull.Store(time.Now().UnixNano()) })
	n.Bus.Member.Attach(func(e event.MemberChanged) {
		n.hasListed.Store(e.Host.Node, true)
		if e.Status == string(member.Alive) {
			s.met.Store([2]lot.Host{n.Self, e.Host}, true)
		}
		if s.pace == calm && e.Transition == event.Lost && !n.isEnding.Load() && !s.isTearingDown.Load() {
			s.failf("calm", "%s calls %s dead: %s", n.Name(), e.Host.Node, e.Reason)
		}
	})
	event.On[replicate.PeerVersion](n.Bus).Attach(func(e replicate.PeerVersion) {
		s.reported.Store([2]lot.Host{n.Self, e.Host}, e.Version)
	})
	owners := make(map[lot.GateID]lot.Host)
	n.Bus.Applied.Attach(func(a event.Applied) {
		if !s.isRaft() || s.isDead(n) {
			return
		}
		opensAnother := s.applied.check(n.Name(), owners, a)
		if opensAnother {
			s.note(twoLots)
		}
	})
	var term uint64
	event.On[news.GroupChanged](n.Bus).Attach(func(g news.GroupChanged) {
		// Only the node that bootstraps a group sees term 1, or starts out as the leader of term 2. The others join later.
		isNewGroup := g.Term == 1 || (g.Term == 2 && g.Leader == n.Name())
		if term == 0 && isNewGroup && !s.isDead(n) {
			s.checkBootstrap(n)
		}
		term = g.Term
	})
}

// In a calm world (nodes only join and leave), a request must not end with an unknown outcome unless its node is leaving.
func (s *sim) checkCalmAnswer(x *request) {
	if s.pace != calm || x.code() != lot.Unknown {
		return
	}
	if !x.node.isEnding.Load() {
		s.failf("calm", "%v", x)
	} else if s.isRaft() && s.disk != "none" {
		// The request may still commit, yet appear in no history if the restarted node receives it in a snapshot.
		s.note(recordGone)
	}
}

// A node must not bootstrap a Raft group while it knows of a running node that has the lot.
func (s *sim) checkBootstrap(first *testNode) {
	for _, n := range s.running() {
		m, _ := first.View.Find(n.Name())
		if hasResident(n) && m.Host() == n.Self {
			s.failf("one lot", "%s bootstraps a group, although %s has the lot, and is listed as %q", first.Name(), n.Name(), m.Status)
		}
	}
}

// commonEntries returns the entries that every node has seen, for the vehicles that nodes[0] lists as parked.
func commonEntries(nodes []*testNode) []crdt.Dot {
	var entries []crdt.Dot
	for _, dots := range nodes[0].EntryDots() {
		entries = append(entries, dots...)
	}
	return filter(entries, func(d crdt.Dot) bool {
		return every(nodes, func(n *testNode) bool { return n.Version().Contains(d) })
	})
}

// A rolling restart must not lose entries that every node had, even under --keep faults. Each restarted node must have
// them by the time it is ready.
func (s *sim) checkSurvival(n *testNode, entries []crdt.Dot) {
	if !every(entries, n.Version().Contains) {
		s.failf("rolling restart", "%s is ready, but lacks some of the %d vehicles that all nodes had", n.Name(), len(entries))
	}
}

// hasOwnChanges reports whether n made any change. It checks the other replicas too, since under Raft n may not have
// applied its own change yet.
func (s *sim) hasOwnChanges(n *testNode) bool {
	return slices.ContainsFunc(append(s.running(), n), func(o *testNode) bool { return o.Version().Max(n.Replica.Self()) > 0 })
}

// confirmations returns the latest version vector that each running node has reported to n.
func (s *sim) confirmations(n *testNode) map[lot.Host]crdt.Version {
	all := make(map[lot.Host]crdt.Version)
	for _, o := range s.running() {
		if v, ok := s.reported.Load([2]lot.Host{n.Self, o.Self}); ok {
			all[o.Self] = v.(crdt.Version)
		}
	}
	return all
}

// A leaving CRDT node must not warn of data loss if a running member has confirmed receiving all its changes. crdtModel
// checks the converse: if a node leaves without a warning while it still has peers, no data may be lost.
func (s *sim) checkWarning(n *testNode, confirmed map[lot.Host]crdt.Version) {
	if s.pace == overlapping || !n.warnedOfLoss() {
		return
	}
	for _, o := range s.running() {
		if v, ok := confirmed[o.Self]; ok && isReady(o) && v.Covers(n.Version()) {
			s.failf("warning", "%s warns of a loss, although %s has confirmed its lot", n.Name(), o.Name())
		}
	}
}

// A new process must find another member. If the others have the lot and no fault is in the way, it must also receive
// the lot.
func (s *sim) checkJoin(n *testNode) {
	s.checkMissingLot(n)
	if !s.within(recoveryTimeout*2/3, func() bool { return len(n.Members()) > 1 }) {
		s.failf("join", "nobody has found %s", n.Name())
	}
	worst := s.faults.worst()
	others := filter(s.running(), func(o *testNode) bool { return o != n })
	isImpaired := worst.Cut || worst.Delay > maxDelay || s.faults.isAnyPaused()
	if isImpaired || !every(others, hasResident) {
		return
	}
	if s.isRaft() && (s.mayLackLot() || len(s.stopped()) > 0) {
		return
	}
	if !s.within(recoveryTimeout, func() bool { return hasResident(n) && n.hasPeers() }) {
		s.failf("join", "%s has not got the lot, with a delay of %v", n.Name(), worst.Delay)
	}
}

// During a burst, writers send directly to every member, whereas gossip reaches at most eight nodes in one hop. At
// least one of the last ten changes must beat that. The rest need not, because relayed copies can overtake direct ones.
func (s *sim) checkBusy() {
	var recent [][]byte
	s.running()[0].Agent.Route(func(payload []byte) bool {
		recent = append(recent, payload)
		return len(recent) == 10
	})
	time.Sleep(s.maxLatency())
	wasPushedToAll := func(payload []byte) bool {
		direct := filter(s.running(), func(n *testNode) bool {
			route, _ := n.Agent.Route(func(p []byte) bool { return bytes.Equal(p, payload) })
			return route.Hops == 1
		})
		return len(direct) > 8
	}
	if !slices.ContainsFunc(recent, wasPushedToAll) {
		s.failf("busy", "no recent change has reached more than eight nodes in one hop")
	}
}

// After every step, replicas whose version vectors match the first node's must also match its digest. If steps run one
// at a time, the active faults must agree with faultModel too.
func (s *sim) checkStep() {
	nodes := s.running()
	digest, seen := nodes[0].DigestAndVersion()
	for _, n := range nodes[1:] {
		d, v := n.DigestAndVersion()
		isSameVersion := v.Covers(seen) && seen.Covers(v)
		if isSameVersion && d != digest {
			s.failf("replicas", "%s and %s have the same version, but the digests %v and %v", nodes[0].Name(), n.Name(), digest, d)
		}
	}
	if s.pace == stepwise {
		s.checkProcesses()
		s.checkMarkers()
		s.checkLinks()
		s.checkAdvice()
	}
}

// A healed cluster must reach a stable, agreed membership. Unless the lot may have been lost, replicas must also
// converge and each gate must run on exactly one node. Concurrent steps can leave nodes with different faults, so in
// that case each node is healed separately.
func (s *sim) checkRecovery() {
	since := time.Now()
	stable := stableFor
	if s.pace == overlapping && s.profile == node.LAN {
		stable += lanSuspicion // a suspect is listed as alive, but may yet be declared dead because of a fault that has ended
	}
	limit := recoveryTimeout + stable
	if len(s.stopped()) > 0 && s.isRaft() && s.disk != "none" {
		limit += time.Minute // the leader waits this long before replacing a voter that has a disk
	}
	recovered := s.within(limit, func() bool {
		for _, n := range s.running() {
			n.Host.Freeze(false)
			if s.pace == overlapping && n.Life.IsReady() && len(n.InForce()) > 0 {
				s.healSelected(n.Name(), node.Selection{All: true})
				s.pending.Wait()
				since = time.Now()
			}
		}
		if !s.isRecovered() {
			since = time.Now()
		}
		if s.pace == calm {
			return time.Since(since) > 0
		}
		return time.Since(since) > stable+2*s.syncTime
	})
	if !recovered {
		s.failf("recovery", "the nodes do not agree")
		s.t.FailNow()
	}
}

func (s *sim) isRecovered() bool {
	nodes := s.running()
	isOneCluster := s.allListAlive(len(nodes)) && every(nodes, func(n *testNode) bool { return every(nodes, n.hasInView) })
	if !isOneCluster {
		return false
	}
	if s.mayLackLot() {
		return every(nodes, func(n *testNode) bool { return n.Life.IsReady() })
	}
	if !every(nodes, isReady) || !s.converged() {
		return false
	}
	if s.isRaft() && !s.isGroupHealthy() {
		return false
	}
	_, isEachOnce := s.gatesPerNode()
	return isEachOnce
}

func wantedVoters(nodes int) int {
	if nodes >= 5 {
		return 5
	}
	return min(nodes, 3)
}

// isGroupHealthy reports whether the running nodes are ready, agree on a leader and, if no node is down, have a full
// set of voters. The voter list includes a replacement before it is ready, so each node is also asked whether it votes.
func (s *sim) isGroupHealthy() bool {
	nodes := s.running()
	want := wantedVoters(len(nodes))
	isAllUp := len(s.stopped()) == 0
	voters := 0
	leaders := make(map[string]bool)
	for _, n := range nodes {
		if !isReady(n) {
			return false
		}
		g := n.Status().Group
		isConfigured := len(g.Voters) == want && len(g.Voters)+len(g.Learners) == len(nodes)
		if isAllUp && !isConfigured {
			return false
		}
		leaders[g.Leader] = true
		if g.IsVoter {
			voters++
		}
	}
	if isAllUp && voters != want {
		return false
	}
	return len(leaders) == 1 && !leaders[""]
}

// After recovery, the lot must be consistent with the responses that users got.
func (s *sim) checkPhase() {
	nodes := s.running()
	var violations []string
	if s.isRaft() {
		violations = s.checkRaft()
	} else {
		now := nodes[0].EntryDots()
		violations = s.lot.checkAgreed(now, nodes[0].Version(), nodes[0].Spaces(), nodes[0].Gates())
		if !every(nodes, func(n *testNode) bool { return maps.EqualFunc(now, n.EntryDots(), sameDots) }) {
			violations = append(violations, "the nodes have the same digest, but different lots")
		}
	}
	for _, text := range violations {
		s.failf("answers", "%s", text)
	}
	s.checkVerdict(pick(s.rand, nodes...))
}

// After recovery, every Raft node must accept writes, unless the lot may have been lost. The history must be
// linearizable, unless a second lot was bootstrapped.
func (s *sim) checkRaft() (violations []string) {
	for _, n := range s.running() {
		write := func() bool {
			x := s.drawRequest()
			x.node = n
			x.byGate = false
			x.out = n.has(x.plate)
			s.send(x)
			return x.accepted()
		}
		if !s.mayLackLot() && !s.within(10*time.Second, write) {
			violations = append(violations, n.Name()+" confirms no change")
		}
		for i := range raftPlates {
			s.pending.Go(func() { s.read(n, plate(i)) })
		}
	}
	s.pending.Wait()
	if s.is(twoLots) {
		mayMissFirst := s.is(logsGone) || s.is(hiddenFault) || s.computers == classroom
		if s.disk != "none" || !mayMissFirst {
			violations = append(violations, "the nodes have opened another lot, although they could find the first")
		}
		return violations
	}
	return slices.Concat(violations, s.applied.errors(), s.answers.check())
}

// The verdict must find nothing broken, and may be inconclusive only if evidence is really missing. If a member made
// changes and its history became unavailable when it exited, the verdict must not be "kept".
func (s *sim) checkVerdict(n *testNode) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 12*time.Second)
	defer cancel()
	r, err := n.Verdict(ctx)
	s.must(err)
	for _, o := range s.exited {
		_, hasMet := s.met.Load([2]lot.Host{n.Self, o.Self})
		isRemote := s.computers != oneComputer && o.Name() != n.Name()
		wroteToOtherLot := s.is(twoLots) && n.Version().Max(o.Replica.Self()) == 0 // a verdict judges only its own lot
		if r.Outcome == verdict.Kept && isRemote && hasMet && s.hasOwnChanges(o) && !wroteToOtherLot {
			s.failf("verdict", "the verdict at %s is kept, although %v has ended with its history", n.Name(), o.Self)
		}
	}
	for _, c := range r.Checks {
		for _, f := range c.Findings {
			isUnexplained := f.Level == verdict.Inconclusive && !s.lacksEvidence(f.Text)
			if f.Level == verdict.Broken || isUnexplained {
				s.failf("verdict", "%s is %s at %s: %s %v", c.Name, f.Level, n.Name(), f.Text, f.Events)
			}
		}
	}
}

// lacksEvidence reports whether this run justifies an inconclusive finding. See "Missing evidence" in
// docs/troubleshooting.md.
func (s *sim) lacksEvidence(finding string) bool {
	causes := map[string]bool{
		"histor":                    s.is(historyGone) || s.is(recordGone),
		"ran on":                    s.is(historyGone), // without an owner's history, a gate can appear to have run on no node, or on two
		"a slow sync may have lost": s.has[powerCuts] && (s.disk == "slow" || s.has[hangs]),
		"cannot judge this":         s.isRaft() && (s.is(hiddenFault) || s.is(logsGone) || s.disk == "slow"),
	}
	for cause, isKnown := range causes {
		if isKnown && strings.Contains(finding, cause) {
			return true
		}
	}
	return s.is(twoLots)
}
