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

// maxMissingEntries is the largest number of log entries that a learner may lack when it becomes a voter.
const maxMissingEntries = 1000

// restartTimeout is how long a missing voter with a Disk keeps its vote. The voter will probably come back with its
// log, so the leader does not replace it at once.
const restartTimeout = time.Minute

// A roster lists the members of a group. The voters elect the leader and confirm entries, and the learners only copy
// the log.
type roster struct {
	voters, learners []ID
}

// A process is a living process that belongs to the group, or could join it.
type process struct {
	id         ID
	isUpToDate bool // the process has nearly the whole log
	isLeaving  bool
	hasDisk    bool
}

// bestRoster returns the roster that the group should have now. hasEnded means that the process of a voter has
// certainly ended. calm is the time since a process last came or went.
//
// A dead voter stays in the roster until a learner can replace it. It would not help to remove the voter earlier,
// because two voters must agree in a group of two as well as in a group of three. And if the voter is not dead but only
// cut off, it can vote again later. But bestRoster removes a dead voter at once if the living voters would otherwise
// not be a majority of all voters.
func (r roster) bestRoster(living []process, hasEnded bool, calm time.Duration) (next roster) {
	var able, learners []ID // the processes that can vote, and all other living ones
	for _, p := range living {
		if !p.isLeaving && slices.Contains(r.voters, p.id) {
			able = append(able, p.id)
		}
	}
	for _, p := range living {
		switch {
		case p.isLeaving:
			hasEnded = hasEnded || slices.Contains(r.voters, p.id)
		case slices.Contains(r.voters, p.id):
		case p.isUpToDate && slices.Contains(r.learners, p.id):
			able = append(able, p.id)
		default:
			learners = append(learners, p.id)
		}
	}
	size := r.votersWanted(len(able), len(able)+len(learners), hasEnded)
	if len(r.voters) == 1 && len(able) > 1 && (calm < groupDelay || calm < pairDelay && len(able) == 2) {
		size = 1
	}
	count := min(size, len(able))
	next = roster{able[:count:count], append(able[count:], learners...)}
	for _, id := range r.voters {
		isDead := !slices.ContainsFunc(living, func(p process) bool { return p.id == id })
		if isDead && len(next.voters) < size && 2*r.countLiving(living, next.voters) > len(next.voters)+1 {
			next.voters = append(next.voters, id)
		}
	}
	return next
}

// votersWanted returns how many voters the group should have. able is the number of processes that can vote now, and
// count is the number of all living processes. A group with five voters goes back to three only if the process of a
// voter has certainly ended, or is about to end. A voter that is only cut off will return.
func (r roster) votersWanted(able, count int, hasEnded bool) int {
	isLarge := len(r.voters) > fewVoters
	if count >= manyVoters && (able >= manyVoters || isLarge) || isLarge && !hasEnded {
		return manyVoters
	}
	return fewVoters
}

func (r roster) countLiving(living []process, ids []ID) (n int) {
	for _, p := range living {
		if slices.Contains(ids, p.id) {
			n++
		}
	}
	return n
}

// configChanges returns the configuration changes that lead from the roster r to next.
func (r roster) configChanges(next roster) (all []*raftpb.ConfChangeSingle) {
	add := func(kind raftpb.ConfChangeType, ids, except []ID) {
		for _, id := range ids {
			if !slices.Contains(except, id) {
				all = append(all, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: proto.Uint64(id)})
			}
		}
	}
	add(raftpb.ConfChangeAddNode, next.voters, r.voters)
	add(raftpb.ConfChangeAddLearnerNode, next.learners, r.learners)
	add(raftpb.ConfChangeRemoveNode, slices.Concat(r.voters, r.learners), slices.Concat(next.voters, next.learners))
	return all
}

// improveRoster proposes the next change of the roster, if this member leads the group.
//
// Replacing a voter takes two log entries (joint consensus). Between them, the roster already lists the new voter, but
// commits and elections need a majority of the old voters as well.
func (m *GroupMember) improveRoster() {
	if m.leader != m.id || m.isSuperseded || m.isJoint || m.now.Sub(m.lastProposal) < electionTimeout || m.isRosterSettled() {
		return
	}
	if !m.seesMajority() {
		return // no majority could agree to a change
	}
	living := m.livingProcesses()
	if m.isLeaving {
		for _, p := range living {
			if p.isUpToDate && !p.isLeaving && slices.Contains(m.roster.voters, p.id) {
				m.node.TransferLeader(p.id)
				m.lastProposal = m.now
				return
			}
		}
	}
	expected, hasEnded := m.expectedProcesses(living)
	next := m.roster.bestRoster(expected, hasEnded, m.now.Sub(m.lastPeerChange))
	if len(next.voters) == 0 {
		return // this is the last process, and it leaves
	}
	changes := m.roster.configChanges(next)
	if len(changes) > 0 && m.node.ProposeConfChange(&raftpb.ConfChangeV2{Changes: changes}) == nil {
		m.lastProposal = m.now
	}
}

// isRosterSettled reports whether exactly the living processes vote, and none of them leaves. This is the usual case, in
// which the leader need not plan a roster for each message.
func (m *GroupMember) isRosterSettled() bool {
	r := m.roster
	return !m.isLeaving && len(r.learners) == 0 && len(r.voters) == len(m.peers)+1 &&
		!slices.ContainsFunc(m.peers, func(p Peer) bool {
			return p.IsLeaving || p.Group != m.group || p.ID == m.id || !slices.Contains(r.voters, p.ID)
		})
}

// expectedProcesses returns the processes for which the leader plans the roster. A voter with a Disk will probably come
// back. So the leader treats such a voter as a living process until the voter has been missing for restartTimeout.
// hasEnded reports whether any voter will not come back.
//
// If the node of such a voter runs again without the disk, the leader does not wait, but it takes only one vote in this
// way per restartTimeout. So if a user restarts one node after the other with a wrong --data, the right directories are
// still a majority of the voters.
func (m *GroupMember) expectedProcesses(living []process) (expected []process, hasEnded bool) {
	for _, p := range living {
		if p.hasDisk && slices.Contains(m.roster.voters, p.id) {
			p.isLeaving = false
		}
		expected = append(expected, p)
	}
	for _, id := range m.roster.voters {
		switch since, isMissing := m.missingSince[id]; {
		case !isMissing:
			hasEnded = hasEnded || m.ended[id]
		case m.now.Sub(since) >= restartTimeout, m.ended[id] && m.now.Sub(m.lastRemoval) >= restartTimeout:
			hasEnded = true
		default:
			expected = append(expected, process{id: id})
		}
	}
	return expected, hasEnded
}

// livingProcesses returns this process and all its peers that have another ID and do not belong to another group.
func (m *GroupMember) livingProcesses() []process {
	isFresh := make(map[ID]bool)
	m.node.WithProgress(func(id ID, _ etcd.ProgressType, p tracker.Progress) {
		isFresh[id] = p.State == tracker.StateReplicate && p.Match+maxMissingEntries >= m.applied
	})
	all := []process{{m.id, true, m.isLeaving, m.Disk != nil}}
	for _, p := range m.peers {
		if p.ID != m.id && (p.Group == 0 || p.Group == m.group) {
			all = append(all, process{p.ID, isFresh[p.ID], p.IsLeaving, p.HasDisk})
		}
	}
	return all
}

// applyRoster applies a committed change of the roster.
func (m *GroupMember) applyRoster(e *raftpb.Entry) {
	var change raftpb.ConfChangeI
	if e.GetType() == raftpb.EntryConfChange { // foundGroup has made this entry
		change = unmarshal(e.GetData(), new(raftpb.ConfChange))
	} else {
		change = unmarshal(e.GetData(), new(raftpb.ConfChangeV2))
	}
	m.storage.isRosterChanging = true
	state := m.node.ApplyConfChange(change)
	m.storage.isRosterChanging = false
	m.setRoster(state, e.GetIndex())
}

func (m *GroupMember) setRoster(s *raftpb.ConfState, index uint64) {
	m.storage.roster, m.storage.rosterIndex = s, index
	if slices.ContainsFunc(m.roster.voters, func(id ID) bool { return !slices.Contains(s.GetVoters(), id) }) {
		m.lastRemoval = m.now
	}
	m.roster = roster{s.GetVoters(), slices.Concat(s.GetLearners(), s.GetLearnersNext())}
	m.isVoter = slices.Contains(s.GetVoters(), m.id) || slices.Contains(s.GetVotersOutgoing(), m.id)
	m.oldVoters, m.isJoint = s.GetVotersOutgoing(), len(s.GetVotersOutgoing()) > 0
	m.hasServed = m.hasServed || len(m.roster.voters) > 1 && !m.isJoint
	if !m.isJoint {
		m.lastProposal = m.now.Add(-electionTimeout)
	}
}

// hashVoters returns a number that is equal for two members if both know the same voters.
func (m *GroupMember) hashVoters() (number uint64) {
	if m.isJoint {
		return 1
	}
	for _, id := range m.roster.voters {
		number ^= id
	}
	return number
}

// canSpareMember reports whether another member may end now without danger to the group. For this, this member must
// have the group's log, and be a voter if the group needs its vote. All living voters must also know the same list of
// voters. Otherwise the group could wait for the vote of a dead process.
func (m *GroupMember) canSpareMember() bool {
	if m.isJoint || !m.reads.isCurrent {
		return false
	}
	living := m.livingProcesses()
	if !slices.Contains(m.roster.voters, m.id) && 2*(m.roster.countLiving(living, m.roster.voters)-1) <= len(m.roster.voters) {
		return false
	}
	return !slices.ContainsFunc(m.peers, func(p Peer) bool {
		return slices.Contains(m.roster.voters, p.ID) && p.Voters != 0 && p.Voters != m.hashVoters()
	})
}

func unmarshal[M proto.Message](data []byte, m M) M {
	if err := proto.Unmarshal(data, m); err != nil {
		panic(err) // impossible: a leader has encoded data
	}
	return m
}
