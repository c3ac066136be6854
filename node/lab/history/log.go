// Package history records what a node does and observes: its own changes, the arrival of other nodes' changes, replies
// to commands, gate ownership, membership and faults. Each process appends to its own [Log]. The log outlives the
// process, so that package verdict can check it after a crash.
//
// A log is a sequence of segments, of which an [Archive] retains the last two. Each segment is self-contained: it starts
// with the number of records before it and a checkpoint of the changes seen so far. Recording is best effort. If the
// disk fills up, the node carries on and the log is marked as incomplete.
//
// Start with record.go for what is recorded. log.go writes a log, and read.go reads it back.
package history

import (
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/disk/mapped"
)

// An Archive stores the logs of a cluster's processes on this host, both running and exited. It is safe for
// concurrent use.
type Archive interface {
	// Begin creates a segment in host's log, and deletes all but the newest two. Numbers count up from 0. A log that
	// can't record any more leaves a new segment empty, which tells readers that records are missing.
	Begin(host lot.Host, number uint64) (Segment, error)
	// Stored lists all logs. Segments can be large, so implementations may read them lazily.
	Stored() ([]Stored, error)
}

// A Segment is the storage for one part of a log. It is not safe for concurrent use.
type Segment interface {
	// Room grows the segment so that its first n bytes are writable.
	Room(n int) error
	// Bytes returns the segment's memory, which is valid until the next Room or Close. Writes to it survive a crash
	// of the node.
	Bytes() []byte
	Close() error
}

// Stored is a handle to one process's log in an [Archive].
type Stored struct {
	Host     lot.Host
	Alive    bool            // the process is still running
	Segments func() []string // returns the raw segments, oldest first, for [Read] to validate
	Killed   time.Time       // when the process was killed; only whoever killed it can fill this in
}

const (
	// Stalled follows the node name in the description of a pause detected by [Log.Heartbeat], as in "larry stood
	// still". It is part of the stored format and must not change.
	Stalled = " stood still"
	// stallThreshold is the longest gap between heartbeats that doesn't count as a pause.
	stallThreshold = time.Second
)

// A Log writes a running process's history. It is safe for concurrent use. It never waits for space: once it runs
// out, it drops and counts all further records.
type Log struct {
	archive Archive
	host    lot.Host
	ledger  string

	mu           sync.Mutex
	segments     []Segment // the last two; the final one is being written
	segmentCount uint64    // including deleted segments
	recordCount  uint64    // including records in deleted segments
	droppedCount uint64
	isFull       bool
	hasFaulted   bool // a write hit a memory fault, so even the header is frozen
	codec        codec
	scratch      Record    // the record being encoded; a local variable would escape to the heap
	writtenEnd   int       // write offset in the current segment
	lastSeen     time.Time // mirrors the header field
	lastBeat     time.Time // last call to Heartbeat or NewLog

	pending Record // held back so that Add can coalesce it with the next record
	// seen holds the sequence numbers made or received so far, by author. Each new segment starts with a copy.
	seen map[lot.Host]*spans.Set
}

// NewLog creates host's log in a. ledger is the kind of ledger, such as "crdt".
func NewLog(a Archive, host lot.Host, ledger string) (*Log, error) {
	l := &Log{archive: a, host: host, ledger: ledger, lastBeat: time.Now(), seen: make(map[lot.Host]*spans.Set)}
	return l, l.rotate()
}

// Add appends r. A zero r.Real defaults to the current time.
//
// Two kinds of adjacent records are coalesced, so the latest of them is buffered and can be lost in a crash:
//   - Arrivals of consecutive changes are merged into one range.
//   - Of reads that saw the same state, only the last to start is kept. If it wasn't stale, neither were the others.
func (l *Log) Add(r Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Real.IsZero() {
		r.Real = time.Now()
	}
	last := &l.pending
	switch {
	case r.Kind == Saw && last.Kind == Saw && last.Host == r.Host && last.Last+1 == r.First:
		last.Last = r.Last
		return
	case r.IsRead() && last.IsRead() && last.Stamp == r.Stamp:
		if r.Received.After(last.Received) {
			*last = r
		}
		return
	}
	l.flush()
	if r.Kind == Saw || r.IsRead() {
		l.pending = r
		return
	}
	l.write(r)
	if r.Kind.IsChange() { // after write, or a rotation would checkpoint this change ahead of its own record
		l.seenOf(l.host).Insert(r.First)
	}
}

// Restart discards all records. It is called when the node's Raft group dissolves, because sequence numbers then start
// over at 1.
func (l *Log) Restart() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = Record{}
	l.recordCount = 0
	clear(l.seen)
	for range 2 { // push both retained segments out of the archive
		if l.rotate() != nil {
			return
		}
		l.recordCount = 0
	}
}

// flush writes the pending record, omitting arrivals that were recorded before.
func (l *Log) flush() {
	if l.pending.Kind == 0 {
		return
	}
	r := l.pending
	l.pending = Record{}
	if r.IsRead() {
		l.write(r)
	}
	if r.Kind == Saw {
		for _, s := range l.seenOf(r.Host).Add(spans.Span{First: r.First, Last: r.Last}) {
			r.First, r.Last = s.First, s.Last
			l.write(r)
		}
	}
}

func (l *Log) seenOf(host lot.Host) *spans.Set {
	set := l.seen[host]
	if set == nil {
		set = new(spans.Set)
		l.seen[host] = set
	}
	return set
}

// write appends r, rotating to a new segment if necessary. If that fails, it counts r as dropped.
func (l *Log) write(r Record) {
	if !l.isFull && l.append(r) {
		return
	}
	if !l.isFull {
		err := l.rotate()
		if err == nil && l.append(r) {
			return
		}
	}
	l.droppedCount++
	l.writeHeaderField(droppedOffset, l.droppedCount)
}

// append adds r to the current segment and reports whether it succeeded. After a failure the codec's state is ahead of
// the segment, so nothing more may be appended to that segment.
func (l *Log) append(r Record) bool {
	l.codec.out = l.codec.out[:0]
	l.scratch = r
	l.codec.encode(&l.scratch)
	end := l.writtenEnd + len(l.codec.out)
	if end > SegmentSize {
		return false
	}
	s := l.segments[len(l.segments)-1]
	if s.Room(end) != nil {
		l.isFull = true
		return false
	}
	written := l.guardedWrite(func(b []byte) {
		copy(b[l.writtenEnd:], l.codec.out)
		binary.LittleEndian.PutUint64(b[lengthOffset:], uint64(end)) // publish last, so readers never see a torn record
	})
	if !written {
		return false
	}
	l.writtenEnd = end
	l.recordCount++
	return true
}

func (l *Log) writeHeaderField(offset int, x uint64) {
	l.guardedWrite(func(b []byte) { binary.LittleEndian.PutUint64(b[offset:], x) })
}

// guardedWrite calls write on the current segment's memory and reports whether it finished without a memory fault.
//
// On a full copy-on-write file system, even overwriting the header can fault. Faults are slow, so the log gives up after
// the first. It marks the loss by creating an empty segment, which takes no space.
func (l *Log) guardedWrite(write func([]byte)) bool {
	if len(l.segments) == 0 || l.hasFaulted {
		return false
	}
	b := l.segments[len(l.segments)-1].Bytes()
	if mapped.Guard(func() { write(b) }) {
		return true
	}
	l.isFull = true
	l.hasFaulted = true
	if s, err := l.archive.Begin(l.host, l.segmentCount); err == nil {
		l.segmentCount++
		_ = s.Close()
	}
	return false
}

// rotate starts a new segment with a Began record and a checkpoint of l.seen.
func (l *Log) rotate() error {
	s, err := l.archive.Begin(l.host, l.segmentCount)
	if err != nil {
		l.isFull = true
		return err
	}
	if err := s.Room(headerSize); err != nil {
		_ = s.Close()
		l.isFull = true
		return err
	}
	if len(l.segments) == 2 {
		_ = l.segments[0].Close()
		l.segments = l.segments[1:]
	}
	l.segments = append(l.segments, s)
	l.segmentCount++
	l.writtenEnd = headerSize
	l.codec = codec{hostIndex: make(map[lot.Host]int)}
	l.guardedWrite(func(b []byte) { copy(b, magic) })
	l.updateLastSeen()
	preamble := []Record{{Kind: Began, Real: l.lastSeen, Host: l.host, Count: int(l.recordCount), Text: l.ledger}}
	for host, set := range l.seen {
		for _, s := range *set {
			preamble = append(preamble, Record{Kind: Saw, Real: l.lastSeen, Host: host, First: s.First, Last: s.Last})
		}
	}
	for _, r := range preamble {
		if l.isFull {
			break
		}
		if !l.append(r) {
			l.isFull = true
		}
	}
	return nil
}

// Heartbeat records that the process is alive. A gap of over a second since the previous call, as when the host was
// suspended, is recorded as a fault; see [Stalled].
func (l *Log) Heartbeat() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.pending.IsRead() { // keep coalescing reads, or a busy reader would add a record per heartbeat
		l.flush()
	}
	l.updateLastSeen()
	last := l.lastBeat
	l.lastBeat = l.lastSeen
	// Either clock alone can miss a pause: the monotonic one stops during suspend, and the wall clock can step back.
	monotonicGap := l.lastBeat.Sub(last)
	wallGap := l.lastBeat.Round(0).Sub(last)
	if max(monotonicGap, wallGap) > stallThreshold {
		id := rand.Uint64()
		l.write(Record{Kind: FaultBegan, Real: last, First: id, Text: l.host.Node + Stalled})
		l.write(Record{Kind: FaultEnded, Real: l.lastBeat, First: id})
	}
}

func (l *Log) updateLastSeen() {
	l.lastSeen = time.Now()
	l.writeHeaderField(lastSeenOffset, uint64(l.lastSeen.UnixMicro()))
}

// Segments flushes the log and returns a copy of its segments for [Read]. A nil Log has none.
func (l *Log) Segments() (out []string) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
	l.updateLastSeen()
	for _, s := range l.segments {
		var text string // left empty on a memory fault, which Read reports as damage
		mapped.Guard(func() { text = string(s.Bytes()[:writtenLength(s.Bytes())]) })
		out = append(out, text)
	}
	if last := len(out) - 1; l.hasFaulted && last >= 0 {
		out[last] = withHeaderField(out[last], droppedOffset, l.droppedCount)
		out[last] = withHeaderField(out[last], lastSeenOffset, uint64(l.lastSeen.UnixMicro()))
	}
	return out
}

// Close flushes the log and closes its segments, which remain in the archive. It is a no-op on a nil Log.
func (l *Log) Close() (err error) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
	l.updateLastSeen()
	for _, s := range l.segments {
		err = errors.Join(err, s.Close())
	}
	l.segments = nil
	l.isFull = true
	return err
}
