package raft

import (
	"encoding/binary"
	"time"

	etcd "go.etcd.io/raft/v3"
)

// A Read is a request for a linearizable read. The member calls Answer(nil) once it has applied everything that was
// committed when the Read began, and the caller can then read the Machine.
type Read struct {
	Answer func(error) // must not block
	since  time.Time
}

// readIndexInterval is how long an outstanding ReadIndex request holds back the next one, which then covers all the
// reads that arrived in the meantime. On a fast network the response comes sooner and ends the wait.
const readIndexInterval = 50 * time.Millisecond

// pendingReads tracks this process's unanswered reads. Many reads share one ReadIndex request, but a read never joins
// one that has already been sent.
type pendingReads struct {
	waiting    []*Read
	inflight   []*readIndexRequest // ordered by seq
	lastSeq    uint64
	mustResend bool // the leader has changed and may not have the requests in flight

	isCurrent     bool // this member has a leader and has caught up since the last change of leader
	isChecking    bool // checkCurrent has a read outstanding
	leaderChanges int
}

// A readIndexRequest asks the leader for its commit index on behalf of a set of reads.
type readIndexRequest struct {
	seq       uint64
	reads     []*Read
	firstSent time.Time
	lastSent  time.Time
	// index is the leader's response, or 0 until it arrives. The reads are answered once this entry has been applied.
	index uint64
}

// checkCurrent issues an internal read after each change of leader, and sets isCurrent when it succeeds. Until then,
// this member may be missing entries that were committed while it had no leader.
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

// requestReadIndex sends a ReadIndex request for the waiting reads, and resends any that may have been lost. A resent
// request keeps its sequence number, so that a late response to the original still counts.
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

// recordReadStates records the leader's responses. Each one also satisfies all earlier requests, because the commit
// index never decreases.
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

// answer completes the reads whose read index has been applied. If report is non-nil, it is called before each
// request's reads are answered, with the time when that request was first sent.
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

// expire fails the reads that have waited for at least limit. reason is the error that they receive.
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

// dropWhile removes the leading elements for which f returns true.
func dropWhile[T any](all []T, f func(T) bool) []T {
	for len(all) > 0 && f(all[0]) {
		all = all[1:]
	}
	return all
}
