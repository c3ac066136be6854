package raft

import (
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Step never blocks on the Disk. It queues writes for its caller and holds back only the messages that depend on an
// fsync, so heartbeats, reads and timeouts keep working even if the disk hangs.
//
// The leader replicates new entries while it is still syncing them, so that all voters sync in parallel. Its own copy,
// like any other, counts towards the quorum only once it is durable.

// A Save is a pending write to the Disk: either a record to append or a snapshot that replaces all earlier records.
type Save struct {
	record   []byte
	mustSync bool
	snapshot func() []byte // nil for a record
}

// A SaveResult is the outcome of [WriteSaves]. Pass it back to the member in Input.Saved.
type SaveResult struct {
	syncs         uint64        // number of saves that required an fsync; they shared a single one
	syncTime      time.Duration // duration of that fsync
	needsSnapshot bool
	err           error
}

// pendingSaves tracks the fsyncs that outgoing messages depend on. Fsyncs are numbered from 1 and finish in order.
//
// Invariant: finished, voteSync and confSync are at most requested.
type pendingSaves struct {
	queue     []Save
	header    recordHeader // header of the latest record
	requested uint64       // latest fsync requested
	finished  uint64
	// voteSync is the latest fsync of a new ID, term or vote. No message is sent before it finishes. Otherwise a
	// candidate could become leader, lose power, win the same term again and write different entries in it.
	voteSync uint64
	// confSync is the latest fsync of a commit index that covers a configuration change. No entry is applied before it
	// finishes. Otherwise a restart could revert to a configuration whose voters are long gone.
	confSync      uint64
	syncTime      time.Duration // decaying maximum of recent fsync latencies
	needsSnapshot bool
}

// A heldMessage is delivered when the fsync numbered sync has finished.
type heldMessage struct {
	sync    uint64
	message *raftpb.Message
}

func (s *pendingSaves) isSyncing() bool { return s.finished < s.requested }

// TakeSaves returns the disk writes queued since the last call. The caller must pass them to [WriteSaves] in order, and
// feed the results back to Step.
func (m *GroupMember) TakeSaves() (all []Save) {
	all = m.saves.queue
	m.saves.queue = nil
	return all
}

// WriteSaves writes saves to d, using a single fsync for all the records that need one. It blocks on the disk, and
// stops at the first error.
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
			if d.NeedsSnapshot() { // an earlier save may have compacted the disk in the meantime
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

// save queues a record with the persistent parts of ready. A new commit index normally needs no fsync, because the
// leader will send it again.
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

// maybeCompactDisk replaces the records on disk with a snapshot and the entries after it, if the Disk has asked for
// that. It waits for the first change by a user, because restoreState assumes that every snapshot contains one.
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

// deliverAfterSync delivers message now, or holds it until the fsync that it depends on has finished.
func (m *GroupMember) deliverAfterSync(message *raftpb.Message) {
	sync := m.saves.voteSync
	switch message.GetType() {
	case raftpb.MsgStorageAppend: // its responses are votes and acknowledgements, including our own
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

// finishSaves releases the messages that were waiting for the fsyncs in r. A disk error stops the member.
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
	s.syncTime = min(max(r.syncTime, s.syncTime/2), maxRequestTimeout) // capped, since a process pause looks like a slow fsync
	if m.election.isVoting {
		m.awaitVotes() // restart the wait, since the vote is only sent now
	}
	m.held = slices.DeleteFunc(m.held, func(h heldMessage) bool {
		if h.sync <= s.finished {
			m.deliver(h.message)
		}
		return h.sync <= s.finished
	})
}
