package raft

import (
	"encoding/binary"
	"errors"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A Disk is stable storage for a member's ID, hard state and log, in the form of opaque records. After a restart, pass
// the records to [GroupMember.Recover]. A Disk is used by one goroutine at a time.
type Disk interface {
	// Append adds a record. If mustSync is true, it blocks until this record and all earlier ones are durable.
	Append(record []byte, mustSync bool) error
	// NeedsSnapshot reports whether the records have grown enough to be worth compacting.
	NeedsSnapshot() bool
	// Compact replaces all existing records with the one that encode returns. It may call encode later, from another
	// goroutine.
	Compact(encode func() []byte)
}

// A member stops with one of these errors if the log that it recovered is unusable. Any error from the Disk also stops it.
var (
	ErrOtherGroup  = errors.New("the disk has the log of another group than the one that runs")
	ErrLostEntries = errors.New("the disk lacks entries that this member has confirmed")
)

var errBadRecord = errors.New("malformed record")

// A recordHeader starts every record and identifies the member that wrote it. It is followed by a MsgStorageAppend that
// holds the hard state and any new snapshot and entries.
type recordHeader struct {
	ID, Former ID
	Group      GroupID
	Restarts   uint32
	HasServed  bool
}

// restartShift is the position of the restart count in the sequence numbers of batches and ReadIndex requests. It keeps
// the numbers increasing across restarts. If they were reused, new batches would be skipped as duplicates, and a late
// ReadIndex response meant for the previous process could allow a stale read.
const restartShift = 40

func (m *GroupMember) recordHeader() recordHeader {
	return recordHeader{m.id, m.formerID, m.group, m.restarts, m.milestones.isEstablished}
}

// WriterOf returns the ID of the member that wrote record, or 0 if record is malformed.
func WriterOf(record []byte) ID {
	var header recordHeader
	_, _ = binary.Decode(record, binary.LittleEndian, &header)
	return header.ID
}

func encodeRecord(header recordHeader, state *raftpb.HardState, snapshot *raftpb.Snapshot, entries []*raftpb.Entry) []byte {
	b, _ := binary.Append(nil, binary.LittleEndian, header) // cannot fail: all fields have a fixed size
	b, err := proto.MarshalOptions{}.MarshalAppend(b, &raftpb.Message{
		Type:     raftpb.MsgStorageAppend.Enum(),
		Snapshot: snapshot,
		Entries:  entries,
		Term:     new(state.GetTerm()),
		Vote:     new(state.GetVote()),
		Commit:   new(state.GetCommit()),
	})
	if err != nil {
		panic(err) // impossible: etcd built every part of the message
	}
	return b
}

// hardState returns the stored term, vote and commit index, or nil if the member has no group.
func (m *GroupMember) hardState() (state *raftpb.HardState) {
	if m.storage != nil {
		state, _, _ = m.storage.InitialState() // never fails
	}
	return state
}

// Recover restores the ID, hard state and log from the records that an earlier process wrote to the Disk, and applies
// the committed entries. It must be called before the first Step. Unlike Step, it writes to the Disk directly and waits
// for the fsync. It does nothing if records is empty.
func (m *GroupMember) Recover(records [][]byte) error {
	if len(records) == 0 {
		return nil
	}
	var header recordHeader
	var snapshot *raftpb.Snapshot
	for _, record := range records {
		var message raftpb.Message
		size, err := binary.Decode(record, binary.LittleEndian, &header)
		if err != nil {
			return errBadRecord
		}
		if err := proto.Unmarshal(record[size:], &message); err != nil {
			return errBadRecord
		}
		if header.ID != m.id || m.storage == nil { // a new ID starts with an empty log
			m.id = header.ID
			m.storage = newStorage(m)
			snapshot = nil
		}
		if s := message.GetSnapshot(); !etcd.IsEmptySnap(s) {
			snapshot = s
		}
		if err := m.storage.load(&message); err != nil {
			return err
		}
	}
	m.formerID = header.Former
	if header.HasServed {
		m.milestones.noteEstablished()
	}
	m.restarts = header.Restarts + 1
	m.writes.lastSeq = uint64(m.restarts) << restartShift
	m.reads.lastSeq = uint64(m.restarts) << restartShift
	if header.Group == 0 {
		m.storage = nil
		return nil
	}
	if snapshot != nil {
		if err := m.restoreState(snapshot); err != nil {
			return err
		}
	}
	m.unapplied = m.storage.allEntries()
	m.startup.beginRecovery()
	state := m.hardState()
	m.term, m.vote = state.GetTerm(), state.GetVote()
	m.startRawNode(header.Group)
	m.save(etcd.Ready{}) // persist the new restart count
	for m.err == nil && (m.node.HasReady() || m.saves.isSyncing()) {
		m.handleReady(m.node.Ready())
		result := WriteSaves(m.Disk, m.TakeSaves(), func() time.Time { return m.now })
		m.finishSaves(result)
	}
	for _, id := range m.conf.voters {
		if id != m.id {
			m.missingSince[id] = m.now // until setPeers sees it
		}
	}
	return m.err
}

// lacksConfirmedEntries reports whether message is a heartbeat that commits past the end of the recovered log. A
// heartbeat's commit index never exceeds what the follower has acknowledged, so the disk must have been replaced with
// an older copy.
func (m *GroupMember) lacksConfirmedEntries(message *raftpb.Message) bool {
	last, _ := m.storage.LastIndex()
	isCurrentHeartbeat := message.GetType() == raftpb.MsgHeartbeat && message.GetTerm() >= m.term
	return m.startup.isRecovering && isCurrentHeartbeat && message.GetCommit() > last
}

// Err returns the error that stopped the member, or nil. A stopped member sends no messages and answers no requests.
func (m *GroupMember) Err() error { return m.err }
