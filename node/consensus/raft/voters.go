package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// A group aims for five voters if there are at least five live processes, and three otherwise. If only three of five
// processes voted, a partition could leave two voters on the smaller side and make the larger side unavailable. All
// other members are learners, ready to replace a voter that dies.
const (
	fewVoters  = 3
	manyVoters = 5
)

// maxPromotionLag is the number of entries by which a learner may trail the leader and still be promoted.
const maxPromotionLag = 1000

// restartTimeout is how long the leader waits before replacing a missing voter that has a Disk, and so will probably
// return with its log.
const restartTimeout = time.Minute

// A configuration lists a group's members by role. It is a simplified raftpb.ConfState.
type configuration struct {
	voters, learners []ID
	outgoing         []ID // the previous voters, during joint consensus
}

func (c configuration) isJoint() bool { return len(c.outgoing) > 0 }

// A process is an actual or potential member, as seen when planning a configuration.
type process struct {
	id         ID
	isUpToDate bool // close enough to the leader's log to be promoted; false for a guest that must stay a learner
	isLeaving  bool
	hasDisk    bool
}

// target returns the configuration that the group should move to. hasLostVoter means that some voter isn't expected
// back, and stableFor is the time since a peer last appeared or disappeared.
//
// A dead voter is kept until a learner can replace it. Removing it sooner wouldn't help, because the quorum is two for
// both two and three voters, and a voter that is merely partitioned may return. It is dropped without a replacement
// only if the group shrinks to three voters, or if keeping it would leave the live voters without a majority.
func (c configuration) target(live []process, hasLostVoter bool, stableFor time.Duration) (next configuration) {
	var eligible, learners []ID // eligible lists the possible voters, current ones first
	for _, p := range live {
		if !p.isLeaving && slices.Contains(c.voters, p.id) {
			eligible = append(eligible, p.id)
		}
	}
	for _, p := range live {
		switch {
		case p.isLeaving:
			hasLostVoter = hasLostVoter || slices.Contains(c.voters, p.id)
		case slices.Contains(c.voters, p.id):
		case p.isUpToDate && slices.Contains(c.learners, p.id):
			eligible = append(eligible, p.id)
		default:
			learners = append(learners, p.id)
		}
	}
	size := c.votersWanted(len(eligible), len(eligible)+len(learners), hasLostVoter)
	if len(c.voters) == 1 && len(eligible) > 1 {
		awaitsThird := len(eligible) == 2 && stableFor < pairDelay
		if stableFor < groupDelay || awaitsThird {
			size = 1
		}
	}
	count := min(size, len(eligible))
	next.voters = eligible[:count:count]
	next.learners = append(eligible[count:], learners...)
	for _, id := range c.voters {
		isDead := !slices.ContainsFunc(live, func(p process) bool { return p.id == id })
		if !isDead || len(next.voters) >= size {
			continue
		}
		keepsQuorum := 2*c.countLive(live, next.voters) > len(next.voters)+1
		if keepsQuorum {
			next.voters = append(next.voters, id)
		}
	}
	return next
}

// votersWanted returns the desired number of voters, given how many processes are live and how many of those are
// eligible to vote. A group shrinks from five to three only if a voter is leaving or isn't expected back, because
// one that is merely partitioned will return.
func (c configuration) votersWanted(eligible, live int, hasLostVoter bool) int {
	isLarge := len(c.voters) > fewVoters
	shouldShrink := hasLostVoter && live < manyVoters
	canGrow := live >= manyVoters && eligible >= manyVoters
	if isLarge && !shouldShrink {
		return manyVoters
	}
	if canGrow {
		return manyVoters
	}
	return fewVoters
}

// isQuorum reports whether n voters are a majority.
func (c configuration) isQuorum(n int) bool { return 2*n > len(c.voters) }

func (c configuration) countLive(live []process, ids []ID) (n int) {
	for _, p := range live {
		if slices.Contains(ids, p.id) {
			n++
		}
	}
	return n
}

// changesTo returns the changes that turn c into next.
func (c configuration) changesTo(next configuration) (all []*raftpb.ConfChangeSingle) {
	add := func(kind raftpb.ConfChangeType, ids, except []ID) {
		for _, id := range ids {
			if !slices.Contains(except, id) {
				all = append(all, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: proto.Uint64(id)})
			}
		}
	}
	add(raftpb.ConfChangeAddNode, next.voters, c.voters)
	add(raftpb.ConfChangeAddLearnerNode, next.learners, c.learners)
	add(raftpb.ConfChangeRemoveNode, slices.Concat(c.voters, c.learners), slices.Concat(next.voters, next.learners))
	return all
}

// maybeProposeConfChange lets the leader move the group towards the target configuration. A leader that is leaving
// transfers leadership instead, if another voter is up to date.
//
// Replacing a voter uses joint consensus and takes two log entries. Between them, m.conf.voters already lists the new
// voter, but commits and elections also need a majority of m.conf.outgoing.
func (m *GroupMember) maybeProposeConfChange() {
	if m.leader != m.id || m.splitBrain.isSuperseded {
		return
	}
	isChanging := m.conf.isJoint() || m.now.Sub(m.lastProposal) < electionTimeout
	if isChanging || m.isConfSettled() {
		return
	}
	if !m.seesQuorum() {
		return // the change couldn't be committed
	}
	live := m.liveProcesses()
	if m.isLeaving {
		for _, p := range live {
			if p.isUpToDate && !p.isLeaving && slices.Contains(m.conf.voters, p.id) {
				m.node.TransferLeader(p.id)
				m.lastProposal = m.now
				return
			}
		}
	}
	expected, hasLostVoter := m.expectedProcesses(live)
	next := m.conf.target(expected, hasLostVoter, m.now.Sub(m.lastPeerChange))
	if len(next.voters) == 0 {
		return // the last process is leaving
	}
	changes := m.conf.changesTo(next)
	if len(changes) == 0 {
		return
	}
	if err := m.node.ProposeConfChange(&raftpb.ConfChangeV2{Changes: changes}); err == nil {
		m.lastProposal = m.now
	}
}

// isConfSettled reports whether the voters are exactly the live processes and none of them is leaving. This is the
// common case, and it saves the leader from planning a configuration for every message.
func (m *GroupMember) isConfSettled() bool {
	c := m.conf
	if m.isLeaving || len(c.learners) > 0 || len(c.voters) != len(m.peers)+1 {
		return false
	}
	for _, p := range m.peers {
		isOtherVoter := p.Group == m.group && p.ID != m.id && slices.Contains(c.voters, p.ID)
		if !isOtherVoter || p.IsLeaving {
			return false
		}
	}
	return true
}

// expectedProcesses returns the processes to plan the configuration for, and whether any voter is presumed lost. A
// voter with a Disk is expected to return, so it is included even if it is leaving, until it has been missing for
// restartTimeout.
//
// If its node comes back without the disk, the leader gives up on the voter early, unless it has removed another within
// the last restartTimeout. That way, the original directories still hold a quorum during a rolling restart with the
// wrong --data.
func (m *GroupMember) expectedProcesses(live []process) (expected []process, hasLostVoter bool) {
	for _, p := range live {
		if p.hasDisk && slices.Contains(m.conf.voters, p.id) {
			p.isLeaving = false
		}
		expected = append(expected, p)
	}
	for _, id := range m.conf.voters {
		switch since, isMissing := m.missingSince[id]; {
		case !isMissing:
			hasLostVoter = hasLostVoter || m.ended[id]
		case m.now.Sub(since) >= restartTimeout, m.ended[id] && m.now.Sub(m.lastRemoval) >= restartTimeout:
			hasLostVoter = true
		default:
			expected = append(expected, process{id: id})
		}
	}
	return expected, hasLostVoter
}

// liveProcesses returns this process and its peers, except those that belong to another group or have the same ID.
func (m *GroupMember) liveProcesses() []process {
	isUpToDate := make(map[ID]bool)
	m.node.WithProgress(func(id ID, _ etcd.ProgressType, p tracker.Progress) {
		isUpToDate[id] = p.State == tracker.StateReplicate && p.Match+maxPromotionLag >= m.applied
	})
	awaitsVoter := slices.ContainsFunc(m.conf.voters, func(id ID) bool {
		isLive := id == m.id || slices.ContainsFunc(m.peers, func(p Peer) bool { return p.ID == id })
		return !isLive && !m.ended[id]
	})
	all := []process{{m.id, true, m.isLeaving, m.Disk != nil}}
	for _, p := range m.peers {
		isInOtherGroup := p.Group != 0 && p.Group != m.group
		if p.ID == m.id || isInOtherGroup {
			continue
		}
		mustWait := p.IsGuest && awaitsVoter && !slices.Contains(m.conf.voters, p.ID)
		all = append(all, process{p.ID, isUpToDate[p.ID] && !mustWait, p.IsLeaving, p.HasDisk})
	}
	return all
}

func (m *GroupMember) applyConfChange(e *raftpb.Entry) {
	var change raftpb.ConfChangeI
	if e.GetType() == raftpb.EntryConfChange { // only bootstrap writes the older format
		change = unmarshal(e.GetData(), new(raftpb.ConfChange))
	} else {
		change = unmarshal(e.GetData(), new(raftpb.ConfChangeV2))
	}
	m.storage.isApplyingConfChange = true
	state := m.node.ApplyConfChange(change)
	m.storage.isApplyingConfChange = false
	m.setConfState(state, e.GetIndex())
}

func (m *GroupMember) setConfState(s *raftpb.ConfState, index uint64) {
	m.storage.confState = s
	m.storage.confIndex = index
	if slices.ContainsFunc(m.conf.voters, func(id ID) bool { return !slices.Contains(s.GetVoters(), id) }) {
		m.lastRemoval = m.now
	}
	m.conf = configuration{
		voters:   s.GetVoters(),
		learners: slices.Concat(s.GetLearners(), s.GetLearnersNext()),
		outgoing: s.GetVotersOutgoing(),
	}
	m.isVoter = slices.Contains(m.conf.voters, m.id) || slices.Contains(m.conf.outgoing, m.id)
	if m.conf.isJoint() {
		return
	}
	if len(m.conf.voters) > 1 {
		m.milestones.noteEstablished()
	}
	m.lastProposal = m.now.Add(-electionTimeout)
}

// hashVoters returns a fingerprint of the voters for comparison with peers. All joint configurations hash to 1.
func (m *GroupMember) hashVoters() (hash uint64) {
	if m.conf.isJoint() {
		return 1
	}
	for _, id := range m.conf.voters {
		hash ^= id
	}
	return hash
}

// canTolerateFailure reports whether this member has joined fully enough for another to exit safely. It must be caught
// up, and must be a voter if the quorum would otherwise be lost. All live voters must also agree on the configuration,
// or the group could end up waiting for a dead process's vote.
func (m *GroupMember) canTolerateFailure() bool {
	if m.conf.isJoint() || !m.reads.isCurrent {
		return false
	}
	live := m.liveProcesses()
	survivors := m.conf.countLive(live, m.conf.voters) - 1
	if !slices.Contains(m.conf.voters, m.id) && !m.conf.isQuorum(survivors) {
		return false
	}
	return !slices.ContainsFunc(m.peers, func(p Peer) bool {
		return slices.Contains(m.conf.voters, p.ID) && p.Voters != 0 && p.Voters != m.hashVoters()
	})
}

func unmarshal[M proto.Message](data []byte, m M) M {
	if err := proto.Unmarshal(data, m); err != nil {
		panic(err) // impossible: a leader encoded the data
	}
	return m
}
