package history

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"time"

	"parking/lot"
)

const (
	// SegmentSize is the maximum size of a segment in bytes. At under 60 bytes per track_entry, a segment holds at
	// least 270,000 of them.
	SegmentSize = 16 << 20

	// A segment's header is the magic string followed by three little-endian uint64s.
	magic          = "parkhis1"
	lengthOffset   = 8  // bytes written, including the header
	lastSeenOffset = 16 // last heartbeat, in Unix microseconds
	droppedOffset  = 24 // records dropped for lack of space
	headerSize     = 32
)

// writtenLength returns the header's length field, or 0 if the header is invalid.
func writtenLength(header []byte) int {
	if len(header) < headerSize || string(header[:len(magic)]) != magic {
		return 0
	}
	if n := binary.LittleEndian.Uint64(header[lengthOffset:]); n >= headerSize && n <= SegmentSize {
		return int(n)
	}
	return 0
}

// withHeaderField returns a copy of segment with the field at offset set to x.
func withHeaderField(segment string, offset int, x uint64) string {
	if len(segment) < headerSize {
		return segment
	}
	return segment[:offset] + string(binary.LittleEndian.AppendUint64(nil, x)) + segment[offset+8:]
}

// A History is one process's log as returned by [Read].
type History struct {
	Host     lot.Host
	Ledger   string
	Records  Records   // excludes Began records
	Missing  int       // number of records rotated out or dropped
	From     time.Time // time of the oldest retained record
	LastSeen time.Time // when the process was last known to be running
	Damaged  bool      // part of the log is unreadable, or its tail was never written
	Segments []string  // the input to Read
	// LoadedBy is set only in the synthetic history of entries loaded from a saved lot. Host is then their synthetic
	// author, and LoadedBy is the process that saw them first.
	LoadedBy lot.Host
}

// Records is a sequence of records. They are decoded on each iteration, because keeping them decoded would take five
// times the memory.
type Records struct {
	segments []string // the valid prefix of each segment, without its header
	count    int
	changes  int
}

// Len returns the number of records.
func (rs Records) Len() int { return rs.count }

// Changes returns the number of records that satisfy [Kind.IsChange].
func (rs Records) Changes() int { return rs.changes }

// Add appends records in memory, such as those that a process didn't live to write. Copies of rs are unaffected.
func (rs *Records) Add(more []Record) {
	c := codec{hostIndex: make(map[lot.Host]int)}
	for i := range more {
		c.encode(&more[i])
		rs.count++
		if more[i].Kind.IsChange() {
			rs.changes++
		}
	}
	rs.segments = append(slices.Clip(rs.segments), string(c.out))
}

// All yields each record and its index. The Record is reused between iterations, and its strings point into the
// segment, so clone any that would otherwise pin the segment in memory.
func (rs Records) All() iter.Seq2[int, *Record] {
	return func(yield func(int, *Record) bool) {
		index := 0
		for _, s := range rs.segments {
			d := codec{isDecoder: true, in: s}
			r := new(Record)
			for len(d.in) > 0 {
				if d.decode(r) != nil || r.Kind == Began { // Read has already cut off malformed records
					continue
				}
				if !yield(index, r) {
					return
				}
				index++
			}
		}
	}
}

// Read validates a log's segments, given oldest first. At a malformed record it sets Damaged and skips to the next
// segment. ok is false if nothing was readable.
func Read(segments []string) (h History, ok bool) {
	h.Segments = segments
	for _, s := range segments {
		header := []byte(s[:min(len(s), headerSize)])
		n := writtenLength(header)
		if n == 0 || n > len(s) {
			h.Damaged = true
			continue
		}
		d := codec{isDecoder: true, in: s[headerSize:n]}
		end := headerSize
		r := new(Record)
		for len(d.in) > 0 {
			err := d.decode(r)
			isFirst := end == headerSize
			isMisplaced := isFirst != (r.Kind == Began)
			isOtherLog := isFirst && ok && r.Host != h.Host
			if err != nil || isMisplaced || isOtherLog {
				h.Damaged = true
				break
			}
			switch {
			case !isFirst:
				h.Records.count++
				if r.Kind.IsChange() {
					h.Records.changes++
				}
				h.advanceLastSeen(r.Real)
			case !ok:
				h.Host = r.Host
				h.Ledger = r.Text
				h.Missing = r.Count
				h.From = r.Real
				ok = true
			}
			end = n - len(d.in)
		}
		if end > headerSize {
			h.Records.segments = append(h.Records.segments, s[headerSize:end])
			h.advanceLastSeen(time.UnixMicro(int64(binary.LittleEndian.Uint64(header[lastSeenOffset:]))))
		}
		if dropped := binary.LittleEndian.Uint64(header[droppedOffset:]); dropped > 0 {
			h.Damaged = true
			h.Missing += int(min(dropped, math.MaxInt32))
		}
	}
	return h, ok
}

func (h *History) advanceLastSeen(at time.Time) {
	if at.After(h.LastSeen) {
		h.LastSeen = at
	}
}
