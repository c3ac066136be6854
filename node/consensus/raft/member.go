// Package raft replicates a state machine across a changing set of processes. It builds on go.etcd.io/raft, imported
// here as etcd, and adds what that library leaves to the application.
//
// A [GroupMember] is one process's view of the group. It starts no goroutines and reads no clock: time, messages and
// requests come in through [GroupMember.Step], and disk writes go out through [GroupMember.TakeSaves]. Tests can
// therefore simulate a whole group deterministically. In a real program, a [Loop] drives the member.
//
// Start with Step in member.go, then read:
//
//   - writes.go and reads.go for deduplicated proposals and linearizable reads
//   - timeouts.go for how long a request waits and why it fails
//   - group.go and voters.go for bootstrapping and configuration changes
//   - leader.go and election.go for failure detection and elections
//   - saves.go, disk.go and storage.go for persistence and snapshots
//   - splitbrain.go for what happens when two groups meet
//
// "Consensus" in docs/patterns.md gives an overview.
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

// An ID identifies a member. A process that loses its log must take a new ID, because the others rely on the entries
// that it acknowledged under the old one.
type ID = uint64

// A GroupID identifies a Raft group. It is the ID of the member that bootstrapped the group, so older groups have lower IDs.
type GroupID uint64

// etcd measures time in logical ticks.
const (
	tick           = 50 * time.Millisecond
	electionTicks  = 10
	heartbeatTicks = 2
	// electionTimeout is how long a leader can go without hearing from a quorum before it steps down. On slow links,
	// tickInterval stretches it.
	electionTimeout = electionTicks * tick
	// maxTicks limits the ticks counted in one Step. Without it, a process that resumes from a pause would count every
	// missed tick and campaign before reading the leader's queued messages.
	maxTicks = 2
)

// A Machine is the replicated state machine.
type Machine interface {
	// Apply executes a committed command and returns the result for its proposer. It must be deterministic.
	Apply(proposer ID, command []byte) (answer any)
	// Snapshot captures the current state and returns a function that encodes it. The function may run later in another
	// goroutine, concurrently with Apply.
	Snapshot() (encode func() []byte)
	// Restore replaces the state with a snapshot, or clears it if snapshot is nil.
	Restore(snapshot []byte) error
	// IsFromUser reports whether command may have come from a user. A log without such commands can be discarded when
	// two groups meet.
	IsFromUser(command []byte) bool
}

// Config holds a GroupMember's dependencies. See consensus.New for how a node wires them up.
type Config struct {
	Machine Machine
	Disk    Disk // nil to keep the log in memory only
	Rand    *rand.Rand
	Log     *slog.Logger
	// Background runs slow work such as encoding a snapshot, preferably in another goroutine.
	Background func(func())
	// ReadsAnswered, if non-nil, is called just before reads are answered. asked is when their read index was first
	// requested, so the state includes every write acknowledged before then.
	ReadsAnswered func(asked time.Time)
	// HasUnheard, if non-nil, reports whether there may be live processes that are missing from Input.Peers. They could
	// already have a group, so the member won't bootstrap one while it returns true.
	HasUnheard func() bool
	// IsGuest marks a process that will soon be gone. The leader doesn't promote it while a voter that may return is missing,
	// because that voter would lose its vote for nothing.
	IsGuest bool
}

// A GroupMember is one process in a Raft group. It is not safe for concurrent use; see [Loop].
type GroupMember struct {
	Config
	id             ID
	formerID       ID        // last ID under which this process stored entries and then left a group, or 0
	now            time.Time // time of the current Step
	peers          []Peer
	formerIDs      []ID          // every Peer.Former seen so far
	roundTrip      time.Duration // RTT of the slowest link
	lastPeerChange time.Time     // when a peer last appeared or disappeared
	lastStranger   time.Time     // when Input.HasStranger was last set
	isLeaving      bool
	mustHurry      bool
	restarts       uint32 // number of earlier processes that used the Disk
	saves          pendingSaves
	err            error // fatal error; see Err

	membership
	maxEntries int // log length that triggers compaction; lowered by tests
	lastTick   time.Time
	writes     pendingWrites
	reads      pendingReads
	out        []Frame
}

// A Peer is a live process's description of itself, as returned by its [GroupMember.Self].
type Peer struct {
	ID           ID
	Group        GroupID // 0 if it has no group yet
	HasServed    bool    // it has applied a batch in its group; false while IsRecovering
	HasDisk      bool    // its ID and log survive a restart
	IsRecovering bool    // it has loaded its log from disk but not yet caught up with a leader
	IsUnchanged  bool    // as far as it knows, no user has changed its group
	IsLeaving    bool
	IsGuest      bool   // see Config.IsGuest
	Former       ID     // last ID under which it stored entries and then left a group, or 0
	Voters       uint64 // hash of the voters in its configuration; 0 if it has none yet
	// SyncTime is the peer's recent fsync latency. It is rounded, so a fast disk reports 0.
	SyncTime time.Duration
}

// An Input holds everything that has happened since the previous Step.
type Input struct {
	Frames    []Frame
	Writes    []*Write
	Reads     []*Read
	Peers     []Peer // all live peers, or nil if unchanged
	Lost      []ID   // peers whose connection has broken
	Ended     []ID   // members known to have exited and lost their log
	IsLeaving bool   // this process is about to exit
	MustHurry bool   // this process will leave soon, so don't extend timeouts for slow links or disks
	Saved     []SaveResult
	// RoundTrip is the RTT of the slowest link to a peer, or 0 if unchanged.
	RoundTrip time.Duration
	// HasStranger is set when a process has appeared but not yet described itself. It may be a missing voter.
	HasStranger bool

	// Receiving and Missed report on the snapshots that this member is sending.
	Receiving []ID // members that received another chunk
	Missed    []ID // members whose transfer failed
}

// Self returns the description that the other members should receive in Input.Peers.
func (m *GroupMember) Self() Peer {
	self := Peer{
		ID:           m.id,
		Group:        m.group,
		HasServed:    m.milestones.hasAppliedBatch && !m.startup.isRecovering,
		HasDisk:      m.Disk != nil,
		IsRecovering: m.startup.isRecovering,
		IsUnchanged:  m.isUnchanged(),
		IsLeaving:    m.isLeaving,
		IsGuest:      m.IsGuest,
		Voters:       m.hashVoters(),
		SyncTime:     m.saves.syncTime.Round(tick / 2),
	}
	if m.saves.voteSync <= m.saves.finished { // until the new ID is synced, a restart could bring back the old one
		self.Former = m.formerID
	}
	return self
}

// New returns a member with a fresh ID and no group. It joins or bootstraps one during [GroupMember.Step].
func New(c Config, now time.Time) *GroupMember {
	m := &GroupMember{Config: c, now: now, maxEntries: defaultMaxEntries}
	m.reset()
	return m
}

// Step advances the member to now and processes in. It returns the messages to send, and the time by which it must be
// called again even if there is no new input.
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
			m.missingSince[p.ID] = m.now // undone below for peers that are still present
		}
	}
	m.peers = peers
	for _, p := range peers {
		delete(m.missingSince, p.ID)
		delete(m.ended, p.ID) // it is alive, so any report of its exit was wrong
		if p.Former != 0 && !slices.Contains(m.formerIDs, p.Former) {
			m.formerIDs = append(m.formerIDs, p.Former)
		}
	}
	if m.leader == etcd.None && !hadQuorum && m.seesQuorum() {
		m.scheduleElection()
	}
}

// makeProgress submits pending proposals and reads to etcd and handles each resulting Ready until there are none left.
// It stops early after about maxBatchBytes of committed entries, so that a backlog doesn't delay heartbeats and replies.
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

// handleReady stores the state and entries in ready and delivers its messages, some only after an fsync. It returns the
// size of the committed entries in bytes.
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
		if m.leader == m.id {
			m.leaderCommit = ready.GetCommit()
		}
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

// deliver routes a message from etcd, followed by any responses attached to it. With AsyncStorageWrites, appending and
// applying entries are also requested by messages.
func (m *GroupMember) deliver(message *raftpb.Message) {
	switch message.GetTo() {
	case etcd.LocalAppendThread: // handleReady has already stored the entries
	case etcd.LocalApplyThread:
		for _, e := range message.GetEntries() {
			m.apply(e)
		}
		m.reads.answer(m.applied, m.ReadsAnswered)
		m.storage.maybeCompact(m.applied, len(m.snapshotProgress) > 0)
	case m.id:
		_ = m.node.Step(message) // fails only if this member has been removed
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

// seesQuorum reports whether enough voters are alive to elect a leader.
func (m *GroupMember) seesQuorum() bool {
	return m.node != nil && m.conf.isQuorum(m.conf.countLive(m.liveProcesses(), m.conf.voters))
}

func (m *GroupMember) apply(e *raftpb.Entry) {
	if e.GetIndex() <= m.applied {
		return // a snapshot overtook the entry while it waited for an fsync
	}
	m.applied = e.GetIndex()
	m.unapplied = m.unapplied[1:]
	m.recentlyApplied[m.applied%tailLength] = e
	switch {
	case e.GetType() != raftpb.EntryNormal:
		m.applyConfChange(e)
	case len(e.GetData()) > 0: // skip the no-op with which a new leader commits earlier terms (Raft paper, 5.4.2)
		m.applyBatch(e.GetData())
	}
}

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
