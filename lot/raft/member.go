// Package raft keeps one log of commands on several processes. All of them carry out the same commands in the same
// order, so their states stay equal.
//
// A [GroupMember] is one process of the group. It wraps the Raft algorithm of go.etcd.io/raft and adds what that
// library leaves to its users: who founds the group, who votes, how a command survives the death of the leader, and
// what a caller learns if the group cannot answer. See group.go, voters.go, writes.go and timeouts.go respectively, or
// "Consensus" in docs/patterns.md for an overview.
//
// A GroupMember is pure. It has no goroutine, lock, clock or file: time, messages and requests come in through
// [GroupMember.Step], and the tasks for a [Disk] go out through [GroupMember.TakeSaves]. A [Loop] runs a GroupMember in
// a program.
package raft

import (
	"cmp"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// An ID identifies a member. A process that has lost its log needs a new ID, because the other members rely on the
// entries that the member with the old ID has stored.
type ID = uint64

// A GroupID identifies a group of processes that keep the same log.
type GroupID uint64

// The algorithm of go.etcd.io/raft has no clock, and measures time in ticks.
const (
	tick           = 50 * time.Millisecond
	electionTicks  = 10
	heartbeatTicks = 2
	// electionTimeout is the time after which a leader resigns if no majority answers it. On slow links, it resigns later:
	// see tickInterval.
	electionTimeout = electionTicks * tick
	// maxTicks is the largest number of ticks that a member counts in one call of Step. A process that was frozen has
	// missed many ticks. If it counted all of them, it would call an election before it had read the messages of the
	// leader.
	maxTicks = 2
)

// A Machine is the state that the commands change.
type Machine interface {
	// Apply carries out a command, and returns the answer for the process that sent the command. Two machines that
	// carry out the same commands in the same order must have the same state.
	Apply(proposer ID, command []byte) (answer any)
	// Snapshot returns a function that encodes the state at the time of the call to Snapshot. Another goroutine may
	// call this function later, while Apply changes the state.
	Snapshot() (encode func() []byte)
	// Restore replaces the state by a snapshot. If snapshot is nil, it makes the state empty.
	Restore(snapshot []byte) error
	// IsFromUser reports whether a user may have requested the command.
	IsFromUser(command []byte) bool
}

// Config has what a GroupMember needs from its user.
type Config struct {
	Machine Machine
	Disk    Disk // nil if the member keeps its log only in memory
	Rand    *rand.Rand
	Log     *slog.Logger
	// Background runs slow functions, if possible in another goroutine.
	Background func(func())
	// The member calls ReadsAnswered just before it answers reads. asked is the time at which the member asked the leader
	// how far the log is committed. So the answers include every command that the group had confirmed before that time.
	// ReadsAnswered can be nil.
	ReadsAnswered func(asked time.Time)
	// HasUnheard reports whether a process may run that is missing in Input.Peers. It may have a group, so the member founds
	// none meanwhile. HasUnheard can be nil.
	HasUnheard func() bool
}

// A GroupMember is one process of a group.
type GroupMember struct {
	Config
	id             ID
	formerID       ID        // the latest ID with which this process stored entries and then left a group, or 0
	now            time.Time // the time of the current call of Step
	peers          []Peer
	formerIDs      []ID          // all former IDs that peers have reported
	roundTrip      time.Duration // how long a message and its answer take on the slowest link to a peer
	lastPeerChange time.Time     // when a peer last came or went
	lastStranger   time.Time     // when Input.HasStranger was last true
	isLeaving      bool
	mustHurry      bool
	restarts       uint32 // the number of processes that have used the Disk before this one
	saves          pendingSaves
	err            error // why this member has stopped

	membership
	maxEntries int       // how many entries the log may have; tests lower it
	lastTick   time.Time // when the member last counted a tick
	writes     pendingWrites
	reads      pendingReads
	out        []Frame
}

// A Peer describes another living process.
type Peer struct {
	ID           ID
	Group        GroupID // 0 if the peer belongs to no group yet
	HasServed    bool    // the peer has carried out a batch of its group; false while IsRecovering is true
	HasDisk      bool    // the peer keeps its ID and its log after a restart
	IsRecovering bool    // the peer has read its log from its disk, and has not caught up with a leader yet
	IsUnchanged  bool    // the peer's log has no command of a user; false if the peer runs an older version of parking
	IsLeaving    bool
	Former       ID     // the latest ID with which the peer stored entries and then left a group, or 0
	Voters       uint64 // a hash of the voters that the peer knows; 0 if the peer runs an older version of parking
	// SyncTime is how long the latest syncs of the peer's disk took. It is rounded, and 0 on a fast disk.
	SyncTime time.Duration
}

// An Input is what has happened since the last call of Step.
type Input struct {
	Frames    []Frame
	Writes    []*Write
	Reads     []*Read
	Peers     []Peer // all living peers; nil if nothing has changed
	Lost      []ID   // the peers whose connection has broken
	Ended     []ID   // the members that have certainly ended, and have lost their log
	IsLeaving bool   // this process is about to end
	MustHurry bool   // this process will leave soon, so slow links and disks no longer stretch the wait of its requests
	Saved     []SaveResult
	// RoundTrip is how long a message and its answer take on the slowest link to a peer; 0 if nothing has changed.
	RoundTrip time.Duration
	// HasStranger says that a process has appeared which has not described itself yet. It may be a missing voter.
	HasStranger bool

	// The next two fields say what has happened to the snapshots that this member has sent.
	Receiving []ID // the members that have received another part
	Missed    []ID // the members whose snapshot got lost
}

// Self describes this member to its peers.
func (m *GroupMember) Self() Peer {
	self := Peer{
		ID:           m.id,
		Group:        m.group,
		HasServed:    m.milestones.hasAppliedBatch && !m.startup.isRecovering,
		HasDisk:      m.Disk != nil,
		IsRecovering: m.startup.isRecovering,
		IsUnchanged:  m.isUnchanged(),
		IsLeaving:    m.isLeaving,
		Voters:       m.hashVoters(),
		SyncTime:     m.saves.syncTime.Round(tick / 2),
	}
	if m.saves.voteSync <= m.saves.finished { // before this sync, a restart could return to the former ID
		self.Former = m.formerID
	}
	return self
}

// New returns a member that belongs to no group. now is the present time.
func New(c Config, now time.Time) *GroupMember {
	m := &GroupMember{Config: c, now: now, maxEntries: defaultMaxEntries}
	m.reset()
	return m
}

// Step processes what has happened until now. It returns the messages to send, and the time at which the caller must
// call Step again, even without new input.
func (m *GroupMember) Step(now time.Time, in Input) (out []Frame, wake time.Time) {
	m.now = now
	m.out = nil
	m.isLeaving = m.isLeaving || in.IsLeaving
	m.mustHurry = m.mustHurry || in.MustHurry
	m.roundTrip = cmp.Or(in.RoundTrip, m.roundTrip)
	for _, result := range in.Saved {
		m.finishSaves(result)
	}
	for _, id := range in.Ended {
		m.ended[id] = true
	}
	if in.HasStranger {
		m.lastStranger = now
	}
	if in.Peers != nil {
		m.setPeers(in.Peers)
	}
	for _, f := range in.Frames {
		m.receive(f)
	}
	for _, w := range in.Writes {
		w.since = now
	}
	for _, r := range in.Reads {
		r.since = now
	}
	m.writes.waiting = append(m.writes.waiting, in.Writes...)
	m.reads.waiting = append(m.reads.waiting, in.Reads...)
	if m.shouldLeaveGroup() {
		m.leaveGroup()
	}
	m.checkRecovery()
	m.yieldToOtherGroup()
	if m.shouldBootstrap() {
		m.bootstrap()
	}
	if m.node != nil {
		m.countTicks()
		m.reportFailures(in)
		m.maybeCampaign()
		m.makeProgress()
		m.maybeCompactDisk()
	}
	if m.err != nil {
		return nil, now.Add(tick)
	}
	if m.reads.isCurrent {
		m.startup.finishRecovery()
	}
	if !m.startup.hasJoined && m.canTolerateFailure() {
		m.startup.finishJoin()
	}
	limit, reason := m.waitLimit()
	m.writes.expire(now, m.requestTimeout(), limit, reason)
	m.reads.expire(now, limit, reason)
	return m.out, m.nextStepAt()
}

func (m *GroupMember) setPeers(peers []Peer) {
	if !slices.EqualFunc(m.peers, peers, func(a, b Peer) bool { return a.ID == b.ID }) {
		m.lastPeerChange = m.now
	}
	hadQuorum := m.seesQuorum()
	for _, p := range m.peers {
		if p.HasDisk {
			m.missingSince[p.ID] = m.now // the next loop deletes the peers that are still there
		}
	}
	m.peers = peers
	for _, p := range peers {
		delete(m.missingSince, p.ID)
		delete(m.ended, p.ID) // this process lives, so an earlier report of its end was wrong
		if p.Former != 0 && !slices.Contains(m.formerIDs, p.Former) {
			m.formerIDs = append(m.formerIDs, p.Former)
		}
	}
	if m.leader == etcd.None && !hadQuorum && m.seesQuorum() {
		m.scheduleElection()
	}
}

// makeProgress sends the commands of this process to the leader, and carries out what the group has committed. If reads
// are waiting, it also asks the leader how far the log is committed. It repeats this until nothing is left to do. If
// there are many commands, it returns earlier, so that heartbeats and answers do not have to wait.
func (m *GroupMember) makeProgress() {
	for size := 0; size < maxBatchBytes; {
		m.maybeProposeConfChange()
		m.proposeBatches()
		m.checkCurrent()
		m.requestReadIndex()
		m.hasMoreReady = m.node.HasReady()
		if !m.hasMoreReady || m.splitBrain.isDissolved || m.err != nil {
			return
		}
		size += m.handleReady(m.node.Ready())
	}
}

// handleReady stores what the algorithm has prepared, and delivers its messages. It returns the size of the committed
// entries in bytes.
func (m *GroupMember) handleReady(ready etcd.Ready) (size int) {
	m.save(ready)
	if ready.SoftState != nil {
		m.setLeader(ready.Lead)
	}
	if ready.HardState != nil {
		term, vote := ready.GetTerm(), ready.GetVote()
		if term != m.term {
			m.votes = nil
		}
		isNewVote := term != m.term || vote != m.vote
		if vote != etcd.None && isNewVote {
			m.awaitVotes()
		}
		m.term, m.vote = term, vote
		_ = m.storage.SetHardState(ready.HardState)
	}
	if !etcd.IsEmptySnap(ready.Snapshot) {
		m.restore(ready.Snapshot)
	}
	m.appendUnapplied(ready.Entries)
	m.storage.add(ready.Entries)
	for _, message := range ready.Messages {
		m.deliverAfterSync(message)
	}
	m.reads.recordReadStates(ready.ReadStates)
	m.reads.answer(m.applied, m.ReadsAnswered)
	for _, e := range ready.CommittedEntries {
		size += len(e.GetData())
	}
	return size
}

// deliver sends a message of the algorithm to another member, or handles it if it is meant for this one.
func (m *GroupMember) deliver(message *raftpb.Message) {
	switch message.GetTo() {
	case etcd.LocalAppendThread: // handleReady has stored the entries, so only the responses are left
	case etcd.LocalApplyThread:
		for _, e := range message.GetEntries() {
			m.apply(e)
		}
		m.reads.answer(m.applied, m.ReadsAnswered)
		m.storage.maybeCompact(m.applied, len(m.snapshotProgress) > 0)
	case m.id:
		_ = m.node.Step(message) // fails only if the group has removed this member
	default:
		m.out = append(m.out, Frame{message.GetTo(), m.group, m.milestones.isEstablished, message})
	}
	for _, response := range message.GetResponses() {
		m.deliver(response)
	}
}

// canSendRequests reports whether the group accepts requests and has a leader to send them to.
func (m *GroupMember) canSendRequests() bool {
	return m.leader != etcd.None && m.milestones.isEstablished && !m.splitBrain.isSuperseded
}

// seesQuorum reports whether a majority of the voters is alive, so that they can elect a leader.
func (m *GroupMember) seesQuorum() bool {
	return m.node != nil && m.conf.isQuorum(m.conf.countLive(m.liveProcesses(), m.conf.voters))
}

func (m *GroupMember) apply(e *raftpb.Entry) {
	if e.GetIndex() <= m.applied {
		return // a snapshot has arrived while the entry waited for a sync
	}
	m.applied = e.GetIndex()
	m.unapplied = m.unapplied[1:]
	m.recentlyApplied[m.applied%tailLength] = e
	switch {
	case e.GetType() != raftpb.EntryNormal:
		m.applyConfChange(e)
	case len(e.GetData()) > 0: // a new leader appends an empty entry to commit those of earlier terms (Raft paper, 5.4.2)
		m.applyBatch(e.GetData())
	}
}

// nextStepAt returns the time at which Step must run again even without new input.
func (m *GroupMember) nextStepAt() time.Time {
	next := m.now.Add(tick)
	switch {
	case m.hasMoreReady || m.splitBrain.isDissolved:
		return m.now.Add(time.Microsecond)
	case m.node != nil:
		next = m.lastTick.Add(m.tickInterval())
	}
	attempt := m.election.nextAttempt
	willCampaign := !attempt.IsZero() && !m.saves.isSyncing()
	if willCampaign && attempt.Before(next) {
		next = attempt
	}
	return next
}
