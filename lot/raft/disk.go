package raft

import (
	"encoding/binary"
	"errors"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A Disk stores the ID, the vote and the log of a member as records. After a restart, the member reads them: see
// [GroupMember.Recover]. Only one goroutine uses a Disk at a time.
type Disk interface {
	// Append stores a record. If mustSync is true, Append blocks until this record and all earlier ones would survive a
	// power cut.
	Append(record []byte, mustSync bool) error
	// NeedsSnapshot reports whether the member should call Compact.
	NeedsSnapshot() bool
	// Compact replaces all records so far by the record that encode returns. Another goroutine may call encode later.
	Compact(encode func() []byte)
}

// A member with a Disk stops after these errors, and after any error of the Disk.
var (
	ErrOtherGroup  = errors.New("the disk has the log of another group than the one that runs")
	ErrLostEntries = errors.New("the disk lacks entries that this member has confirmed")
)

// errBadRecord is the error for a record that no member has written.
var errBadRecord = errors.New("malformed record")

// A recordHeader is the first part of each record. The head names the member that has written the record. The second part
// is a message of the type MsgStorageAppend, with the term, the vote, the commit index, and any new snapshot and
// entries.
type recordHeader struct {
	ID, Former ID
	Group      GroupID
	Restarts   uint32
	HasServed  bool
}

// restartShift is the number of low bits in the number of a batch or a question. The bits above them count the restarts
// of the member, so each process uses higher numbers than the one before it. Otherwise the group would skip new batches
// as duplicates, and a late answer to a question of the former process could permit a stale read.
const restartShift = 40

func (m *GroupMember) recordHeader() recordHeader {
	return recordHeader{m.id, m.formerID, m.group, m.restarts, m.milestones.isEstablished}
}

// WriterOf returns the ID of the member that has written a record, or 0 if the record is malformed.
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
		panic(err) // impossible: the algorithm has made all parts of the message
	}
	return b
}

// hardState returns the term, the vote and the commit index that this member has stored.
func (m *GroupMember) hardState() (state *raftpb.HardState) {
	if m.storage != nil {
		state, _, _ = m.storage.InitialState() // never fails
	}
	return state
}

// Recover reads the records that an earlier process has written to the Disk. This process takes over the ID, the vote
// and the log in them, and carries out the committed entries. The caller must call Recover before Step. Without
// records, Recover changes nothing.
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
		if header.ID != m.id || m.storage == nil { // each ID begins with an empty log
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
	m.save(etcd.Ready{}) // stores the new number of restarts
	for m.err == nil && (m.node.HasReady() || m.saves.isSyncing()) {
		m.handleReady(m.node.Ready())
		result := WriteSaves(m.Disk, m.TakeSaves(), func() time.Time { return m.now })
		m.finishSaves(result)
	}
	for _, id := range m.conf.voters {
		if id != m.id {
			m.missingSince[id] = m.now // until setPeers finds the voter
		}
	}
	return m.err
}

// lacksConfirmedEntries reports whether a heartbeat commits entries that this member does not have. The leader commits
// only entries that this member has confirmed, so this happens only if somebody has replaced the disk by an older copy.
func (m *GroupMember) lacksConfirmedEntries(message *raftpb.Message) bool {
	last, _ := m.storage.LastIndex()
	isCurrentHeartbeat := message.GetType() == raftpb.MsgHeartbeat && message.GetTerm() >= m.term
	return m.startup.isRecovering && isCurrentHeartbeat && message.GetCommit() > last
}

// Err returns why this member has stopped, or nil if it has not. A stopped member sends nothing, and answers no
// request.
func (m *GroupMember) Err() error { return m.err }
