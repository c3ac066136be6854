// Package disk implements the journal, a write-ahead log in which both ledgers store the lot and from which they
// recover it on restart. It is used instead of a database such as bbolt, which would fsync twice per commit.
//
// A [Journal] appends checksummed records to segment files, and its user periodically compacts them into a snapshot.
// The records are opaque to this package: package persist supplies them for the CRDT ledger, and node/consensus/raft/saves.go for
// Raft. Start with this file, then read open.go for recovery and format.go for the file format.
//
// The first error stops the journal for good. In particular, a failed fsync is never retried, because the kernel may
// have dropped the dirty pages and would then report success. An fsync that hangs for too long is also an error.
//
// # Compaction
//
// A snapshot rewrites the whole lot, so the larger the last one was, the more the journal must grow before the next
// (see [Journal.NeedsSnapshot]). [Journal.Compact] seals the current segment with an end record, syncs it and starts
// segment N. Appends continue there while a goroutine writes snapshot N, which also closes with an end record. The
// older files are deleted only once that snapshot is synced, so a crash at any point leaves a complete set.
//
// # Crash recovery
//
// [Open] reads the newest snapshot that has its end record, then every segment from that number on. A record that fails
// its checksum is either a torn write or corruption. To tell them apart, the journal follows each fsync with a sync
// marker that says how much of the segment is durable:
//
//   - A bad record in the durable part, or in any segment but the last, can't be the result of a crash. Open refuses
//     the directory and leaves it untouched, as it does if a segment is missing.
//   - Any other bad record counts as a torn write. Open zeroes it and everything after it, even records that look
//     valid, because unsynced pages can reach the disk in any order.
//
// Truncation removes the markers along with the records, so truncation.go checks the last segment's length as well.
package disk

import (
	"encoding/binary"
	"io/fs"
	"iter"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultSegmentSize = 8 << 20
	// bytesPerVehicle is used to estimate the size of a snapshot without writing it.
	bytesPerVehicle = 20
)

// Config holds the parameters for [Open]. See node/storage.go for how a node sets them.
type Config struct {
	FS FS
	// Cluster, Node and Ledger identify the journal's owner. Open refuses a directory that belongs to a different one.
	Cluster, Node, Ledger string
	// SegmentSize is the minimum number of bytes to append before a snapshot is due. The default is 8 MiB.
	SegmentSize int
	// Timeout is how long an fsync or similar disk operation may block before the journal fails. The default is one minute.
	Timeout time.Duration
	// AwaitsWrites extends Timeout to the writes made by Append. They then use slower system calls instead of mapped
	// memory, where a hung page fault would freeze the whole process.
	AwaitsWrites bool
	// RefusesShort makes Open fail, instead of setting [Journal.ShortFile], if the last segment is truncated mid-record
	// in a way that no crash could explain.
	RefusesShort bool
	// IsUnused, if non-nil, reports whether the records contain no user data. Open reinitialises such a directory
	// instead of refusing it when it belongs to a different cluster, node or ledger.
	IsUnused func([]Record) bool
	// Check, if non-nil, validates the records before Open repairs or extends the log. An error from Check aborts Open.
	Check func([]Record) error
}

// A Journal is an open write-ahead log. Sync, Compact and Close must be called from one goroutine at a time. The other
// methods are safe for concurrent use.
type Journal struct {
	Config
	TornFile string // path of the segment in which Open discarded a torn write, if any
	// ShortFile is the path of the last segment if Open suspects that it was truncated and is missing records.
	ShortFile string
	// OnStall, if non-nil, is called when a disk operation has blocked for three seconds. Set it before calling any method.
	OnStall func(waited time.Duration)

	failure      atomic.Pointer[error] // the first error
	failed       chan struct{}         // closed once failure is set
	compaction   sync.WaitGroup
	isCompacting atomic.Bool
	isInHurry    atomic.Bool
	// rotated is non-nil while Compact rotates segments, and is closed when the rotation is done. In the meantime,
	// Append writes to backlog, so Compact can switch files without holding mu. Stores to rotated must hold mu.
	rotated atomic.Pointer[chan struct{}]

	mu           sync.Mutex
	file         File // the active segment, which receives appends
	number       int  // the active segment's number
	end          int  // offset of the next record in the active segment
	isDirty      bool // Append has been called since the last fsync began
	appended     int  // bytes appended since the last snapshot
	snapshotSize int
	buffer       []byte
	backlog      []byte // encoded records appended during a rotation
}

// Err returns the error that stopped the journal, or nil. Its text is a single line that tells the user what to do.
func (j *Journal) Err() error {
	if err := j.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Failed returns a channel that is closed when the journal fails. [Journal.Err] then returns the cause.
func (j *Journal) Failed() <-chan struct{} { return j.failed }

// Fail stops the journal with err. It has no effect if the journal has already failed.
func (j *Journal) Fail(err error) {
	if j.failure.CompareAndSwap(nil, &err) {
		close(j.failed)
	}
}

func (j *Journal) path(name string) string { return filepath.Join(j.FS.String(), name) }

func (j *Journal) failIf(action string, err error) {
	if err != nil {
		j.Fail(explain(action, j.path(fileName(j.number, segmentExt)), err))
	}
}

// Append adds r to the log without waiting for an fsync. Unless the journal fails, the record survives a process crash
// once [Journal.AwaitWritten] returns true, and a power failure once [Journal.Sync] returns.
func (j *Journal) Append(r Record) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.isDirty = true
	if j.rotated.Load() != nil {
		j.backlog = r.appendTo(j.backlog)
	} else {
		j.append(r)
	}
	return j.Err()
}

// AwaitWritten waits up to limit for all appended records to be handed to the operating system, and returns false on
// timeout. It blocks only while Compact is rotating segments, which takes two fsyncs.
func (j *Journal) AwaitWritten(limit time.Duration) bool {
	rotated := j.rotated.Load()
	if rotated == nil {
		return true
	}
	select {
	case <-*rotated:
		return true
	case <-time.After(limit):
		return false
	}
}

// append encodes r and writes it to the active segment. The caller must hold j.mu.
func (j *Journal) append(r Record) {
	j.buffer = r.appendTo(j.buffer[:0])
	j.write(j.buffer)
	j.appended += len(j.buffer)
	if cap(j.buffer) > j.SegmentSize {
		j.buffer = nil // don't let one huge record pin its memory
	}
}

// write appends b to the active segment. It does nothing once the journal has failed.
func (j *Journal) write(b []byte) {
	if j.Err() == nil && len(b) > 0 {
		j.failIf("write", j.writeSegment(b, int64(j.end)))
		j.end += len(b)
	}
}

// Sync makes all records appended so far durable with a single fsync, which doesn't block concurrent appends. Even if
// there is nothing to sync, it checks that the active segment hasn't been deleted.
func (j *Journal) Sync() error {
	j.mu.Lock()
	end := j.end
	isDirty := j.isDirty
	j.isDirty = false
	j.mu.Unlock()
	if isDirty && j.Err() == nil {
		j.failIf("sync", j.await(j.file.Sync))
		j.mu.Lock()
		j.append(Record{kindSynced, binary.LittleEndian.AppendUint64(nil, uint64(end))})
		j.mu.Unlock()
	}
	j.failIf("write", j.await(j.file.Check))
	return j.Err()
}

// NeedsSnapshot reports whether compaction is worthwhile for a lot with the given number of vehicles: the log has grown
// enough since the last snapshot, and a new one would save space. It returns false during a compaction.
func (j *Journal) NeedsSnapshot(vehicles int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return !j.IsCompacting() && j.appended > j.SegmentSize+j.snapshotSize/4 && j.snapshotSize+j.appended > vehicles*bytesPerVehicle
}

// IsCompacting reports whether [Journal.Compact] is still working in the background.
func (j *Journal) IsCompacting() bool { return j.isCompacting.Load() }

// Compact replaces all records appended so far with those that snapshot yields. It waits for any previous compaction,
// rotates to a new segment and returns. A background goroutine then iterates over snapshot, writes it out and deletes
// the older files. Errors are reported through [Journal.Err].
func (j *Journal) Compact(snapshot iter.Seq[Record]) {
	j.compaction.Wait()
	_ = j.Sync() // shortens the fsync in rotateSegment, during which AwaitWritten blocks
	rotated := make(chan struct{})
	j.mu.Lock()
	j.append(Record{Kind: kindEnd})
	j.rotated.Store(&rotated)
	j.mu.Unlock()
	j.rotateSegment()
	j.mu.Lock()
	j.write(j.backlog)
	j.appended = len(j.backlog)
	j.backlog = nil
	j.rotated.Store(nil)
	j.mu.Unlock()
	close(rotated)
	if j.Err() != nil {
		return
	}
	number := j.number
	j.isCompacting.Store(true)
	j.compaction.Go(func() {
		defer j.isCompacting.Store(false)
		j.writeSnapshot(number, snapshot)
	})
}

// rotateSegment syncs the active segment and replaces it with a new one. The segment must already be sealed with a
// kindEnd record, and nothing else may write to it during the call.
func (j *Journal) rotateSegment() {
	if j.Err() == nil {
		j.failIf("sync", j.await(j.file.Sync))
	}
	if j.Err() != nil {
		return
	}
	j.number++
	next, err := j.openFile(fileName(j.number, segmentExt))
	if err != nil {
		j.failIf("create", err)
		return
	}
	_ = j.file.Close() // already synced
	j.file = next
	j.end = 0
}

func (j *Journal) writeSnapshot(number int, snapshot iter.Seq[Record]) {
	name := fileName(number, snapshotExt)
	size, err := j.writeFile(name, func(yield func([]byte) bool) {
		for r := range snapshot {
			if !yield(r.appendTo(nil)) {
				return
			}
		}
		yield(Record{Kind: kindEnd}.appendTo(nil))
	})
	if err != nil {
		j.Fail(err)
		_ = j.await(func() error { return j.FS.Remove(name) }) // reclaim the space, since the older files are intact
		return
	}
	j.mu.Lock()
	j.snapshotSize = size
	j.mu.Unlock()
	names, _ := j.FS.Names()
	for _, name := range names {
		if n, _ := parseFileName(name); n > 0 && n < number {
			_ = j.await(func() error { return j.FS.Remove(name) }) // Open ignores leftovers, and the next compaction retries
		}
	}
}

func (j *Journal) writeFile(name string, parts iter.Seq[[]byte]) (size int, err error) {
	f, err := j.openFile(name)
	if err != nil {
		return 0, explain("create", j.path(name), err)
	}
	defer f.Close()
	for part := range parts {
		if err := j.awaitWrite(f.WriteAt, part, int64(size)); err != nil {
			return 0, explain("write", j.path(name), err)
		}
		size += len(part)
	}
	if err := j.await(f.Sync); err != nil {
		return 0, explain("sync", j.path(name), err)
	}
	return size, nil
}

// Close waits for any compaction to finish, then syncs and closes the active segment. It returns the journal's first
// error, even if that happened before the call.
func (j *Journal) Close() error {
	j.compaction.Wait()
	err := j.Sync()
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.await(j.file.Close) // already synced, unless err says otherwise
	j.file = closedFile{j.file}
	return err
}

// A closedFile rejects writes after Close, when the segment's memory is no longer mapped.
type closedFile struct{ File }

func (closedFile) WriteAt([]byte, int64) (int, error) { return 0, fs.ErrClosed }
