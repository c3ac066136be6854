package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A Frame is a message from one member to another.
type Frame struct {
	To        ID
	Group     GroupID
	HasServed bool // the group has had two voters, so it may have accepted commands
	message   *raftpb.Message
}

// Encode returns the message in the encoding of go.etcd.io/raft.
func (f Frame) Encode() []byte {
	b, err := proto.Marshal(f.message)
	if err != nil {
		panic(err) // impossible: the algorithm has made the message
	}
	return b
}

// IsSnapshot reports whether the message has a copy of the whole state, which can be large.
func (f Frame) IsSnapshot() bool { return f.message.GetType() == raftpb.MsgSnap }

// A Summary has the fields of a message that a picture needs, with their names in go.etcd.io/raft.
type Summary struct {
	Type    string // such as "MsgVote"
	LogTerm uint64
	Index   uint64
	Entries int // only their number
	Reject  bool
}

// Summary describes the message.
func (f Frame) Summary() Summary {
	m := f.message
	return Summary{m.GetType().String(), m.GetLogTerm(), m.GetIndex(), len(m.GetEntries()), m.GetReject()}
}

// Decode reads a message that Encode has returned.
func (f *Frame) Decode(b []byte) error {
	f.message = new(raftpb.Message)
	return proto.Unmarshal(b, f.message)
}

const (
	// When a process has come or gone, a founder waits for groupDelay before it lets other members vote. Until then, the
	// members of its group can still change to another group that was founded at the same time.
	groupDelay = 150 * time.Millisecond
	// pairDelay is how long two processes wait for a third one before they found a group. A group with only two voters
	// cannot continue after the death of one.
	pairDelay = 500 * time.Millisecond
	// orphanDelay is how long a member without a leader stays in a group that has never accepted a command. It is longer
	// than most pauses of a process. The founder may have been paused just after it made this member its second voter, and
	// before this member learned of it. If this member left the group during the pause, the founder would wait for its
	// vote for ever.
	orphanDelay = 10 * electionTimeout
)

// shouldBootstrap reports whether this process has to found the group. The process with the lowest ID does so, because it
// has started first. It waits until it sees two other processes, or until it has seen a single other one for pairDelay.
// So processes that start at the same time find each other before one of them founds a group.
func (m *GroupMember) shouldBootstrap() bool {
	count := 1
	for _, p := range m.peers {
		switch {
		case p.Group != 0:
			return false // the peer's group will accept this process as a member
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

// bootstrap starts a group whose only voter is this process. Another process joins the group when it receives a
// message of the leader.
func (m *GroupMember) bootstrap() {
	m.joinGroup(GroupID(m.id)) // so an older group has a lower ID
	if err := m.node.Bootstrap([]etcd.Peer{{ID: m.id}}); err != nil {
		panic(err) // impossible: the log is empty
	}
	for m.err == nil && m.node.HasReady() {
		m.handleReady(m.node.Ready())
	}
	if m.isVoter { // otherwise the roster waits for a sync, and maybeCampaign follows
		_ = m.node.Campaign() // succeeds, because no other member votes
	}
}

// joinGroup makes this process a member of a group, with an empty log.
func (m *GroupMember) joinGroup(g GroupID) {
	m.storage = newStorage(m)
	m.startRawNode(g)
}

// startRawNode starts the algorithm of go.etcd.io/raft with the log in m.storage.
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

// receive handles a message from another member. A process without a group joins the group whose message arrives first.
func (m *GroupMember) receive(f Frame) {
	if f.To != m.id || m.ended[f.message.GetFrom()] {
		return // a message for an earlier ID of this process, or a late message from a dead member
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
			m.forgetLeader() // a leader that asks for pre-votes has resigned, because no majority answered it
		}
		if m.shouldDropPreVote(f.message) {
			return
		}
	case raftpb.MsgVoteResp:
		if f.message.GetTerm() == m.term && !f.message.GetReject() {
			m.votes = append(slices.Clip(m.votes), from) // a copy: a Status may use the old slice
		}
	}
	_ = m.node.Step(f.message) // ignores errors: the sender repeats its commands, unless the group has removed it
}

// shouldLeaveGroup reports whether this member should look for another group. If the group may have accepted a command,
// the member must stay until the group has dissolved or is abandoned, because the leader relies on the entries that
// this member has stored.
func (m *GroupMember) shouldLeaveGroup() bool {
	switch {
	case !m.hasEntries() && slices.ContainsFunc(m.peers, func(p Peer) bool { return p.ID == m.id }):
		return true // a peer has drawn the same ID, and leaveGroup draws a new one
	case m.group == 0:
		return false
	case m.splitBrain.isSuperseded && !m.hasEntries():
		return true // this member knows no voters, so isAbandoned could never notice that they have left
	case m.splitBrain.isDissolved || m.isAbandoned():
		return true
	case m.milestones.isEstablished:
		return false
	case m.leader == etcd.None && m.now.Sub(m.leaderlessSince) > orphanDelay:
		return true // the founder died before it had a second voter
	}
	return slices.ContainsFunc(m.peers, func(p Peer) bool {
		if p.Group == 0 || p.Group == m.group {
			return false
		}
		return p.HasServed || p.Group < m.group
	})
}

// hasEntries reports whether this member has stored any entry of the log. Only such a member can become a voter.
func (m *GroupMember) hasEntries() bool { return m.applied > 0 || len(m.unapplied) > 0 }

// isAbandoned reports whether so many voters have left this group that the remaining ones are not a majority. A voter
// leaves only if the group has dissolved, or if the voter has never stored a command. So an abandoned group has never
// confirmed a user's change.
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

// leaveGroup makes this process forget its group and the group's state, and look for another group.
func (m *GroupMember) leaveGroup() {
	m.writes.failBatches(m.writes.lastSeq, ErrTooFew)
	if m.milestones.hasAppliedBatch {
		if err := m.Machine.Restore(nil); err != nil {
			panic(err) // impossible: every Machine can become empty
		}
	}
	if m.hasEntries() { // a member without entries was never a voter, so it keeps reporting its earlier ID
		m.formerID = m.id
	}
	m.reset()
	m.save(etcd.Ready{}) // stores the new ID, so that a restart does not return to the group
}

// reset gives this process a new ID, and makes it forget its group.
func (m *GroupMember) reset() {
	// The ID begins with the present time, so the process that has started first has the lowest ID, and founds the
	// group. The random low bits distinguish processes that start in the same millisecond.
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
