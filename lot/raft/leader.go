package raft

import (
	"time"

	etcd "go.etcd.io/raft/v3"
)

// maxSilence is how many ticks a member waits for a message of the leader before it regards the leader as lost. If
// messages suddenly take 400 ms longer, the next heartbeat arrives only after half a second. maxSilence is longer, so
// the member keeps its leader.
const maxSilence = electionTicks + 1

// countTicks counts the ticks since the last call. Only the leader passes these ticks on to the algorithm of
// go.etcd.io/raft. If the other members did so, too, their algorithm would begin a new election each second, even if
// the votes need longer. Instead, countTicks notices when the leader is silent, and maybeCampaign calls the elections.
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

// tickInterval returns the time between two ticks. A leader resigns if no majority answers within electionTicks. So the
// ticks of a leader are longer on slow links. Otherwise each new leader would resign before the first answers arrive.
func (m *GroupMember) tickInterval() time.Duration {
	if m.leader != m.id {
		return tick
	}
	return max(tick, 5*m.roundTrip/4/electionTicks)
}

// forgetLeader makes this member regard its leader as lost, so that it can vote for another one.
func (m *GroupMember) forgetLeader() {
	if m.leader != etcd.None && m.leader != m.id {
		_ = m.node.ForgetLeader() // never fails
		m.setLeader(etcd.None)
	}
}

// reportFailures informs the algorithm about broken connections and lost snapshots. If the connection to the leader has
// broken, this member soon calls an election. reportFailures also stores which members have received a part of a
// snapshot, because expireSnapshots needs this.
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

// setLeader stores who leads the group now.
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
	// The former leader may have lost the batches and the questions.
	m.writes.mustResend = true
	m.reads.mustResend = true
}
