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

// The in-memory log is compacted when it exceeds either of these limits. The newest quarter is kept for followers that
// are slightly behind. Those that are further behind get a snapshot.
const (
	defaultMaxEntries = 20_000
	maxLogSize        = 64 << 20
)

// storage implements etcd.Storage. It keeps the log in memory and builds snapshots on demand.
type storage struct {
	*etcd.MemoryStorage
	member               *GroupMember
	logSize              int // bytes of entry data in the log
	confState            *raftpb.ConfState
	confIndex            uint64 // index at which confState took effect
	isApplyingConfChange bool   // etcd is switching configurations, so confState is out of date
	isEncoding           atomic.Bool
	snapshot             atomic.Pointer[raftpb.Snapshot]
}

func newStorage(m *GroupMember) *storage {
	return &storage{MemoryStorage: etcd.NewMemoryStorage(), member: m}
}

// Snapshot returns the cached snapshot, or starts building a new one if that is too old. A usable snapshot must cover
// all the entries that compaction has discarded. It must also include the latest configuration change, because a member
// ignores a snapshot that doesn't list it.
func (s *storage) Snapshot() (*raftpb.Snapshot, error) {
	first, _ := s.FirstIndex()
	minIndex := max(s.confIndex, first-1)
	if last := s.snapshot.Load(); last != nil && last.GetMetadata().GetIndex() >= minIndex {
		return last, nil
	}
	if !s.isApplyingConfChange {
		s.maybeStartSnapshot()
	}
	return nil, etcd.ErrSnapshotTemporarilyUnavailable // etcd will retry
}

func (s *storage) maybeStartSnapshot() {
	if !s.isEncoding.CompareAndSwap(false, true) {
		return
	}
	snapshot := s.prepareSnapshot()
	s.member.Background(func() {
		s.snapshot.Store(snapshot())
		s.isEncoding.Store(false)
	})
}

// prepareSnapshot captures the applied state and returns a function that builds a snapshot of it. The function may run
// later in another goroutine.
func (s *storage) prepareSnapshot() func() *raftpb.Snapshot {
	index := s.member.applied
	term, err := s.Term(index)
	if err != nil {
		panic(err) // impossible: maybeCompact keeps the last applied entry
	}
	meta := &raftpb.SnapshotMetadata{ConfState: proto.Clone(s.confState).(*raftpb.ConfState), Index: &index, Term: &term}
	encode := s.member.snapshot()
	return func() *raftpb.Snapshot { return &raftpb.Snapshot{Data: encode(), Metadata: meta} }
}

// load replays one record from the disk.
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

func (s *storage) allEntries() []*raftpb.Entry {
	first, _ := s.FirstIndex()
	last, _ := s.LastIndex()
	entries, _ := s.Entries(first, last+1, math.MaxUint64) // fails only if the log is empty
	return slices.Clone(entries)
}

// add appends entries to the log, overwriting any conflicting suffix.
func (s *storage) add(entries []*raftpb.Entry) {
	if err := s.Append(entries); err != nil {
		panic(err) // impossible: the log is in memory
	}
	for _, e := range entries {
		s.logSize += len(e.GetData())
	}
}

// maybeCompact discards old applied entries if the log has outgrown its limits. While a snapshot is being sent, the
// limits are four times as high, because the recipient will need the entries that follow it.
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

// snapshotTimeout is how long a follower may take to receive the next chunk of a snapshot, or to acknowledge the whole.
const snapshotTimeout = 5 * time.Second

// expireSnapshots reports transfers that have stalled for snapshotTimeout as failed, which makes etcd retry them.
// Otherwise etcd would wait forever for a lost acknowledgement and send that follower no more entries.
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

// snapshot captures the deduplication table and the Machine's state, and returns a function that encodes them.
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

// restore installs a snapshot received from the leader.
func (m *GroupMember) restore(s *raftpb.Snapshot) {
	if err := m.storage.ApplySnapshot(s); err != nil {
		panic(err) // impossible: etcd drops outdated snapshots
	}
	if err := m.restoreState(s); err != nil {
		panic(err) // impossible: the leader's Machine encoded the snapshot
	}
	m.unapplied = nil
	m.recentlyApplied = entryRing{}
	m.storage.logSize = 0
	m.writes.failBatches(m.lastAppliedBatch[m.id], ErrUnknown) // the snapshot may include their effects, but not their results
}

// restoreState loads the deduplication table, the configuration and the Machine's state from s.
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
