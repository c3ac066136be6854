package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	// electionStartDelay is the wait between losing the leader and campaigning. It gives the other voters time to
	// notice the loss, since they won't vote while they believe that they have a leader.
	electionStartDelay = 10 * time.Millisecond
	// electionStagger spaces out the campaigns of voters that lose the leader at the same moment, to avoid a split vote.
	electionStagger = 40 * time.Millisecond
	// Bounds for the exponential backoff between campaigns.
	minBackoff = 2 * electionStagger
	maxBackoff = electionTimeout
)

// An election holds a member's campaign state while there is no leader. Each campaign starts with a PreVote round, and
// the member becomes a candidate only if it wins that.
type election struct {
	nextAttempt time.Time     // when to campaign next; zero while there is a leader
	backoff     time.Duration // doubles with each attempt, up to maxBackoff
	attempts    int
	isVoting    bool  // this member has voted and awaits the outcome until nextAttempt
	turn        int64 // see claimPriority
	favourite   ID    // highest-priority contender in this turn, or 0
}

// A Timer is the state of a voter's election timer. It is zero for the leader and for learners.
type Timer struct {
	Deadline time.Time // when the voter gives up on a silent leader or, if it has none, campaigns next
	Attempts int       // PreVote rounds that it has started in this election
}

func (m *GroupMember) timer() Timer {
	switch {
	case !m.isVoter || m.leader == m.id:
		return Timer{}
	case m.leader == etcd.None:
		return Timer{Deadline: m.election.nextAttempt, Attempts: m.election.attempts}
	}
	return Timer{Deadline: m.lastTick.Add(time.Duration(maxSilence+1-m.silentTicks) * tick)}
}

// scheduleElection schedules a campaign shortly and resets the backoff. It is called when the leader is lost, and when
// a quorum becomes reachable again.
func (m *GroupMember) scheduleElection() {
	m.election = election{nextAttempt: m.now.Add(electionStartDelay + m.electionRank()*electionStagger)}
}

// electionRank returns the number of live voters with a lower ID. Campaigns are delayed by one electionStagger per
// rank, so the lowest ID goes first.
func (m *GroupMember) electionRank() (rank time.Duration) {
	for _, p := range m.liveProcesses() {
		if p.id < m.id && slices.Contains(m.conf.voters, p.id) {
			rank++
		}
	}
	return rank
}

// maybeCampaign starts a PreVote round if this member is a leaderless voter and its next attempt is due.
func (m *GroupMember) maybeCampaign() {
	e := &m.election
	switch {
	case m.leader != etcd.None || !m.isVoter:
		*e = election{}
		return
	case e.nextAttempt.IsZero():
		m.scheduleElection()
	}
	if m.now.Before(e.nextAttempt) || m.saves.isSyncing() { // a vote may still be waiting for the fsync
		return
	}
	_ = m.node.Campaign() // never fails
	e.isVoting = false
	e.attempts++
	m.claimPriority(m.id)
	e.backoff = min(max(minBackoff, 2*e.backoff), maxBackoff)
	e.nextAttempt = m.now.Add(e.backoff + m.electionRank()*electionStagger)
}

// awaitVotes postpones the next campaign after this member has voted, whether for itself or another. A candidate that
// started a new PreVote round before its votes arrived would abandon its candidacy.
func (m *GroupMember) awaitVotes() {
	wait := max(minBackoff, m.election.backoff, 2*m.rttWithFsync())
	m.election.nextAttempt = m.now.Add(wait + m.electionRank()*electionStagger)
	m.election.isVoting = true
}

// claimPriority registers id as a contender for leadership and reports whether it has the highest priority so far.
//
// The time without a leader is divided into turns, each of which orders the IDs differently. The first turn favours the
// lowest ID. If that member can't win, perhaps because it has died, a later turn favours another.
func (m *GroupMember) claimPriority(id ID) bool {
	e := &m.election
	turnLength := max(electionTimeout, 3*m.rttWithFsync())
	turn := int64(m.now.Sub(m.leaderlessSince) / turnLength)
	if turn != e.turn {
		e.turn = turn
		e.favourite = 0
	}
	mask := uint64(e.turn) * 0x9e3779b97f4a7c15 // XOR with this reorders the IDs in each turn
	if e.favourite == 0 || id^mask < e.favourite^mask {
		e.favourite = id
	}
	return e.favourite == id
}

// shouldDropPreVote reports whether to ignore a MsgPreVote in favour of another contender. If every pre-vote were
// granted, several members on slow links would become candidates before hearing of each other, and split the vote. A
// sender with a newer log is never ignored.
func (m *GroupMember) shouldDropPreVote(message *raftpb.Message) bool {
	if m.leader != etcd.None || m.hasNewerLog(message) {
		return false
	}
	mayStillSucceed := m.now.Before(m.election.nextAttempt) || m.saves.isSyncing()
	if m.election.isVoting && mayStillSucceed {
		return true
	}
	hasPriority := m.claimPriority(message.GetFrom())
	return !hasPriority
}

// hasNewerLog reports whether the sender of a MsgPreVote has a more up-to-date log than ours (Raft paper, 5.4.1).
func (m *GroupMember) hasNewerLog(message *raftpb.Message) bool {
	last, _ := m.storage.LastIndex()
	term, _ := m.storage.Term(last)
	if message.GetLogTerm() != term {
		return message.GetLogTerm() > term
	}
	return message.GetIndex() > last
}
