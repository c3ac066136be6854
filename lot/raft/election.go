package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	// electionStartDelay is the pause between the loss of the leader and the first election. During this time, the other
	// members notice the loss, too. Until they do, they refuse to vote.
	electionStartDelay = 10 * time.Millisecond
	// electionStagger separates the elections of members that notice the death of the leader at the same time. If two
	// members called an election at the same moment, each would vote for itself, and neither would win.
	electionStagger = 40 * time.Millisecond
	// minBackoff and maxBackoff limit the time between two attempts of a member to become the leader.
	minBackoff = 2 * electionStagger
	maxBackoff = electionTimeout
)

// An election is this member's attempt to become the leader. First, it asks the other members for pre-votes, which they
// refuse while they have a leader. If a majority gives pre-votes, this member becomes a candidate, and asks for votes.
type election struct {
	nextAttempt time.Time     // when the member asks for pre-votes again; zero if it has a leader
	backoff     time.Duration // the pause after the latest attempt; each attempt doubles it, up to maxBackoff
	attempts    int           // how often the member has asked for pre-votes
	isVoting    bool          // the member has voted, and waits for the result until nextAttempt
	turn        int64         // the number of the present turn: see claimPriority
	favourite   ID            // the member with priority among those that want to lead in this turn; 0 if there is none
}

// A Timer is the state of a voter's election timer. It is zero for the leader and for learners.
type Timer struct {
	Deadline time.Time // when the voter gives up on a silent leader or, if it has none, next asks for pre-votes
	Attempts int       // how often it has asked in this election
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

// scheduleElection makes this member call an election soon. This is necessary when it has lost the leader, and when a
// majority of the voters is alive again.
func (m *GroupMember) scheduleElection() {
	m.election = election{nextAttempt: m.now.Add(electionStartDelay + m.electionRank()*electionStagger)}
}

// electionRank returns the number of living voters with a lower ID than this member. A member with a higher rank waits
// longer, so the voter with the lowest ID calls the first election.
func (m *GroupMember) electionRank() (rank time.Duration) {
	for _, p := range m.liveProcesses() {
		if p.id < m.id && slices.Contains(m.conf.voters, p.id) {
			rank++
		}
	}
	return rank
}

// maybeCampaign makes this member ask for pre-votes if there is no leader, and the time of its next attempt has come.
func (m *GroupMember) maybeCampaign() {
	e := &m.election
	switch {
	case m.leader != etcd.None || !m.isVoter:
		*e = election{}
		return
	case e.nextAttempt.IsZero():
		m.scheduleElection()
	}
	if m.now.Before(e.nextAttempt) || m.saves.isSyncing() { // the sync may be that of a vote, which has not left yet
		return
	}
	_ = m.node.Campaign() // never fails
	e.isVoting = false
	e.attempts++
	m.claimPriority(m.id)
	e.backoff = min(max(minBackoff, 2*e.backoff), maxBackoff)
	e.nextAttempt = m.now.Add(e.backoff + m.electionRank()*electionStagger)
}

// awaitVotes postpones the next attempt of this member, because it has just voted for itself or for another candidate.
// If a candidate asked for pre-votes again before the votes arrive, it would give up its candidacy.
func (m *GroupMember) awaitVotes() {
	wait := max(minBackoff, m.election.backoff, 2*m.rttWithFsync())
	m.election.nextAttempt = m.now.Add(wait + m.electionRank()*electionStagger)
	m.election.isVoting = true
}

// claimPriority records that the member id wants to lead. It reports whether id has priority over all other members
// that want to lead in the present turn. The time without a leader is divided into turns, and each turn has another
// order of priority. In the first turn, the lowest ID comes first. If that member does not win, for example because it
// has died, another member can win in the next turn.
func (m *GroupMember) claimPriority(id ID) bool {
	e := &m.election
	turnLength := max(electionTimeout, 3*m.rttWithFsync())
	turn := int64(m.now.Sub(m.leaderlessSince) / turnLength)
	if turn != e.turn {
		e.turn = turn
		e.favourite = 0
	}
	mask := uint64(e.turn) * 0x9e3779b97f4a7c15 // a new mask in each turn, so id^order sorts the IDs in a new way
	if e.favourite == 0 || id^mask < e.favourite^mask {
		e.favourite = id
	}
	return e.favourite == id
}

// shouldDropPreVote reports whether this member refuses a pre-vote to the sender of a message, although it has no leader.
// On slow links, several members would otherwise become candidates before they hear of each other, and none would get
// enough votes.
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

// hasNewerLog reports whether the sender of a MsgPreVote has a newer log than this member.
func (m *GroupMember) hasNewerLog(message *raftpb.Message) bool {
	last, _ := m.storage.LastIndex()
	term, _ := m.storage.Term(last)
	if message.GetLogTerm() != term {
		return message.GetLogTerm() > term
	}
	return message.GetIndex() > last
}
