package raft

import (
	"encoding/binary"
	"iter"
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
)

const (
	// maxBatchBytes is the size at which a batch is full. Larger batches would delay the heartbeats queued behind them.
	maxBatchBytes = 256 << 10
	// batchInterval is how long a batch in flight holds back the next one, which then takes the commands that arrived
	// in the meantime. On a fast network the batch is applied sooner, which ends the wait.
	batchInterval = 50 * time.Millisecond
)

// A Write is a request to replicate and apply a command. Answer receives the result of [Machine.Apply] or an error.
type Write struct {
	Command []byte
	Answer  func(answer any, err error) // must not block
	since   time.Time
}

// pendingWrites tracks this process's unanswered writes. They are proposed in batches with increasing sequence numbers.
// Resending is safe because a batch is applied only if its number is higher than that of its proposer's last applied batch.
type pendingWrites struct {
	waiting    []*Write
	inflight   []*batch // ordered by seq
	lastSeq    uint64
	mustResend bool // the leader has changed and may not have the batches in flight
}

// A batch is a set of writes proposed as a single log entry.
type batch struct {
	seq       uint64
	data      []byte
	writes    []*Write // an element becomes nil when its write times out
	firstSent time.Time
	lastSent  time.Time
}

// proposeBatches resends the batches that the leader may have lost, then proposes a new one if it is due.
func (m *GroupMember) proposeBatches() {
	w := &m.writes
	if !m.canSendRequests() || len(m.conf.voters) < 2 {
		return
	}
	for _, b := range w.inflight {
		if !w.mustResend && m.now.Sub(b.lastSent) < m.resendDelay() {
			continue
		}
		if err := m.node.Propose(b.data); err != nil {
			return
		}
		b.lastSent = m.now
	}
	w.mustResend = false
	// The first leader proposes a batch even if it is empty, so that other groups can tell that this one is serving.
	isFirst := !m.milestones.hasAppliedBatch && m.leader == m.id && len(w.inflight) == 0
	if len(w.waiting) == 0 && !isFirst {
		return
	}
	if n := len(w.inflight); n > 0 && m.now.Sub(w.inflight[n-1].firstSent) < batchInterval {
		return
	}
	data, count := encodeBatch(m.id, w.lastSeq+1, w.waiting)
	if err := m.node.Propose(data); err != nil {
		return // the writes stay queued until a leader accepts them
	}
	w.lastSeq++
	w.inflight = append(w.inflight, &batch{
		seq:       w.lastSeq,
		data:      data,
		writes:    w.waiting[:count:count],
		firstSent: m.now,
		lastSent:  m.now,
	})
	w.waiting = w.waiting[count:]
	if len(w.waiting) == 0 {
		w.waiting = make([]*Write, 0, count) // the next batch will probably be of similar size
	}
}

// applyBatch applies a committed batch unless it is a duplicate, and answers any writes that came from this member. A
// batch without a proposer is a request to dissolve the group.
func (m *GroupMember) applyBatch(data []byte) {
	proposer, seq, commands := decodeBatch(data)
	if proposer == etcd.None {
		m.splitBrain.dissolve(m.milestones.hasUserChange)
		return
	}
	if seq <= m.lastAppliedBatch[proposer] || m.splitBrain.isDissolved {
		return
	}
	m.lastAppliedBatch[proposer] = seq
	m.milestones.noteBatch()
	var own *batch
	if proposer == m.id {
		own = m.takeBatch(seq)
	}
	for i, command := range commands {
		if !m.milestones.hasUserChange && m.Machine.IsFromUser(command) {
			m.milestones.noteUserChange()
		}
		answer := m.Machine.Apply(proposer, command)
		if own != nil && own.writes[i] != nil {
			own.writes[i].Answer(answer, nil)
		}
	}
}

// takeBatch removes and returns the batch in flight numbered seq, or nil if its writes have already been answered.
// Earlier batches have been overtaken and will now be skipped as duplicates, so it requeues their writes.
func (m *GroupMember) takeBatch(seq uint64) (taken *batch) {
	w := &m.writes
	var requeued []*Write
	for len(w.inflight) > 0 && w.inflight[0].seq <= seq {
		b := w.inflight[0]
		w.inflight = w.inflight[1:]
		if b.seq == seq {
			taken = b
			break
		}
		requeued = append(requeued, slices.DeleteFunc(b.writes, func(w *Write) bool { return w == nil })...)
	}
	if len(requeued) > 0 {
		w.waiting = append(requeued, w.waiting...)
		slices.SortStableFunc(w.waiting, func(a, b *Write) int { return a.since.Compare(b.since) }) // expire relies on this order
	}
	return taken
}

// failBatches fails the batches in flight, up to and including number upTo, with err. It is called when this member can
// no longer learn their results.
func (w *pendingWrites) failBatches(upTo uint64, err error) {
	for len(w.inflight) > 0 && w.inflight[0].seq <= upTo {
		for _, write := range w.inflight[0].writes {
			if write != nil {
				write.Answer(nil, err)
			}
		}
		w.inflight = w.inflight[1:]
	}
}

// expire fails the writes that have timed out. A queued write fails with reason after limit. A write in flight fails
// after inflightLimit with ErrUnknown, because it may still be applied.
func (w *pendingWrites) expire(now time.Time, inflightLimit, limit time.Duration, reason error) {
	w.inflight = slices.DeleteFunc(w.inflight, func(b *batch) bool {
		if len(b.writes) == 0 {
			return false // keep the group's empty first batch
		}
		for i, write := range b.writes {
			if write == nil {
				continue
			}
			if now.Sub(write.since) < inflightLimit {
				return false
			}
			write.Answer(nil, ErrUnknown)
			b.writes[i] = nil
		}
		return true
	})
	w.waiting = dropWhile(w.waiting, func(write *Write) bool {
		if now.Sub(write.since) < limit {
			return false
		}
		write.Answer(nil, reason)
		return true
	})
}

// encodeBatch encodes writes from the front of all until the batch is full, and returns how many it took.
func encodeBatch(proposer ID, seq uint64, all []*Write) (b []byte, count int) {
	size := 2 * binary.MaxVarintLen64
	for count < len(all) && size < maxBatchBytes {
		size += len(all[count].Command) + binary.MaxVarintLen32
		count++
	}
	b = binary.BigEndian.AppendUint64(make([]byte, 0, size), proposer)
	b = binary.AppendUvarint(b, seq)
	for _, w := range all[:count] {
		b = binary.AppendUvarint(b, uint64(len(w.Command)))
		b = append(b, w.Command...)
	}
	return b, count
}

func decodeBatch(b []byte) (proposer ID, seq uint64, commands iter.Seq2[int, []byte]) {
	seq, n := binary.Uvarint(b[8:])
	return binary.BigEndian.Uint64(b), seq, func(yield func(int, []byte) bool) {
		rest := b[8+n:]
		for i := 0; len(rest) > 0; i++ {
			size, n := binary.Uvarint(rest)
			end := n + int(size)
			if !yield(i, rest[n:end]) {
				return
			}
			rest = rest[end:]
		}
	}
}
