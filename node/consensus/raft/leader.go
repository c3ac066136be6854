package raft

import (
	"time"

	etcd "go.etcd.io/raft/v3"
)

// maxSilence is the number of ticks that a follower tolerates without hearing from the leader. If latency suddenly
// rises by 400 ms, the gap between two heartbeats grows to 500 ms, and that must not trigger an election.
const maxSilence = electionTicks + 1

// countTicks processes the ticks that have elapsed since the last call.
//
// Only the leader ticks etcd. If the others did, etcd would restart an undecided election at least once a second, even
// on links where votes take longer than that. Followers instead detect a silent leader here and campaign in maybeCampaign.
func (m *GroupMember) countTicks() {
	if m.lastTick.IsZero() {
		m.lastTick = m.now
	}
	interval := m.tickInterval()
	for n := 0; m.now.Sub(m.lastTick) >= interval; n++ {
		if n == maxTicks {
			m.lastTick = m.now
			return
		}
		m.lastTick = m.lastTick.Add(interval)
		if m.leader == m.id {
			m.node.Tick()
			m.expireSnapshots()
			continue
		}
		m.silentTicks++
		if m.silentTicks > maxSilence {
			m.forgetLeader()
		}
	}
}

// tickInterval returns the duration of a tick. A leader steps down unless it hears from a quorum within electionTicks,
// so it ticks more slowly on slow links. Otherwise every new leader would step down before the first replies arrived.
func (m *GroupMember) tickInterval() time.Duration {
	if m.leader != m.id {
		return tick
	}
	return max(tick, 5*m.roundTrip/4/electionTicks)
}

// forgetLeader makes a follower give up on its leader, which frees it to vote for another.
func (m *GroupMember) forgetLeader() {
	if m.leader != etcd.None && m.leader != m.id {
		_ = m.node.ForgetLeader() // never fails
		m.setLeader(etcd.None)
	}
}

// reportFailures tells etcd about broken connections and failed snapshots, and records snapshot progress for
// expireSnapshots. A broken connection to the leader triggers an election without waiting for maxSilence.
func (m *GroupMember) reportFailures(in Input) {
	for _, id := range in.Lost {
		m.node.ReportUnreachable(id)
		if id == m.leader {
			m.forgetLeader()
		}
	}
	for _, id := range in.Receiving {
		if !m.snapshotProgress[id].IsZero() {
			m.snapshotProgress[id] = m.now
		}
	}
	for _, id := range in.Missed {
		m.node.ReportSnapshot(id, etcd.SnapshotFailure)
	}
}

func (m *GroupMember) setLeader(id ID) {
	if m.leader == id {
		return
	}
	if m.leader == m.id {
		m.leaderHeardAt = m.now
	}
	m.leader = id
	m.reads.leaderChanges++
	m.reads.isCurrent = false
	if id == etcd.None {
		m.leaderlessSince = m.now
		return
	}
	m.leaderHeardAt = m.now
	m.silentTicks = 0
	// The previous leader may have dropped the requests in flight.
	m.writes.mustResend = true
	m.reads.mustResend = true
}
