// Package history records what happens on a node: changes and the order in which they arrived,
// answers to commands, gates that start and stop, and faults. Each process of a node has its own
// log. The log survives the process, so package verdict can check it after the node has died.
//
// A log consists of segments. The archive keeps only the two latest ones. Each segment can be read
// without the others, and says how many records came before it.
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

// An Archive stores the logs of all nodes of one cluster on this host, also of dead nodes. It is safe
// for concurrent use.
type Archive interface {
	// Begin creates the segment with this number in a process's log. The first number is 0. Begin
	// deletes all segments of the process except the new one and the one before it. If the new segment
	// stays empty, the log has lost its latest records.
	Begin(host lot.Host, number uint64) (Segment, error)
	// Stored lists the logs of all processes. It does not read their segments, because these may be large.
	Stored() ([]Stored, error)
}

// A Segment is a part of a log. It is not safe for concurrent use.
type Segment interface {
	// Room makes the first n bytes of the segment writable.
	Room(n int) error
	// Bytes returns the memory of the segment, which is valid until Close. Even if the process dies, the
	// archive keeps the content of this memory.
	Bytes() []byte
	Close() error
}

// Stored is the log of one process in an archive.
type Stored struct {
	Host     lot.Host
	Alive    bool            // the process still runs
	Segments func() []string // reads the segments, oldest first; Read checks their content
}

const (
	// Stalled is the end of the description of a fault that no user has injected. For example, "larry stood still" says
	// that the process of larry did not run for a while. Histories store it, so it must never change.
	Stalled = " stood still"
	// stallThreshold is the time without a heartbeat after which a process counts as stalled.
	stallThreshold = time.Second
)

// A Log is the history of a running process. Its methods are safe for concurrent use and do not
// block. If there is no room for a record, the log drops the record and counts it.
type Log struct {
	archive Archive
	host    lot.Host
	ledger  string

	mu           sync.Mutex
	segments     []Segment // the two latest
	segmentCount uint64    // the number of segments that the log has begun
	recordCount  uint64    // the number of records that the log has written
	droppedCount uint64    // the number of records for which there was no room
	isFull       bool
	hasFaulted   bool // a write to the memory of a segment has failed, so not even the head changes any more
	codec        codec
	scratch      Record    // the record that coder encodes; in a variable, each record would escape to the heap
	writtenEnd   int       // where the last record in the latest segment ends
	lastSeen     time.Time // the time in the head of the latest segment
	lastBeat     time.Time // the time of NewLog, or of the latest call of Heartbeat

	pending Record // the latest record, which is not in a segment yet, because Add may combine it with the next one
	// For each process, seen has the numbers of its changes that have arrived here. Each segment begins with these
	// numbers.
	seen map[lot.Host]*spans.Set
}

// NewLog begins the log of a process.
func NewLog(a Archive, host lot.Host, ledger string) (*Log, error) {
	l := &Log{archive: a, host: host, ledger: ledger, lastBeat: time.Now(), seen: make(map[lot.Host]*spans.Set)}
	return l, l.rotate()
}

// Add writes a record. If the record has no time, Add gives it the present time.
//
// Add combines successive records in two cases. Arrivals of consecutive changes become one record. Of several reads
// that saw the same state of the replicated log, Add keeps only the one that began last: if this read has missed no
// confirmed change, the earlier reads have missed none either.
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
	if r.Kind.IsChange() { // after write: a segment that begins with this change must not list it as an earlier one
		l.seenOf(l.host).Insert(r.First)
	}
}

// Restart deletes all records. A node calls it after its Raft group has dissolved, because the node then numbers its
// changes from 1 again.
func (l *Log) Restart() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = Record{}
	l.recordCount = 0
	clear(l.seen)
	for range 2 { // two new segments replace the old ones, because the archive keeps only two
		if l.rotate() != nil {
			return
		}
		l.recordCount = 0
	}
}

// flush writes the pending record into the log. It leaves out arrivals that the log already has.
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

// seenOf returns the numbers of the changes of a process that have arrived.
func (l *Log) seenOf(host lot.Host) *spans.Set {
	set := l.seen[host]
	if set == nil {
		set = new(spans.Set)
		l.seen[host] = set
	}
	return set
}

// write appends a record to the latest segment, or to a new segment if the latest one is full.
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

// append appends a record to the latest segment. It returns false if there is no room.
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
		binary.LittleEndian.PutUint64(b[lengthOffset:], uint64(end)) // after the copy, so that readers never see half a record
	})
	if !written {
		return false
	}
	l.writtenEnd = end
	l.recordCount++
	return true
}

// writeHeaderField writes a number into the head of the latest segment.
func (l *Log) writeHeaderField(offset int, x uint64) {
	l.guardedWrite(func(b []byte) { binary.LittleEndian.PutUint64(b[offset:], x) })
}

// change calls write with the memory of the latest segment, and reports whether it has completed.
//
// On a full copy-on-write file system, each write can fail, even in the head. The log then stops for good, because a
// failing write is slow. It leaves an empty segment, which needs no space, as a sign that records are missing.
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

// rotate begins a new segment, and records in it which changes have arrived so far.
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

// Heartbeat records that the process runs. If the process did not run for a while, for example
// because the host slept, Heartbeat records that pause as a fault.
func (l *Log) Heartbeat() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.pending.IsRead() { // a node that reads all the time would otherwise write a record at each heartbeat
		l.flush()
	}
	l.updateLastSeen()
	last := l.lastBeat
	l.lastBeat = l.lastSeen
	// The monotonic clock stops while the host sleeps, and the wall clock may be set back, so either can miss a pause.
	monotonicGap := l.lastBeat.Sub(last)
	wallGap := l.lastBeat.Round(0).Sub(last)
	if max(monotonicGap, wallGap) > stallThreshold {
		id := rand.Uint64()
		l.write(Record{Kind: FaultBegan, Real: last, First: id, Text: l.host.Node + Stalled})
		l.write(Record{Kind: FaultEnded, Real: l.lastBeat, First: id})
	}
}

// heartbeat writes the time of the latest heartbeat into the segment.
func (l *Log) updateLastSeen() {
	l.lastSeen = time.Now()
	l.writeHeaderField(lastSeenOffset, uint64(l.lastSeen.UnixMicro()))
}

// Segments returns copies of the segments. It returns nil if l is nil.
func (l *Log) Segments() (out []string) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flush()
	l.updateLastSeen()
	for _, s := range l.segments {
		var text string // stays empty after a fault, which Read reports as damage
		mapped.Guard(func() { text = string(s.Bytes()[:writtenLength(s.Bytes())]) })
		out = append(out, text)
	}
	if last := len(out) - 1; l.hasFaulted && last >= 0 {
		out[last] = withHeaderField(out[last], droppedOffset, l.droppedCount)
		out[last] = withHeaderField(out[last], lastSeenOffset, uint64(l.lastSeen.UnixMicro()))
	}
	return out
}

// Close ends the log. The segments stay in the archive. Close does nothing if l is nil.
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
