package disk

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
)

// Open recovers the journal in c.FS, or creates one if there is none. It returns the records to replay: those of the
// newest complete snapshot, followed by everything appended since. The caller must close the journal.
//
// If the directory is corrupt or holds another node's data, Open leaves it untouched and returns a user-facing error.
func Open(c Config) (*Journal, []Record, error) {
	c.SegmentSize = cmp.Or(c.SegmentSize, defaultSegmentSize)
	c.Timeout = cmp.Or(c.Timeout, defaultTimeout)
	j := &Journal{Config: c, failed: make(chan struct{})}
	segments, snapshots, err := j.listFiles()
	if err == nil {
		err = j.openFormat(segments)
	}
	if err != nil {
		return nil, nil, err
	}
	records, first, err := j.readSnapshot(snapshots, segments)
	if err != nil {
		return nil, nil, err
	}
	var content fileContent
	for j.number = first; ; j.number++ {
		isLatest := len(segments) == 0 || j.number >= slices.Max(segments)
		content, err = j.readSegment(isLatest)
		if err != nil {
			return nil, nil, err
		}
		records = append(records, content.records...)
		j.appended += len(content.valid)
		if isLatest {
			break
		}
	}
	if c.Check != nil {
		if err := c.Check(records); err != nil {
			return nil, nil, err
		}
	}
	if err := j.recoverSegment(content); err != nil {
		return nil, nil, err
	}
	return j, records, nil
}

// listFiles returns the numbers of the segments and of the snapshots, in ascending order.
func (j *Journal) listFiles() (segments, snapshots []int, err error) {
	names, err := j.FS.Names()
	if err != nil {
		return nil, nil, explain("read", j.FS.String(), err)
	}
	slices.Sort(names)
	for _, name := range names {
		switch number, ext := parseFileName(name); ext {
		case segmentExt:
			segments = append(segments, number)
		case snapshotExt:
			snapshots = append(snapshots, number)
		}
	}
	return segments, snapshots, nil
}

func (j *Journal) read(name string) (content []byte, exists bool, err error) {
	content, err = j.FS.Read(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, false, explain("read", j.path(name), err)
	}
	return content, err == nil, nil
}

// openFormat verifies that the directory has a supported format and belongs to this node, or initialises it if it is
// new. It creates the first segment before formatFile, so a formatFile without any segment indicates corruption.
//
// A directory with the wrong owner but no user data is treated as new. Otherwise, starting a node once with the wrong
// flags would tie the directory to them.
func (j *Journal) openFormat(segments []int) error {
	text, _, err := j.read(formatFile)
	if err != nil {
		return err
	}
	if err := j.checkVersion(text); err != nil {
		return err
	}
	mismatch := j.checkOwner(text)
	first := fileName(1, segmentExt)
	content, _, err := j.read(first)
	switch isAlone := slices.Equal(segments, []int{1}); {
	case err != nil:
		return err
	case len(text) == 0 && len(segments) == 0: // a new directory
	case isAlone && len(content) == 0: // initialisation may have crashed before syncing formatFile
		if mismatch == nil { // either the process crashed just before its first record, or the segment was truncated
			j.ShortFile = j.path(first)
		}
	case isAlone && mismatch != nil && j.isUnused(decodeFile(content)):
	default:
		return mismatch // readSegment reports missing segments
	}
	for _, name := range []string{formatFile, first} {
		if err := j.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return explain("remove", j.path(name), err)
		}
	}
	if _, err := j.writeFile(first, slices.Values([][]byte{})); err != nil {
		return err
	}
	_, err = j.writeFile(formatFile, slices.Values([][]byte{j.encodeFormat()}))
	return err
}

func (j *Journal) isUnused(c fileContent) bool {
	if len(c.rest) > 0 || c.synced > len(c.valid) {
		return false
	}
	if len(c.records) == 0 {
		return true
	}
	return j.IsUnused != nil && j.IsUnused(c.records)
}

// readSnapshot returns the records of the newest complete snapshot, if any, and the first segment to replay after it.
//
// A crash during compaction leaves an unsealed snapshot along with the files that it was meant to replace, so
// readSnapshot falls back to those. If they are gone, the snapshot must be corrupt.
func (j *Journal) readSnapshot(snapshots, segments []int) (records []Record, firstSegment int, err error) {
	for _, number := range slices.Backward(snapshots) {
		name := fileName(number, snapshotExt)
		b, _, err := j.read(name)
		if err != nil {
			return nil, 0, err
		}
		content := decodeFile(b)
		if content.isSealed {
			j.snapshotSize = len(b)
			return content.records, number, nil
		}
		if !slices.Contains(segments, number-1) {
			return nil, 0, j.damageError("%s has a bad record at byte %d", name, len(content.valid))
		}
	}
	return nil, 1, nil
}

// readSegment reads and validates segment j.number. It tolerates a torn write only in the unsynced part of the last segment.
func (j *Journal) readSegment(isLatest bool) (content fileContent, err error) {
	name := fileName(j.number, segmentExt)
	b, exists, err := j.read(name)
	content = decodeFile(b)
	lostSyncedData := content.synced > len(content.valid)
	lostSeal := !isLatest && !content.isSealed
	switch {
	case err != nil:
		return content, err
	case !exists:
		return content, j.damageError("%s is missing", name)
	case lostSyncedData || lostSeal:
		return content, j.damageError("%s has a bad record at byte %d", name, len(content.valid))
	}
	return content, j.checkTruncation(name, b, content)
}

// recoverSegment reopens the last segment for appending, and zeroes any torn write at its end.
//
// It also rewrites and syncs the valid records that no sync marker covers. If the previous process crashed before its
// fsync, or the fsync failed, they may exist only in the page cache, and the node is about to rely on them.
func (j *Journal) recoverSegment(c fileContent) (err error) {
	name := fileName(j.number, segmentExt)
	j.file, err = j.openFile(name)
	if err != nil {
		return explain("write", j.path(name), err)
	}
	j.end = c.synced
	j.write(slices.Concat(c.valid[c.synced:], make([]byte, len(c.rest))))
	j.end = len(c.valid)
	j.isDirty = true
	if c.isSealed { // the previous process crashed during a rotation
		j.rotateSegment()
	}
	if err := j.Sync(); err != nil {
		_ = j.await(j.file.Close)
		return err
	}
	if len(c.rest) > 0 {
		j.TornFile = j.path(name)
	}
	return nil
}
