package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// A member never waits for its Disk. It asks its caller to save records, and holds back only those messages that depend
// on a sync. So it sends heartbeats, answers reads and keeps its time limits even while a sync hangs.
//
// The leader sends new entries while it is still syncing them, so all voters sync in parallel. Like any other copy, its own
// counts towards the majority only once it is synced.

// A Save is a task for the Disk: a record to append, or a snapshot that replaces all records so far.
type Save struct {
	record   []byte
	mustSync bool
	snapshot func() []byte // nil if this is a record
}

// A SaveResult says what the Disk has done with some saves.
type SaveResult struct {
	syncs         uint64        // how many of the saves needed a sync; they have shared one
	syncTime      time.Duration // how long this sync took
	needsSnapshot bool
	err           error
}

// pendingSaves connects the messages of a member with the syncs on which they depend. Syncs have numbers from 1, and
// finish in this order. Invariant: finished, voteSync and confSync are at most requested.
type pendingSaves struct {
	queue     []Save
	header    recordHeader // the head of the latest record
	requested uint64       // the number of the latest sync that this member has asked for
	finished  uint64
	// No message leaves before voteSync, the latest sync of a new ID, term or vote. A candidate that led without this
	// sync could lose power, win the same term again, and write other entries in it.
	voteSync uint64
	// No entry is applied before confSync, the latest sync of a commit index that changes the roster. Otherwise this
	// member could return to a roster whose voters have ended long ago.
	confSync      uint64
	syncTime      time.Duration // how long the latest syncs took
	needsSnapshot bool
}

// A heldMessage waits for the sync with the given number.
type heldMessage struct {
	sync    uint64
	message *raftpb.Message
}

func (s *pendingSaves) isSyncing() bool { return s.finished < s.requested }

// TakeSaves returns what the Disk has to do since the last call. The caller passes the saves to [WriteSaves] in this
// order, and the results to Step.
func (m *GroupMember) TakeSaves() (all []Save) {
	all = m.saves.queue
	m.saves.queue = nil
	return all
}

// WriteSaves carries out saves with at most one sync. It blocks as long as the disk does.
func WriteSaves(d Disk, saves []Save, now func() time.Time) (r SaveResult) {
	lastSync := -1
	for i, s := range saves {
		if s.mustSync {
			lastSync = i
			r.syncs++
		}
	}
	for i, s := range saves {
		switch {
		case s.snapshot != nil:
			if d.NeedsSnapshot() { // an earlier save may have brought a snapshot since the member asked
				d.Compact(s.snapshot)
			}
		case i == lastSync:
			began := now()
			r.err = d.Append(s.record, true)
			r.syncTime = now().Sub(began)
		default:
			r.err = d.Append(s.record, false)
		}
		if r.err != nil {
			return r
		}
	}
	r.needsSnapshot = d.NeedsSnapshot()
	return r
}

// save asks the disk to store what the algorithm has prepared. A new commit index alone needs no sync, because the
// leader repeats it.
func (m *GroupMember) save(ready etcd.Ready) {
	if m.Disk == nil {
		return
	}
	s := &m.saves
	state := ready.HardState
	header := m.recordHeader()
	hasConfChange := slices.ContainsFunc(ready.CommittedEntries, func(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal })
	hasSnapshot := !etcd.IsEmptySnap(ready.Snapshot)
	mustSync := ready.MustSync || hasConfChange || hasSnapshot || header != s.header
	if state == nil && !mustSync {
		return
	}
	if state == nil {
		state = m.hardState()
	}
	record := encodeRecord(header, state, ready.Snapshot, ready.Entries)
	s.queue = append(s.queue, Save{record: record, mustSync: mustSync})
	if mustSync {
		s.requested++
	}
	if header.ID != s.header.ID || state.GetTerm() != m.term || state.GetVote() != m.vote {
		s.voteSync = s.requested
	}
	if hasConfChange {
		s.confSync = s.requested
	}
	s.header = header
}

// maybeCompactDisk replaces the records on the disk by a snapshot and the entries after it, if the records have grown large.
// It does nothing before a user has changed the state, because restoreState assumes that each snapshot contains such a
// change.
func (m *GroupMember) maybeCompactDisk() {
	if !m.saves.needsSnapshot || !m.milestones.hasUserChange {
		return
	}
	header := m.recordHeader()
	state := m.hardState()
	entries := slices.Clone(m.unapplied)
	snapshot := m.storage.prepareSnapshot()
	encode := func() []byte { return encodeRecord(header, state, snapshot(), entries) }
	m.saves.queue = append(m.saves.queue, Save{snapshot: encode})
	m.saves.needsSnapshot = false
}

// deliverAfterSync delivers a message of the algorithm as soon as the sync on which it depends has finished.
func (m *GroupMember) deliverAfterSync(message *raftpb.Message) {
	sync := m.saves.voteSync
	switch message.GetType() {
	case raftpb.MsgStorageAppend: // it carries the votes and the confirmations of entries, also those for this member
		sync = m.saves.requested
	case raftpb.MsgStorageApply:
		sync = m.saves.confSync
	}
	if sync <= m.saves.finished {
		m.deliver(message)
	} else {
		m.held = append(m.held, heldMessage{sync, message})
	}
}

// finishSaves delivers the messages that have waited for these saves. After an error of the disk, the member stops.
func (m *GroupMember) finishSaves(r SaveResult) {
	if r.err != nil && m.err == nil {
		m.err = r.err
	}
	s := &m.saves
	s.needsSnapshot = r.needsSnapshot
	if m.err != nil || r.syncs == 0 {
		return
	}
	s.finished += r.syncs
	s.syncTime = min(max(r.syncTime, s.syncTime/2), maxRequestTimeout) // a pause of the process looks like a very slow sync
	if m.election.isVoting {
		m.awaitVotes() // the vote leaves only now
	}
	m.held = slices.DeleteFunc(m.held, func(h heldMessage) bool {
		if h.sync <= s.finished {
			m.deliver(h.message)
		}
		return h.sync <= s.finished
	})
}
