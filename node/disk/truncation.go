package disk

import (
	"encoding/binary"
	"slices"
)

// A paddedFS, such as [Dir], preallocates segments in whole blocks of zeros. A segment whose length isn't a multiple of
// the block size has probably been truncated.
type paddedFS interface{ blockSize() int }

// checkTruncation sets j.ShortFile if the last segment, with contents b, appears to have been truncated, for example by
// an interrupted copy. If j.RefusesShort is set, a record is cut off and no crash could explain the length, it returns
// an error instead.
//
// A power failure during preallocation also leaves a short file, but always with whole sectors, and with at least one
// block if anything was synced. A file that ends on a record boundary may have lost only padding.
//
// Truncation at a block boundary goes undetected unless it empties the first segment (see openFormat).
func (j *Journal) checkTruncation(name string, b []byte, c fileContent) error {
	padded, ok := j.FS.(paddedFS)
	if !ok || c.isSealed || len(b)%padded.blockSize() == 0 {
		return nil
	}
	tail := b[len(c.valid):]
	if len(tail) >= dataOffset && dataOffset+int(binary.LittleEndian.Uint32(tail[lengthOffset:])) <= len(tail) {
		return nil // the valid records are followed by padding or a full-length record, so nothing was cut off
	}
	_, size := decodeRecord(slices.Concat(tail, make([]byte, 8))) // a sync marker may be missing only its trailing zeros
	endsInRecord := len(c.rest) > 0 && size == 0
	endsInSector := len(b)%sectorSize != 0
	lostSyncedBlock := len(b) < padded.blockSize() && c.synced > 0
	rulesOutCrash := endsInSector || lostSyncedBlock
	if j.RefusesShort && endsInRecord && rulesOutCrash {
		return j.damageError("%s is truncated after byte %d, perhaps by an interrupted copy", name, len(b))
	}
	j.ShortFile = j.path(name)
	return nil
}
