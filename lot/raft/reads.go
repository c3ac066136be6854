package raft

import (
	"encoding/binary"
	"time"

	etcd "go.etcd.io/raft/v3"
)

// A Read waits until this process has carried out everything that the group had committed when the Read began. Then the
// member calls Answer(nil), and the caller may read the state. Such a read is linearizable.
type Read struct {
	Answer func(error) // must return at once
	since  time.Time
}

// readIndexInterval is how long a member waits for the leader's answer to its latest question before it asks another
// one. On a fast network, the answer comes earlier, and the member can ask the next question at once. This question
// serves all reads that have begun in the meantime.
const readIndexInterval = 50 * time.Millisecond

// pendingReads has the reads of this process that have no answer yet. To answer them, the member asks the leader how
// far the log is committed. One question serves many reads. Reads that begin later wait for the next question.
type pendingReads struct {
	waiting    []*Read
	inflight   []*readIndexRequest // the questions whose reads have no answer yet, in the order of their numbers
	lastSeq    uint64              // the number of the latest question
	mustResend bool                // the leader may have lost the questions

	isCurrent     bool // this member has a leader, and everything that was committed when it got this leader
	isChecking    bool // checkCurrent has started a read, which will set isCurrent
	leaderChanges int  // counts the changes of the leader
}

// A question asks the leader how far the log is committed.
type readIndexRequest struct {
	seq       uint64
	reads     []*Read
	firstSent time.Time // when the member first asked
	lastSent  time.Time // when the member last asked
	// index is the index of the last committed entry, as the leader has answered. It is 0 before this answer. When the
	// member has applied this entry, it answers the reads.
	index uint64
}

// checkCurrent starts a read after each change of the leader, to find out when this member is up to date again. Until
// the read has its answer, this member may lack entries that the others committed while it had no leader.
func (m *GroupMember) checkCurrent() {
	r := &m.reads
	if !m.canSendRequests() || r.isCurrent || r.isChecking {
		return
	}
	changesAtStart := r.leaderChanges
	r.isChecking = true
	r.waiting = append(r.waiting, &Read{since: m.now, Answer: func(err error) {
		r.isChecking = false
		r.isCurrent = err == nil && r.leaderChanges == changesAtStart
	}})
}

// requestReadIndex asks the leader how far the log is committed, if a read is waiting. It repeats the questions that may be
// lost. A repeated question keeps its number, so that a late answer to the first one still counts.
func (m *GroupMember) requestReadIndex() {
	r := &m.reads
	if !m.canSendRequests() {
		return
	}
	for _, req := range r.inflight {
		if req.index != 0 {
			continue
		}
		if r.mustResend || m.now.Sub(req.lastSent) >= m.resendDelay() {
			m.sendReadIndex(req)
		}
	}
	r.mustResend = false
	if len(r.waiting) == 0 {
		return
	}
	if n := len(r.inflight); n > 0 && m.now.Sub(r.inflight[n-1].firstSent) < readIndexInterval {
		return
	}
	r.lastSeq++
	req := &readIndexRequest{seq: r.lastSeq, reads: r.waiting, firstSent: m.now}
	r.inflight = append(r.inflight, req)
	r.waiting = nil
	m.sendReadIndex(req)
}

func (m *GroupMember) sendReadIndex(req *readIndexRequest) {
	req.lastSent = m.now
	m.node.ReadIndex(binary.BigEndian.AppendUint64(nil, req.seq))
}

// recordReadStates stores the leader's answers. An answer also holds for earlier questions, because the log only grows.
func (r *pendingReads) recordReadStates(states []etcd.ReadState) {
	for _, s := range states {
		seq := binary.BigEndian.Uint64(s.RequestCtx)
		for _, req := range r.inflight {
			if req.seq <= seq && req.index == 0 {
				req.index = s.Index
			}
		}
	}
}

// answer answers the reads for which this member has applied enough entries. applied is the index of the last applied
// entry. Just before it answers the reads of a question, it calls report with the time at which this member first asked
// this question.
func (r *pendingReads) answer(applied uint64, report func(asked time.Time)) {
	for len(r.inflight) > 0 {
		req := r.inflight[0]
		if req.index == 0 || req.index > applied {
			return
		}
		if report != nil {
			report(req.firstSent)
		}
		for _, read := range req.reads {
			read.Answer(nil)
		}
		r.inflight = r.inflight[1:]
	}
}

// expire ends the reads that have waited for at least the time limit. Their callers get reason as the error.
func (r *pendingReads) expire(now time.Time, limit time.Duration, reason error) {
	isExpired := func(read *Read) bool {
		if now.Sub(read.since) < limit {
			return false
		}
		read.Answer(reason)
		return true
	}
	for _, req := range r.inflight {
		req.reads = dropWhile(req.reads, isExpired)
	}
	r.inflight = dropWhile(r.inflight, func(req *readIndexRequest) bool { return len(req.reads) == 0 })
	r.waiting = dropWhile(r.waiting, isExpired)
}

// dropWhile removes elements from the front as long as f returns true for them.
func dropWhile[T any](all []T, f func(T) bool) []T {
	for len(all) > 0 && f(all[0]) {
		all = all[1:]
	}
	return all
}
