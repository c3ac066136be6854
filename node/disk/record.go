package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// A Record is one entry in a journal. Records are atomic: after a crash, each is recovered either whole or not at all.
type Record struct {
	Kind byte // an uppercase letter chosen by the caller
	Data []byte
}

// ErrUnknownKind is returned by code that replays a journal when it doesn't recognise a record's Kind.
var ErrUnknownKind = errors.New("unknown kind of record")

// These kinds are internal to the journal, and Open doesn't return them.
const (
	// kindSynced is the sync marker, which is appended after an fsync and holds the length of the prefix that the fsync
	// covered. A bad record within that prefix is corruption rather than a torn write.
	kindSynced = 's'
	// kindEnd seals a complete snapshot, or a segment that will receive no more records.
	kindEnd = 'e'
)

// These are the offsets of the fields in an encoded record. The checksum comes first and covers everything after it.
const (
	lengthOffset = 4
	kindOffset   = 8
	dataOffset   = 9
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (r Record) appendTo(b []byte) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0) // room for the checksum
	b = binary.LittleEndian.AppendUint32(b, uint32(len(r.Data)))
	b = append(b, r.Kind)
	b = append(b, r.Data...)
	binary.LittleEndian.PutUint32(b[start:], crc32.Checksum(b[start+lengthOffset:], castagnoli))
	return b
}

// decodeRecord decodes the record at the start of b and returns its encoded size, or 0 if it is incomplete or fails its
// checksum. r.Data aliases b.
func decodeRecord(b []byte) (r Record, size int) {
	if len(b) < dataOffset {
		return r, 0
	}
	size = dataOffset + int(binary.LittleEndian.Uint32(b[lengthOffset:]))
	if size > len(b) || binary.LittleEndian.Uint32(b) != crc32.Checksum(b[lengthOffset:size], castagnoli) {
		return r, 0
	}
	return Record{b[kindOffset], b[dataOffset:size:size]}, size
}

// A fileContent is the result of scanning a segment or a snapshot.
type fileContent struct {
	records  []Record // valid records, excluding sync markers and the end record
	valid    []byte   // the prefix of the file that consists of valid records
	rest     []byte   // whatever follows valid, without trailing zeros
	synced   int      // length of the durable prefix, according to the last sync marker
	isSealed bool     // valid ends with a kindEnd record
}

// decodeFile scans b until it reaches the end record or the first bad record.
func decodeFile(b []byte) (c fileContent) {
	end := 0
	for !c.isSealed {
		r, size := decodeRecord(b[end:])
		if size == 0 {
			break
		}
		end += size
		c.isSealed = r.Kind == kindEnd
		if !c.isSealed && r.Kind != kindSynced {
			c.records = append(c.records, r)
		}
	}
	c.valid = b[:end]
	c.rest = bytes.TrimRight(b[end:], "\x00")
	c.synced = findSynced(b)
	return c
}

// findSynced returns the length stored in the last valid sync marker in b, or 0 if there is none. It searches backwards
// for the marker's header, because a forward scan couldn't get past a corrupt record.
func findSynced(b []byte) int {
	lengthAndKind := []byte{8, 0, 0, 0, kindSynced}
	for end := len(b); ; {
		end = bytes.LastIndex(b[:end], lengthAndKind)
		if end < lengthOffset {
			return 0
		}
		if r, size := decodeRecord(b[end-lengthOffset:]); size > 0 {
			return int(min(binary.LittleEndian.Uint64(r.Data), uint64(end)))
		}
	}
}
