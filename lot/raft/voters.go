package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// A group has five voters if at least five processes live, and otherwise three. Three voters survive the death of one,
// and five the death of two. With five processes and only three voters, a broken network could leave two voters on the
// smaller side, and the larger side could not go on. All other members copy the log as learners, and replace a voter
// that dies.
const (
	fewVoters  = 3
	manyVoters = 5
)

// maxPromotionLag is the largest number of log entries that a learner may lack when it becomes a voter.
const maxPromotionLag = 1000

// restartTimeout is how long a missing voter with a Disk keeps its vote. The voter will probably come back with its
// log, so the leader does not replace it at once.
const restartTimeout = time.Minute

// A roster lists the members of a group. The voters elect the leader and confirm entries, and the learners only copy
// the log.
type configuration struct {
	voters, learners []ID
	outgoing         []ID // the previous voters, during joint consensus
}

func (c configuration) isJoint() bool { return len(c.outgoing) > 0 }

// A process is a living process that belongs to the group, or could join it.
type process struct {
	id         ID
	isUpToDate bool // the process has nearly the whole log
	isLeaving  bool
	hasDisk    bool
}

// target returns the roster that the group should have now. hasLostVoter means that the process of a voter has
// certainly ended. calm is the time since a process last came or went.
//
// A dead voter stays in the roster until a learner can replace it. It would not help to remove the voter earlier,
// because two voters must agree in a group of two as well as in a group of three. And if the voter is not dead but only
// cut off, it can vote again later. But target removes a dead voter at once if the living voters would otherwise
// not be a majority of all voters.
func (c configuration) target(live []process, hasLostVoter bool, stableFor time.Duration) (next configuration) {
	var eligible, learners []ID // the processes that can vote, and all other living ones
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

// votersWanted returns how many voters the group should have. able is the number of processes that can vote now, and
// count is the number of all living processes. A group with five voters goes back to three only if the process of a
// voter has certainly ended, or is about to end. A voter that is only cut off will return.
func (c configuration) votersWanted(eligible, live int, hasLostVoter bool) int {
	isLarge := len(c.voters) > fewVoters
	switch {
	case isLarge && !hasLostVoter:
		return manyVoters
	case live < manyVoters:
		return fewVoters
	case isLarge || eligible >= manyVoters:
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

// changesTo returns the configuration changes that lead from the roster r to next.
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

// maybeProposeConfChange proposes the next change of the roster, if this member leads the group.
//
// Replacing a voter takes two log entries (joint consensus). Between them, the roster already lists the new voter, but
// commits and elections need a majority of the old voters as well.
func (m *GroupMember) maybeProposeConfChange() {
	if m.leader != m.id || m.splitBrain.isSuperseded {
		return
	}
	isChanging := m.conf.isJoint() || m.now.Sub(m.lastProposal) < electionTimeout
	if isChanging || m.isConfSettled() {
		return
	}
	if !m.seesQuorum() {
		return // no majority could agree to a change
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
		return // this is the last process, and it leaves
	}
	changes := m.conf.changesTo(next)
	if len(changes) == 0 {
		return
	}
	if err := m.node.ProposeConfChange(&raftpb.ConfChangeV2{Changes: changes}); err == nil {
		m.lastProposal = m.now
	}
}

// isConfSettled reports whether exactly the living processes vote, and none of them leaves. This is the usual case, in
// which the leader need not plan a roster for each message.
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

// expectedProcesses returns the processes for which the leader plans the roster. A voter with a Disk will probably come
// back. So the leader treats such a voter as a living process until the voter has been missing for restartTimeout.
// hasLostVoter reports whether any voter will not come back.
//
// If the node of such a voter runs again without the disk, the leader does not wait, but it takes only one vote in this
// way per restartTimeout. So if a user restarts one node after the other with a wrong --data, the right directories are
// still a majority of the voters.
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

// liveProcesses returns this process and all its peers that have another ID and do not belong to another group.
func (m *GroupMember) liveProcesses() []process {
	isUpToDate := make(map[ID]bool)
	m.node.WithProgress(func(id ID, _ etcd.ProgressType, p tracker.Progress) {
		isUpToDate[id] = p.State == tracker.StateReplicate && p.Match+maxPromotionLag >= m.applied
	})
	all := []process{{m.id, true, m.isLeaving, m.Disk != nil}}
	for _, p := range m.peers {
		isInOtherGroup := p.Group != 0 && p.Group != m.group
		if p.ID != m.id && !isInOtherGroup {
			all = append(all, process{p.ID, isUpToDate[p.ID], p.IsLeaving, p.HasDisk})
		}
	}
	return all
}

// applyConfChange applies a committed change of the roster.
func (m *GroupMember) applyConfChange(e *raftpb.Entry) {
	var change raftpb.ConfChangeI
	if e.GetType() == raftpb.EntryConfChange { // bootstrap has made this entry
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

// hashVoters returns a number that is equal for two members if both know the same voters.
func (m *GroupMember) hashVoters() (hash uint64) {
	if m.conf.isJoint() {
		return 1
	}
	for _, id := range m.conf.voters {
		hash ^= id
	}
	return hash
}

// canTolerateFailure reports whether another member may end now without danger to the group. For this, this member must
// have the group's log, and be a voter if the group needs its vote. All living voters must also know the same list of
// voters. Otherwise the group could wait for the vote of a dead process.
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
		panic(err) // impossible: a leader has encoded data
	}
	return m
}
