package disk

import (
	"encoding/binary"
	"slices"
)

// A paddedFS extends each segment by whole blocks of zeros before it writes into them. So the records of a segment
// normally end before its file does. [Dir] implements it.
type paddedFS interface{ blockSize() int }

// checkTruncation looks for signs that the latest segment, whose bytes are b, has lost its end, as in an interrupted copy.
// Then it sets j.ShortFile. With j.RefusesShort, it returns an error if no crash could have left such a file.
//
// A power cut while the file grows leaves whole sectors, and at least one block if any record was synced. A file that
// ends between two records may have lost only its zeros.
//
// Truncation at a block boundary goes unnoticed, unless it empties the first segment: see openFormat.
func (j *Journal) checkTruncation(name string, b []byte, c fileContent) error {
	padded, ok := j.FS.(paddedFS)
	if !ok || c.isSealed || len(b)%padded.blockSize() == 0 {
		return nil
	}
	tail := b[len(c.valid):]
	if len(tail) >= dataOffset && dataOffset+int(binary.LittleEndian.Uint32(tail[lengthOffset:])) <= len(tail) {
		return nil // the writes have ended before the file does
	}
	_, size := decodeRecord(slices.Concat(tail, make([]byte, 8))) // a record of the kind kindSynced ends with zeros
	endsInRecord := len(c.rest) > 0 && size == 0
	endsInSector := len(b)%sectorSize != 0
	lostSyncedBlock := len(b) < padded.blockSize() && c.synced > 0
	rulesOutCrash := endsInSector || lostSyncedBlock
	if j.RefusesShort && endsInRecord && rulesOutCrash {
		return j.damageError("%s is cut off after byte %d, as in an interrupted copy", name, len(b))
	}
	j.ShortFile = j.path(name)
	return nil
}
