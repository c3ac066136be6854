package raft

import (
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// A membership is what a member knows about its group. It is empty if the member belongs to no group yet.
type membership struct {
	group      GroupID
	milestones milestones
	splitBrain splitBrain
	startup    startup

	node             *etcd.RawNode
	storage          *storage
	held             []heldMessage    // the messages of node that wait for a sync
	snapshotProgress map[ID]time.Time // when each member that is receiving a snapshot last received a part
	applied          uint64           // the index of the last entry that this member has carried out
	// lastAppliedBatch maps each proposer to the number of its last batch that the group has carried out. The group keeps
	// the numbers of dead processes, too. Otherwise it would carry out a batch twice if a late copy of it arrived. A
	// number and its ID take 16 bytes, so even 100,000 restarts need little memory.
	lastAppliedBatch map[ID]uint64
	hasMoreReady     bool // makeProgress has stopped early, so there may be more committed entries

	conf         configuration
	isVoter      bool             // this member may become the leader
	ended        map[ID]bool      // the members that have certainly ended, and have lost their log
	missingSince map[ID]time.Time // since when each member with a Disk has been missing among the peers
	lastRemoval  time.Time        // when the group last took the vote from a member
	lastProposal time.Time        // when this member last proposed a change of the roster, or the end of the group

	leader          ID
	term            uint64
	vote            ID              // the candidate that this member has voted for in this term
	votes           []ID            // the other members whose votes this member has received in this term
	unapplied       []*raftpb.Entry // the entries in the log that this member has not carried out yet
	replaced        []*raftpb.Entry // the latest entries that a new leader has replaced
	recentlyApplied entryRing       // the latest entries that this member has carried out
	leaderlessSince time.Time       // when this member lost its latest leader
	leaderHeardAt   time.Time       // when the leader last sent a message, or this process began to look for a group
	silentTicks     int             // the number of ticks since leaderHeardAt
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

// noteSnapshot assumes that a restored snapshot contains users' changes, since there is no way to tell.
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

// supersede is called while a group that outranks this one is in sight.
func (s *splitBrain) supersede(hasUserChange bool) {
	s.isSuperseded = true
	s.hasConflict = hasUserChange
}

// resume is called while no such group is in sight. It must not be called after a conflict.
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
