package raft

import (
	"errors"
	"time"

	etcd "go.etcd.io/raft/v3"
)

// These errors say why the group has not answered a command. After ErrUnknown, the group may still carry out the
// command. After any other of these errors, it never will.
var (
	ErrTooFew   = errors.New("fewer than two processes vote")
	ErrNoLeader = errors.New("the processes that see each other are no majority")
	ErrTwoLogs  = errors.New("another group with a log of its own outranks this one")
	ErrUnknown  = errors.New("the group did not answer in time; it may still carry out the command")
)

const (
	// A caller waits minRequestTimeout for an answer. If a link or a disk is slow, it waits longer, but at most
	// maxRequestTimeout.
	minRequestTimeout = 1800 * time.Millisecond
	maxRequestTimeout = 5 * time.Second
	// newLeaderTimeout is how long a member that sees no majority waits for a new leader before it refuses requests. If
	// only the leader has died, the others elect a new one much earlier.
	newLeaderTimeout = 3 * electionTimeout / 2
)

// rttWithFsync returns how long a message and its answer take if the answer waits for a sync, as a vote and the
// confirmation of an entry do. It assumes the slowest link and the slowest disk.
func (m *GroupMember) rttWithFsync() time.Duration {
	syncTime := m.saves.syncTime
	for _, p := range m.peers {
		syncTime = max(syncTime, p.SyncTime)
	}
	return m.roundTrip + syncTime
}

// RequestTimeout returns how long a caller may wait for an answer of the group, if a message, a sync and the answer to
// the message together take rttWithFsync. An answer needs up to two such trips: from this member to the leader, and from
// the leader to the other voters. An election needs two more, and so does a new connection.
func RequestTimeout(rttWithFsync time.Duration) time.Duration {
	return min(max(minRequestTimeout, 6*rttWithFsync), maxRequestTimeout)
}

func (m *GroupMember) requestTimeout() time.Duration {
	if m.mustHurry {
		return minRequestTimeout
	}
	return RequestTimeout(m.rttWithFsync())
}

// resendDelay returns how long this member waits for an answer of the leader before it sends a message again.
func (m *GroupMember) resendDelay() time.Duration { return max(electionTimeout, 3*m.rttWithFsync()) }

// waitLimit returns how long a request may wait in the present state of the group, and the error that it gets after
// this time. Writes that this member has already sent to the leader have another limit: see pendingWrites.expire.
func (m *GroupMember) waitLimit() (limit time.Duration, reason error) {
	canServe := m.milestones.isEstablished && len(m.conf.voters) > 1
	mayGetLeader := m.now.Sub(m.leaderlessSince) <= newLeaderTimeout || m.now.Sub(m.lastStranger) <= minRequestTimeout
	switch {
	case m.splitBrain.isSuperseded && m.milestones.hasUserChange:
		return 0, ErrTwoLogs
	case m.splitBrain.isSuperseded:
		return m.requestTimeout(), ErrTwoLogs // this group is about to dissolve
	case !canServe && len(m.peers) == 0:
		return 0, ErrTooFew
	case !canServe:
		return m.requestTimeout(), ErrTooFew // the group is about to begin
	case m.leader == etcd.None && !mayGetLeader && !m.seesQuorum():
		return 0, ErrNoLeader
	}
	return m.requestTimeout(), ErrNoLeader
}
