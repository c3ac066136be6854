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
	// SegmentSize is the maximum size of a segment in bytes.
	// A track_entry takes under 60 bytes, so one segment holds at least 270,000 of them.
	SegmentSize = 16 << 20

	// A segment begins with a head: this text, and then three numbers.
	magic          = "parkhis1"
	lengthOffset   = 8  // offset of the length of the segment's written part, in bytes
	lastSeenOffset = 16 // offset of the time of the latest heartbeat, in microseconds since 1970
	droppedOffset  = 24 // offset of the number of records that were dropped because there was no room
	headerSize     = 32
)

// writtenLength returns the number of bytes that were written to a segment, or 0 if its head is invalid.
func writtenLength(header []byte) int {
	if len(header) < headerSize || string(header[:len(magic)]) != magic {
		return 0
	}
	if n := binary.LittleEndian.Uint64(header[lengthOffset:]); n >= headerSize && n <= SegmentSize {
		return int(n)
	}
	return 0
}

// withHeaderField returns a segment with another number in its head.
func withHeaderField(segment string, offset int, x uint64) string {
	if len(segment) < headerSize {
		return segment
	}
	return segment[:offset] + string(binary.LittleEndian.AppendUint64(nil, x)) + segment[offset+8:]
}

// A History is the decoded content of a log.
type History struct {
	Host     lot.Host
	Ledger   string
	Records  Records   // all records except those of the kind Began
	Missing  int       // the number of missing records, which were deleted or dropped
	From     time.Time // the time of the first record
	LastSeen time.Time // the latest time at which the process is known to have run
	Damaged  bool      // a part of the log could not be read, or the latest records could not be written
	Segments []string  // the encoded segments from which Read made this history
	// LoadedBy is set only if this history has the entries of a saved lot. Host is then the made-up author of these
	// entries, and LoadedBy is the process that loaded them.
	LoadedBy lot.Host
}

// Records has all records of a log. It keeps them encoded, because decoded records need five times
// the memory. Each call of All decodes them again.
type Records struct {
	segments []string // the readable part of each segment, without the head
	count    int
	changes  int
}

// Len returns the number of records.
func (rs Records) Len() int { return rs.count }

// Changes returns the number of records that describe a change by the process itself.
func (rs Records) Changes() int { return rs.changes }

// Add appends records that the process of this log could not write, for example because it had died.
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

// All yields each record with its index. The record is valid until the next iteration. Clone a text
// before you store it, because otherwise the text keeps the whole log in memory.
func (rs Records) All() iter.Seq2[int, *Record] {
	return func(yield func(int, *Record) bool) {
		index := 0
		for _, s := range rs.segments {
			d := codec{isDecoder: true, in: s}
			r := new(Record)
			for len(d.in) > 0 {
				if d.decode(r) != nil || r.Kind == Began { // next cannot fail here, because Read has checked the records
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

// Read reads the segments of a log, which must be in order. If a part is malformed, Read skips it and sets Damaged. It
// returns false if it could not read anything.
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

// advanceLastSeen updates LastSeen with a time at which the process ran.
func (h *History) advanceLastSeen(at time.Time) {
	if at.After(h.LastSeen) {
		h.LastSeen = at
	}
}
