package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// A Record is the unit in which a journal stores data. After a crash, the journal has the whole record or nothing of it.
type Record struct {
	Kind byte // a capital letter, which the user of the journal chooses
	Data []byte
}

// ErrUnknownKind is the error for a record whose kind the user of the journal does not know.
var ErrUnknownKind = errors.New("unknown kind of record")

// The journal writes these kinds of records for itself.
const (
	// kindSynced follows each sync. Its data is a number of bytes: so many bytes of the file were on the disk when the
	// journal wrote this record. So a bad record within these bytes was damaged later, and is not an unfinished write.
	kindSynced = 's'
	// kindEnd is the last record of a snapshot, and of each segment except the latest one.
	kindEnd = 'e'
)

// On the disk, a record has a checksum, the length of its data, its kind, and its data. The checksum covers all that
// follows it.
const (
	lengthOffset = 4
	kindOffset   = 8
	dataOffset   = 9
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendTo appends the encoded record to b.
func (r Record) appendTo(b []byte) []byte {
	start := len(b)
	b = append(b, 0, 0, 0, 0) // room for the checksum
	b = binary.LittleEndian.AppendUint32(b, uint32(len(r.Data)))
	b = append(b, r.Kind)
	b = append(b, r.Data...)
	binary.LittleEndian.PutUint32(b[start:], crc32.Checksum(b[start+lengthOffset:], castagnoli))
	return b
}

// decodeRecord returns the record at the beginning of b, and its size. The size is 0 if there is no valid record.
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

// A fileContent is the decoded content of a segment or a snapshot.
type fileContent struct {
	records  []Record // the valid records, without those of the journal itself
	valid    []byte   // the file up to the end of its last valid record
	rest     []byte   // the bytes after that, without the zeros at the end of the file
	synced   int      // the number of bytes that are known to have reached the disk
	isSealed bool     // the last valid record has the kind kindEnd
}

// decodeFile reads the records of a file up to the first bad one.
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

// findSynced returns the number in the last record of the kind kindSynced, or 0. It searches from the end of the file,
// so it also finds this record if an earlier one is bad.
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
