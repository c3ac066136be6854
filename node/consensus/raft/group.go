package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A Frame is a Raft message together with its recipient and the sender's group.
type Frame struct {
	To        ID
	Group     GroupID
	HasServed bool // the group has had two voters, so it may have accepted commands
	message   *raftpb.Message
}

// Encode returns the Raft message as a protobuf. The caller must transmit the Frame's exported fields separately.
func (f Frame) Encode() []byte {
	b, err := proto.Marshal(f.message)
	if err != nil {
		panic(err) // impossible: etcd built the message
	}
	return b
}

// IsSnapshot reports whether the message carries a snapshot, and so may be large.
func (f Frame) IsSnapshot() bool { return f.message.GetType() == raftpb.MsgSnap }

// A Summary holds the parts of a Raft message that are worth displaying. The fields are named as in [raftpb.Message].
type Summary struct {
	Type       string // such as "MsgVote"
	Term       uint64
	LogTerm    uint64
	Index      uint64
	Entries    int // number of entries
	Commit     uint64
	Reject     bool
	RejectHint uint64
}

// Summary describes the message for display.
func (f Frame) Summary() Summary {
	m := f.message
	return Summary{
		Type:       m.GetType().String(),
		Term:       m.GetTerm(),
		LogTerm:    m.GetLogTerm(),
		Index:      m.GetIndex(),
		Entries:    len(m.GetEntries()),
		Commit:     m.GetCommit(),
		Reject:     m.GetReject(),
		RejectHint: m.GetRejectHint(),
	}
}

// Decode sets the Raft message from the output of [Frame.Encode]. It leaves the exported fields unchanged.
func (f *Frame) Decode(b []byte) error {
	f.message = new(raftpb.Message)
	return proto.Unmarshal(b, f.message)
}

const (
	// groupDelay is how long the set of peers must be stable before a new group promotes its first learners. Until
	// then, its members can still switch to another group that was bootstrapped at the same time.
	groupDelay = 150 * time.Millisecond
	// pairDelay is how long two processes wait for a third before forming a group, since two voters can't tolerate a failure.
	pairDelay = 500 * time.Millisecond
	// orphanDelay is how long a leaderless member stays in a group that, as far as it knows, never had two voters. It
	// is meant to outlast a process pause: the leader may have been paused after promoting this member but before
	// telling it. If the member left, the leader would wait for its vote forever.
	orphanDelay = 10 * electionTimeout
)

// shouldBootstrap reports whether this process should start a new group. That falls to the oldest process, which has
// the lowest ID. It waits until it sees two peers, or one peer for pairDelay, so that processes that start together
// find each other first.
func (m *GroupMember) shouldBootstrap() bool {
	count := 1
	for _, p := range m.peers {
		switch {
		case p.Group != 0:
			return false // that group will add us
		case p.IsLeaving:
			continue
		case p.ID < m.id:
			return false
		}
		count++
	}
	if m.group != 0 || m.isLeaving {
		return false
	}
	isStablePair := count == 2 && m.now.Sub(m.lastPeerChange) >= pairDelay
	if count < 3 && !isStablePair {
		return false
	}
	return m.HasUnheard == nil || !m.HasUnheard()
}

// bootstrap starts a group with this process as its only voter. Other processes join when they first hear from it.
func (m *GroupMember) bootstrap() {
	m.joinGroup(GroupID(m.id))
	if err := m.node.Bootstrap([]etcd.Peer{{ID: m.id}}); err != nil {
		panic(err) // impossible: the log is empty
	}
	for m.err == nil && m.node.HasReady() {
		m.handleReady(m.node.Ready())
	}
	if m.isVoter { // if not, the configuration is waiting for an fsync, and maybeCampaign takes over
		_ = m.node.Campaign() // can't lose: there are no other voters
	}
}

// joinGroup enters group g with an empty log.
func (m *GroupMember) joinGroup(g GroupID) {
	m.storage = newStorage(m)
	m.startRawNode(g)
}

// startRawNode creates the etcd.RawNode for group g from the log in m.storage.
func (m *GroupMember) startRawNode(g GroupID) {
	m.group = g
	m.leaderlessSince = m.now
	m.lastTick = m.now
	node, err := etcd.NewRawNode(&etcd.Config{
		ID:                        m.id,
		Storage:                   m.storage,
		ElectionTick:              electionTicks,
		HeartbeatTick:             heartbeatTicks,
		CheckQuorum:               true,
		PreVote:                   true,
		ReadOnlyOption:            etcd.ReadOnlySafe,
		StepDownOnRemoval:         true,
		MaxSizePerMsg:             maxBatchBytes,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          16 << 20,
		MaxCommittedSizePerReady:  maxBatchBytes,
		MaxUncommittedEntriesSize: 64 << 20,
		AsyncStorageWrites:        true,
		Logger:                    logger{m.Log},
	})
	if err != nil {
		panic(err) // impossible: the configuration is constant
	}
	m.node = node
}

// receive handles a message from another member. A process without a group joins the first sender's group.
func (m *GroupMember) receive(f Frame) {
	if f.To != m.id || m.ended[f.message.GetFrom()] {
		return // addressed to one of our former IDs, or delayed from a dead member
	}
	if m.group == 0 {
		m.joinGroup(f.Group)
	}
	if f.Group != m.group {
		return
	}
	if m.lacksConfirmedEntries(f.message) {
		m.err = ErrLostEntries
		return
	}
	if f.HasServed {
		m.milestones.noteEstablished()
	}
	switch from := f.message.GetFrom(); f.message.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
		if from == m.leader {
			m.leaderHeardAt = m.now
			m.silentTicks = 0
		}
	case raftpb.MsgPreVote:
		if from == m.leader {
			m.forgetLeader() // it is campaigning, so it must have stepped down or restarted
		}
		if m.shouldDropPreVote(f.message) {
			return
		}
	case raftpb.MsgVoteResp:
		if f.message.GetTerm() == m.term && !f.message.GetReject() {
			m.votes = append(slices.Clip(m.votes), from) // copy, since a Status may share the old slice
		}
	}
	_ = m.node.Step(f.message) // errors are harmless: the sender either retries or has been removed
}

// shouldLeaveGroup reports whether to give up this ID and look for another group. Once a group may have accepted
// commands, the leader relies on the entries stored here, so the member stays unless the group is dissolved or
// abandoned.
func (m *GroupMember) shouldLeaveGroup() bool {
	switch {
	case !m.hasEntries() && slices.ContainsFunc(m.peers, func(p Peer) bool { return p.ID == m.id }):
		return true // ID collision; leaveGroup picks a new one
	case m.group == 0:
		return false
	case m.splitBrain.isSuperseded && !m.hasEntries():
		return true // without a configuration, isAbandoned could never fire
	case m.splitBrain.isDissolved || m.isAbandoned():
		return true
	case m.milestones.isEstablished:
		return false
	case m.leader == etcd.None && m.now.Sub(m.leaderlessSince) > orphanDelay:
		return true // the first leader died before it had a second voter
	}
	return slices.ContainsFunc(m.peers, func(p Peer) bool {
		if p.Group == 0 || p.Group == m.group {
			return false
		}
		return p.HasServed || p.Group < m.group
	})
}

// hasEntries reports whether this member has stored any log entries, which it must do before it can become a voter.
func (m *GroupMember) hasEntries() bool { return m.applied > 0 || len(m.unapplied) > 0 }

// isAbandoned reports whether so many voters have left that the rest can't form a quorum. A voter leaves only after the
// group has dissolved or while its own log holds no command from a user, so an abandoned group can't have acknowledged
// a user's change.
func (m *GroupMember) isAbandoned() bool {
	left := 0
	for _, id := range m.conf.voters {
		if slices.Contains(m.formerIDs, id) {
			left++
		}
	}
	remaining := len(m.conf.voters) - left
	return left > 0 && !m.conf.isQuorum(remaining)
}

// leaveGroup discards the log and the Machine's state, and starts over with a new ID and no group.
func (m *GroupMember) leaveGroup() {
	m.writes.failBatches(m.writes.lastSeq, ErrTooFew)
	if m.milestones.hasAppliedBatch {
		if err := m.Machine.Restore(nil); err != nil {
			panic(err) // impossible: a Machine can always be cleared
		}
	}
	if m.hasEntries() { // otherwise this ID was never a voter, so keep reporting the previous one
		m.formerID = m.id
	}
	m.reset()
	m.save(etcd.Ready{}) // persist the new ID, so that a restart doesn't rejoin the group
}

// reset picks a new ID and clears the membership.
func (m *GroupMember) reset() {
	// The high bits are a timestamp, so that the oldest process has the lowest ID and bootstraps the group. The random
	// low bits separate processes that start in the same millisecond.
	m.id = ID(m.now.UnixMilli())<<20 | m.Rand.Uint64N(1<<20)
	m.membership = membership{
		lastAppliedBatch: make(map[ID]uint64),
		snapshotProgress: make(map[ID]time.Time),
		ended:            make(map[ID]bool),
		missingSince:     make(map[ID]time.Time),
		leaderHeardAt:    m.now,
	}
	m.reads.isCurrent = false
}
