package raft

import (
	"errors"
	"time"

	etcd "go.etcd.io/raft/v3"
)

// These errors explain why a request failed. After ErrUnknown the command may still be applied. After the others it
// never will be.
var (
	ErrTooFew   = errors.New("fewer than two processes vote")
	ErrNoLeader = errors.New("the processes that see each other are no majority")
	ErrTwoLogs  = errors.New("another group with a log of its own outranks this one")
	ErrUnknown  = errors.New("the group did not answer in time; it may still carry out the command")
)

const (
	// Bounds for [RequestTimeout], which grows with network and disk latency.
	minRequestTimeout = 1800 * time.Millisecond
	maxRequestTimeout = 5 * time.Second
	// newLeaderTimeout is how long a leaderless member that sees no quorum waits before it starts rejecting requests
	// immediately. If only the leader has died, the others elect a new one well within this time.
	newLeaderTimeout = 3 * electionTimeout / 2
)

// rttWithFsync estimates the round-trip time of a message whose reply needs an fsync, such as a vote request or an
// append. It assumes the slowest link and the slowest disk.
func (m *GroupMember) rttWithFsync() time.Duration {
	syncTime := m.saves.syncTime
	for _, p := range m.peers {
		syncTime = max(syncTime, p.SyncTime)
	}
	return m.roundTrip + syncTime
}

// RequestTimeout returns how long a request may take, given the time for one round trip plus an fsync. It allows for
// six such trips, within fixed bounds: two for the request (to the leader, and from there to the voters), two for an
// election and two for a new connection.
func RequestTimeout(rttWithFsync time.Duration) time.Duration {
	return min(max(minRequestTimeout, 6*rttWithFsync), maxRequestTimeout)
}

func (m *GroupMember) requestTimeout() time.Duration {
	if m.mustHurry {
		return minRequestTimeout
	}
	return RequestTimeout(m.rttWithFsync())
}

// resendDelay returns how long to wait before resending a batch or a ReadIndex request to the same leader.
func (m *GroupMember) resendDelay() time.Duration { return max(electionTimeout, 3*m.rttWithFsync()) }

// waitLimit returns how long a request may wait in the group's current state, and the error that it then fails with.
// Writes that are already in flight have a separate limit; see pendingWrites.expire.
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
		return m.requestTimeout(), ErrTooFew // a group is about to form
	case m.leader == etcd.None && !mayGetLeader && !m.seesQuorum():
		return 0, ErrNoLeader
	}
	return m.requestTimeout(), ErrNoLeader
}
