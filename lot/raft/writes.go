package raft

import (
	"encoding/binary"
	"iter"
	"slices"
	"time"

	etcd "go.etcd.io/raft/v3"
)

const (
	// maxBatchBytes is the size in bytes at which a batch is full. A larger batch would delay the heartbeats behind it.
	maxBatchBytes = 256 << 10
	// batchInterval is how long a member waits for the answer to its latest batch before it sends another one. On a fast
	// network, the answer comes earlier, and the member can send the next batch at once. This batch gets all commands that
	// have come in the meantime.
	batchInterval = 50 * time.Millisecond
)

// A Write asks the group to carry out a command.
type Write struct {
	Command []byte
	Answer  func(answer any, err error) // must return at once
	since   time.Time
}

// pendingWrites has the commands of this process that have no answer yet. The member sends them to the leader in
// numbered batches. So the group can recognize a batch that it gets twice: it carries out a batch only if the number is
// higher than that of the last batch from the same process.
type pendingWrites struct {
	waiting    []*Write
	inflight   []*batch // the batches without an answer, in the order of their numbers
	lastSeq    uint64   // the number of the latest batch
	mustResend bool     // the leader may have lost the batches
}

// A batch contains commands that a member sends to the leader in one message.
type batch struct {
	seq       uint64
	data      []byte
	writes    []*Write  // an element is nil if its write has waited for too long, and already got an error
	firstSent time.Time // when the member first sent the batch
	lastSent  time.Time // when the member last sent the batch
}

// proposeBatches sends the next batch to the leader. It also sends those batches again that the leader may have lost.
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
	// The first leader begins with an empty batch, so that other groups learn that this group accepts commands.
	isFirst := !m.milestones.hasAppliedBatch && m.leader == m.id && len(w.inflight) == 0
	if len(w.waiting) == 0 && !isFirst {
		return
	}
	if n := len(w.inflight); n > 0 && m.now.Sub(w.inflight[n-1].firstSent) < batchInterval {
		return
	}
	data, count := encodeBatch(m.id, w.lastSeq+1, w.waiting)
	if err := m.node.Propose(data); err != nil {
		return // no leader accepts commands now, so the commands stay in w.waiting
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
		w.waiting = make([]*Write, 0, count) // the next batch will probably be as large
	}
}

// applyBatch carries out a batch of commands. It skips a batch that the group has carried out before.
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

// takeBatch removes and returns the batch of this member that the group carries out now. It returns nil if the commands
// have an answer already. From now on, the group skips all earlier batches of this member. So takeBatch puts the
// commands of those batches back into the queue.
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
		slices.SortStableFunc(w.waiting, func(a, b *Write) int { return a.since.Compare(b.since) }) // expire needs this order
	}
	return taken
}

// failBatches removes the batches up to the number upTo, and answers their commands with err. This member can no
// longer learn how the group answers them.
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

// expire answers the writes that have waited for too long. limit applies to writes that are in no batch yet: they get
// the error reason. patience applies to writes that this member has sent to the leader: they get ErrUnknown, because
// the group may still carry them out.
func (w *pendingWrites) expire(now time.Time, inflightLimit, limit time.Duration, reason error) {
	w.inflight = slices.DeleteFunc(w.inflight, func(b *batch) bool {
		if len(b.writes) == 0 {
			return false // keeps the group's first batch, which has no writes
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

// encodeBatch puts the first writes into a batch, and returns how many of them it contains.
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
