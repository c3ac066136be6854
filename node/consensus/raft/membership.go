package raft

import (
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// A membership holds all the state that is tied to the current group. Leaving the group resets it.
type membership struct {
	group      GroupID // 0 if there is none
	milestones milestones
	splitBrain splitBrain
	startup    startup

	node             *etcd.RawNode
	storage          *storage
	held             []heldMessage    // messages waiting for an fsync
	snapshotProgress map[ID]time.Time // when each outgoing snapshot last made progress, by recipient
	applied          uint64           // index of the last applied entry
	leaderCommit     uint64           // highest index that this member has committed as leader; see Status.Commit
	// lastAppliedBatch is the deduplication table. It maps each proposer to the sequence number of its last applied
	// batch. Dead proposers are never removed, because a delayed copy of one of their batches would then be applied
	// again. At 16 bytes each, even 100,000 restarts cost little.
	lastAppliedBatch map[ID]uint64
	hasMoreReady     bool // makeProgress stopped early and should run again at once

	conf         configuration
	isVoter      bool             // this member is in conf.voters or conf.outgoing
	ended        map[ID]bool      // members known to have exited and lost their log
	missingSince map[ID]time.Time // when each absent member with a Disk was last seen
	lastRemoval  time.Time        // when a voter was last removed or demoted
	lastProposal time.Time        // rate-limits configuration changes, leadership transfers and proposals to dissolve

	leader          ID
	term            uint64
	vote            ID              // who this member voted for in this term
	votes           []ID            // other members that voted for this one in this term
	unapplied       []*raftpb.Entry // log entries that have not been applied yet
	replaced        []*raftpb.Entry // the entries most recently overwritten by a new leader
	recentlyApplied entryRing       // kept for Status.Tail
	leaderlessSince time.Time       // when the last leader was lost, or the group was joined
	leaderHeardAt   time.Time       // last contact with a leader, or when the search for a group began
	silentTicks     int             // ticks since leaderHeardAt
	election        election
}

// milestones records what the group has done so far, to this member's knowledge. A flag is never cleared.
type milestones struct {
	isEstablished   bool // the group has had two voters, so it may have accepted commands
	hasAppliedBatch bool // a batch has been applied, if only an empty one
	hasUserChange   bool // a command that may have come from a user has been applied
}

func (s *milestones) noteEstablished() { s.isEstablished = true }
func (s *milestones) noteBatch()       { s.hasAppliedBatch = true }
func (s *milestones) noteUserChange()  { s.hasUserChange = true }

// noteSnapshot is called when a snapshot is restored. It assumes that the snapshot contains users' changes.
func (s *milestones) noteSnapshot() {
	s.noteBatch()
	s.noteUserChange()
}

// splitBrain records the outcome of meeting another group. The rules are in splitbrain.go.
type splitBrain struct {
	isSuperseded bool // another group outranks this one, so the member rejects requests
	hasConflict  bool // users have changed both groups, so isSuperseded is permanent
	isDissolved  bool // a log entry has disbanded the group
}

// supersede is called while a group that outranks this one is visible.
func (s *splitBrain) supersede(hasUserChange bool) {
	s.isSuperseded = true
	s.hasConflict = hasUserChange
}

// resume is called while no visible group outranks this one. It must not be called once hasConflict is set.
func (s *splitBrain) resume() { s.isSuperseded = false }

// dissolve applies the entry that disbands the group. The entry has no effect if a user's change precedes it.
func (s *splitBrain) dissolve(hasUserChange bool) {
	if !hasUserChange {
		s.isDissolved = true
	}
}

// startup tracks this member's progress towards taking full part in the group.
type startup struct {
	isRecovering bool // the log came from the Disk, and the member hasn't caught up with a leader yet
	hasJoined    bool // canTolerateFailure has been true at least once
}

func (s *startup) beginRecovery()  { s.isRecovering = true }
func (s *startup) finishRecovery() { s.isRecovering = false }
func (s *startup) finishJoin()     { s.hasJoined = true }
