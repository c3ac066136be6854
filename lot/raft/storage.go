package raft

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// A member removes old entries when its log has more than defaultMaxEntries entries, or more than maxLogSize bytes. It
// keeps the latest quarter for members that are slightly behind. Members that are further behind get a snapshot.
const (
	defaultMaxEntries = 20_000
	maxLogSize        = 64 << 20
)

// storage keeps the log in memory, and makes a snapshot when the algorithm needs one.
type storage struct {
	*etcd.MemoryStorage
	member               *GroupMember
	logSize              int // the size of all entries in the log, in bytes
	confState            *raftpb.ConfState
	confIndex            uint64 // the index of the latest change of the roster
	isApplyingConfChange bool   // the algorithm is applying a change that is not in roster yet
	isEncoding           atomic.Bool
	snapshot             atomic.Pointer[raftpb.Snapshot]
}

func newStorage(m *GroupMember) *storage {
	return &storage{MemoryStorage: etcd.NewMemoryStorage(), member: m}
}

// Snapshot implements etcd.Storage. A member ignores a snapshot whose roster does not list that member. So Snapshot
// returns only a snapshot that has the latest change of the roster.
func (s *storage) Snapshot() (*raftpb.Snapshot, error) {
	first, _ := s.FirstIndex()
	minIndex := max(s.confIndex, first-1)
	if last := s.snapshot.Load(); last != nil && last.GetMetadata().GetIndex() >= minIndex {
		return last, nil
	}
	if !s.isApplyingConfChange {
		s.maybeStartSnapshot()
	}
	return nil, etcd.ErrSnapshotTemporarilyUnavailable // the algorithm will ask again
}

func (s *storage) maybeStartSnapshot() {
	wasEncoding := s.isEncoding.Swap(true)
	if wasEncoding {
		return
	}
	snapshot := s.prepareSnapshot()
	s.member.Background(func() {
		s.snapshot.Store(snapshot())
		s.isEncoding.Store(false)
	})
}

// prepareSnapshot returns a function that makes a snapshot of the present state. Another goroutine may call it later.
func (s *storage) prepareSnapshot() func() *raftpb.Snapshot {
	index := s.member.applied
	term, err := s.Term(index)
	if err != nil {
		panic(err) // impossible: truncate keeps the last entry that was applied
	}
	meta := &raftpb.SnapshotMetadata{ConfState: proto.Clone(s.confState).(*raftpb.ConfState), Index: &index, Term: &term}
	encode := s.member.snapshot()
	return func() *raftpb.Snapshot { return &raftpb.Snapshot{Data: encode(), Metadata: meta} }
}

// load adds the content of a record from the disk.
func (s *storage) load(record *raftpb.Message) error {
	if snapshot := record.GetSnapshot(); !etcd.IsEmptySnap(snapshot) {
		if err := s.ApplySnapshot(&raftpb.Snapshot{Metadata: snapshot.GetMetadata()}); err != nil {
			return errBadRecord
		}
		s.logSize = 0
	}
	last, _ := s.LastIndex()
	if entries := record.GetEntries(); len(entries) > 0 && entries[0].GetIndex() > last+1 {
		return errBadRecord
	}
	s.add(record.GetEntries())
	return s.SetHardState(&raftpb.HardState{Term: record.Term, Vote: record.Vote, Commit: record.Commit})
}

// allEntries returns all entries in the log.
func (s *storage) allEntries() []*raftpb.Entry {
	first, _ := s.FirstIndex()
	last, _ := s.LastIndex()
	entries, _ := s.Entries(first, last+1, math.MaxUint64) // fails only if the log is empty
	return slices.Clone(entries)
}

// add appends entries to the log. A new entry replaces an old one with the same index, and all that follow it.
func (s *storage) add(entries []*raftpb.Entry) {
	if err := s.Append(entries); err != nil {
		panic(err) // impossible: the log is in memory
	}
	for _, e := range entries {
		s.logSize += len(e.GetData())
	}
}

// truncate removes old entries that the member has applied. isSending means that a snapshot travels to another member.
// Then the log may be four times as long, because that member will need the entries after the snapshot.
func (s *storage) maybeCompact(applied uint64, isSending bool) {
	maxCount, maxSize := s.member.maxEntries, maxLogSize
	if isSending {
		maxCount, maxSize = 4*maxCount, 4*maxSize
	}
	first, _ := s.FirstIndex()
	if applied <= first {
		return
	}
	if applied-first <= uint64(maxCount) && s.logSize <= maxSize {
		return
	}
	entries, err := s.Entries(first, applied+1, math.MaxUint64)
	if err != nil {
		panic(err) // impossible: these entries are in the log
	}
	maxKept := min(s.member.maxEntries/4, len(entries)-1)
	var kept, size int
	for kept < maxKept && size <= maxLogSize/4 {
		kept++
		size += len(entries[len(entries)-kept].GetData())
	}
	_ = s.Compact(applied - uint64(kept)) // cannot fail: the entry exists
	last, _ := s.LastIndex()
	s.logSize = size
	for _, e := range s.member.unapplied[:last-applied] {
		s.logSize += len(e.GetData())
	}
}

// snapshotTimeout is how long a member may take to receive the next part of a snapshot, or to confirm the snapshot.
const snapshotTimeout = 5 * time.Second

// expireSnapshots reports a snapshot as lost if the other member has neither received a part nor confirmed the snapshot
// for snapshotTimeout. Then the algorithm sends another one. Without this report, it would wait for the confirmation
// for ever, and send no entries to that member.
func (m *GroupMember) expireSnapshots() {
	var late []ID
	m.node.WithProgress(func(id ID, _ etcd.ProgressType, p tracker.Progress) {
		since, isKnown := m.snapshotProgress[id]
		switch {
		case p.State != tracker.StateSnapshot:
			delete(m.snapshotProgress, id)
		case !isKnown:
			m.snapshotProgress[id] = m.now
		case m.now.Sub(since) >= snapshotTimeout:
			delete(m.snapshotProgress, id)
			late = append(late, id)
		}
	})
	for _, id := range late {
		m.node.ReportSnapshot(id, etcd.SnapshotFailure)
	}
}

// snapshot returns a function that encodes the present state, and the numbers of the finished batches.
func (m *GroupMember) snapshot() (encode func() []byte) {
	lastApplied := maps.Clone(m.lastAppliedBatch)
	encodeState := m.Machine.Snapshot()
	return func() []byte {
		b := binary.AppendUvarint(nil, uint64(len(lastApplied)))
		for id, seq := range lastApplied {
			b = binary.BigEndian.AppendUint64(b, id)
			b = binary.AppendUvarint(b, seq)
		}
		return append(b, encodeState()...)
	}
}

// restore replaces the state by a snapshot of the leader.
func (m *GroupMember) restore(s *raftpb.Snapshot) {
	if err := m.storage.ApplySnapshot(s); err != nil {
		panic(err) // impossible: the algorithm drops old snapshots
	}
	if err := m.restoreState(s); err != nil {
		panic(err) // impossible: the leader's Machine has encoded the snapshot
	}
	m.unapplied = nil
	m.recentlyApplied = entryRing{}
	m.storage.logSize = 0
	m.writes.failBatches(m.lastAppliedBatch[m.id], ErrUnknown) // the snapshot may have their effects, but not the answers
}

// restoreState takes the state, the roster and the numbers of the finished batches from a snapshot.
func (m *GroupMember) restoreState(s *raftpb.Snapshot) error {
	b := s.GetData()
	count, n := binary.Uvarint(b)
	b = b[n:]
	m.lastAppliedBatch = make(map[ID]uint64)
	for range count {
		seq, n := binary.Uvarint(b[8:])
		m.lastAppliedBatch[binary.BigEndian.Uint64(b)] = seq
		b = b[8+n:]
	}
	m.applied = s.GetMetadata().GetIndex()
	m.milestones.noteSnapshot()
	m.setConfState(s.GetMetadata().GetConfState(), m.applied)
	return m.Machine.Restore(b)
}
